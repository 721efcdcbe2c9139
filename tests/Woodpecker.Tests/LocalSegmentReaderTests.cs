using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.Tests;

public sealed class LocalSegmentReaderTests
{
    /// <summary>A fenced writer preallocates its new segment while the next owner recovers it.</summary>
    [Fact]
    public async Task File_that_grows_during_a_scan_is_read_in_large_chunks()
    {
        var disk = new SimulatedDisk(TimeProvider.System, seed: 1);
        var file = await disk.Mount().OpenAsync("segment", DiskOpenMode.CreateNew, default);
        await using var reader = new LocalSegmentReader(file, "log", segment: 0, readBytes: 8192, new MemoryQuota(0));
        var grown = new TaskCompletionSource();
        disk.OnStep = step => step.Kind == DiskStepKind.Read ? new DiskFault.Held(grown.Task) : null;
        var scan = reader.HasEntriesAheadAsync(default);
        await file.PreallocateAsync(64 * 1024, default);
        var steps = disk.Steps;

        grown.SetResult();

        Assert.False(await scan);
        Assert.InRange(disk.Steps - steps, 1, 2);
    }
}
