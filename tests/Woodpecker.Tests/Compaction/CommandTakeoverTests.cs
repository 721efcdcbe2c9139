using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Tests.Compaction;

/// <summary>A writer that outlives the takeover of a repair can neither acknowledge an entry nor undo the repair (D11).</summary>
public sealed class CommandTakeoverTests
{
    [Theory]
    [InlineData(ObjectFence.ConditionalPut, false)]
    [InlineData(ObjectFence.ConditionalPut, true)]
    [InlineData(ObjectFence.Lock, false)]
    [InlineData(ObjectFence.Lock, true)]
    public async Task Takeover_fences_the_writer_and_ends_its_segment_unless_that_is_damaged(ObjectFence fence, bool isDamaged)
    {
        await using var world = new CompactionWorld(fence);
        var writer = await world.CreateAsync(world.StartReader());
        await CompactionWorld.AppendAsync(writer, 0, 3);
        if (isDamaged)
        {
            await world.Objects.DeleteAsync(LogObjectKeys.Segment(TestLog.Name, 0) + (await world.KeysAsync(0))[0], default);
        }

        await world.Start().TakeOverAsync(TestLog.Name, new Term(2), default);

        var record = (await world.RecordAsync(0))!;
        Assert.Equal(isDamaged ? (LogSegmentState.Active, -1L) : (LogSegmentState.Completed, 2L), (record.State, record.LastEntry));
        Assert.Null(await world.RecordAsync(1));
        await Assert.ThrowsAsync<MiniMilvusException>(() => CompactionWorld.AppendAsync(writer, 3, 1));
    }

    [Theory]
    [InlineData("1-7", "1-7 rewritten-2 rewritten-10")]
    [InlineData("rewritten-2", "rewritten-2 rewritten-10")]
    [InlineData("rewritten-10", "rewritten-10")]
    public async Task Late_sweep_keeps_the_copies_of_later_repairs(string own, string kept)
    {
        var objects = new MemoryObjectStore();
        foreach (var copy in "1-5 1-7 rewritten-2 rewritten-10".Split(' '))
        {
            await objects.PutAsync(LogObjectKeys.SealedIndex("log", 0, copy), new([1]), PutCondition.Absent, default);
        }

        var compactor = new SegmentCompactor(objects, new(), TimeProvider.System, (_, _, _) => throw new NotSupportedException());
        await compactor.SweepAsync("log", 0, own, default);

        var copies = await objects.ListAsync("", default).Select(info => LogObjectKeys.ParseSealed(info.Key)!.Value.Copy).ToListAsync();
        Assert.Equal(kept.Split(' ').Order(StringComparer.Ordinal), copies);
    }
}
