using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>Backups, verification and repairs read each log segment exactly to its recorded end (W4).</summary>
public sealed class LogReplayTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Empty_log_segment_is_not_damage(bool isLocal)
    {
        await using var world = await LoggedWorld.StartAsync(isLocal, compactsLog: false);
        var segment = await world.BeginSegmentAsync();
        await world.InsertAsync(segment, 1);
        await world.RollAsync();
        await world.RollAsync();
        Assert.Equal(new LogPosition(2, 0), await world.InsertAsync(segment, 2));
        Assert.Equal([1, 2], await BackedUpKeysAsync(world));

        await world.FlushAsync(segment);
        var (found, lines) = await world.CompareAsync();
        Assert.Empty(lines);
        Assert.Equal((1L, 0L), (found.Segments, found.Obstructed));
        Assert.Empty(await world.RepairLogAsync(cuts: true));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task Second_cut_keeps_the_writes_after_the_first(bool isLocal, bool losesWholeSegment)
    {
        await using var world = await LoggedWorld.StartAsync(isLocal, compactsLog: false);
        var segment = await world.BeginSegmentAsync();
        await world.InsertAsync(segment, 1);
        await (losesWholeSegment ? world.RollAsync() : Task.CompletedTask);
        var lost = await world.InsertAsync(segment, 2);
        await world.InsertAsync(segment, 3);
        await world.RollAsync();
        await world.FlipAsync(lost, inHeader: true);
        var damaged = await world.BackUpAsync(new MemoryObjectStore(), new BackupPoint.Latest(), hasGaps: true);
        Assert.Contains(damaged.Gaps, gap => gap.Contains("log 'by-dev_0'", StringComparison.Ordinal));
        Assert.Single(await world.RepairLogAsync(cuts: true));

        await world.InsertAsync(segment, 4);
        Assert.Empty(await world.RepairLogAsync(cuts: true));
        Assert.Equal([1, 4], await BackedUpKeysAsync(world));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Cut_keeps_the_commit_that_precedes_the_damage(int rollsBeforeCommit)
    {
        await using var world = await LoggedWorld.StartAsync(isLocal: false, compactsLog: false);
        var segment = await world.BeginSegmentAsync();
        var transaction = new Timestamp(world.Tick + 1);
        await world.WriteAsync(new BeginTransactionBody(2), transaction);
        await world.WriteAsync(LoggedWorld.Insert(segment, 1), transaction);
        await world.WriteAsync(LoggedWorld.Insert(segment, 2), transaction);
        for (var roll = 0; roll < rollsBeforeCommit; roll++)
        {
            await world.RollAsync();
        }

        await world.WriteAsync(new CommitTransactionBody(), transaction);
        await world.FlipAsync(await world.InsertAsync(segment, 3), inHeader: true);

        Assert.Single(await world.RepairLogAsync(cuts: true));
        Assert.Equal([1, 2], await BackedUpKeysAsync(world));
    }

    private static async Task<List<long>> BackedUpKeysAsync(LoggedWorld world)
    {
        var store = new MemoryObjectStore();
        await world.BackUpAsync(store, new BackupPoint.Latest());
        return (await LoggedWorld.RestoredAsync(store)).ConvertAll(row => row.Key);
    }
}
