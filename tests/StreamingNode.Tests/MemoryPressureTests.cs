using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;

namespace MiniMilvus.StreamingNode.Tests;

public sealed class MemoryPressureTests
{
    [Fact]
    public async Task Append_is_refused_with_a_retriable_error_if_memory_is_full_but_a_flush_is_accepted()
    {
        var used = 0L;
        var memory = new MemoryBudget(1000, () => used);
        await using var world = new OwnerWorld { Memory = memory };
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 1)], default);
        var relief = new AsyncSignal();
        memory.Join(relief);
        var asked = relief.Next;
        used = 1000;
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(1, 1)], default).AsTask());
        Assert.Equal((ErrorReason.RateLimited, true), (error.Reason, error.IsRetriable));
        Assert.Contains("memory", error.Message, StringComparison.Ordinal);
        Assert.True(asked.IsCompleted);
        await owner.AppendAsync(OwnerWorld.Channel, [new ManualFlushBody(OwnerWorld.Collection, [])], default);
        Assert.Single((await world.StoredAsync()).Select(m => m.Body).OfType<FlushBody>());
        used = 0;
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(1, 1)], default);
    }

    [Theory, InlineData(1, 1_200, 1), InlineData(1, 400, 0), InlineData(1 << 30, 1_200, 0)]
    public async Task Large_growing_segment_is_flushed_when_a_fifth_of_its_rows_are_deleted(long bytesMin, int deleted, int flushes)
    {
        await using var world = new OwnerWorld { Options = new StreamingNodeOptions { SegmentReplacedBytesMin = bytesMin } };
        var owner = await world.OpenAsync();
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(0, 4_000)], default);
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Delete([.. Enumerable.Range(0, deleted).Select(k => (long)k)])], default);
        await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(4_000, 1)], default);

        Assert.Equal(flushes, (await world.StoredAsync()).Count(m => m.Body is FlushBody));
    }

    /// <summary>An upsert of new rows deletes keys that are not there.</summary>
    [Theory]
    [InlineData(true, true, 2)]
    [InlineData(true, false, 0)]
    [InlineData(false, false, 0)]
    public async Task Growing_segment_is_flushed_early_when_most_of_its_rows_have_been_replaced(bool isUpsert, bool areKnown, int flushes)
    {
        var options = new StreamingNodeOptions { SegmentRowsMax = 100_000, SegmentReplacedRowsMin = 2_000 };
        await using var world = new OwnerWorld { Options = options };
        var owner = await world.OpenAsync();
        for (var i = 0; i < 5; i++)
        {
            var first = areKnown ? 0 : 1_000 * i;
            if (isUpsert)
            {
                var delete = OwnerWorld.Delete([.. Enumerable.Range(first, 1_000).Select(k => (long)k)]);
                await owner.AppendAsync(OwnerWorld.Channel, [delete], default);
            }

            await owner.AppendAsync(OwnerWorld.Channel, [OwnerWorld.Rows(first, 1_000)], default);
        }

        Assert.Equal(flushes, (await world.StoredAsync()).Count(m => m.Body is FlushBody));
    }
}
