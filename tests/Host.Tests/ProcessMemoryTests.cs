using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Machine;

namespace MiniMilvus.Host.Tests;

/// <summary>The budget counts the whole process, but garbage alone never rejects a write (Q8). Sizes are in MiB.</summary>
public sealed class ProcessMemoryTests
{
    [Theory]
    [InlineData(30, 0, 120)]
    [InlineData(500, 600, 590)]
    [InlineData(500, 0, 138)]
    public void Heap_counts_only_as_far_as_reservations_explain_it(long heap, long reserved, long expected)
    {
        var (time, measured) = (new ManualTime(), (0L, 0L));
        var process = new ProcessMemory(() => measured, time);
        measured = (heap << 20, 90L << 20);
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal(expected, process.UsedBytes(reserved << 20) >> 20);
    }

    [Theory]
    [InlineData(256, 256), InlineData(0, 896), InlineData(100, 196), InlineData(200, 224)]
    public void Runtime_is_added_only_to_the_default_limit_and_to_tiny_ones(long setting, long expected) =>
        Assert.Equal(expected, MemoryShares.ProcessBytesMax(new HostOptions { MemoryBytesMax = setting << 20 }, 1000L << 20) >> 20);
}
