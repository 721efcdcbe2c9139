using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.History;
using static MiniMilvus.Maintenance.History.RowChangeKind;
using static MiniMilvus.Maintenance.Tests.LoggedWorld;

namespace MiniMilvus.Maintenance.Tests;

public sealed class RowHistoryTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Committed_writes_are_listed_with_their_positions_and_others_are_not(bool isLocal)
    {
        await using var world = await StartAsync(isLocal);
        var segment = await world.BeginSegmentAsync();
        var inserted = await world.InsertAsync(segment, 6, 7);
        await world.AppendAsync(isCommitted: false, Delete(7), Insert(segment, 7));
        var replaced = await world.AppendAsync(isCommitted: true, Delete(7), Insert(segment, 7));
        var committedAt = world.Tick;
        await world.AppendAsync(true, Delete(6));
        await world.WriteAsync(new BeginTransactionBody(2), new Timestamp(world.Tick + 1));
        await world.WriteAsync(Delete(7), new Timestamp(world.Tick));

        var history = await ReadAsync(world, 7);
        Assert.Equal([(Inserted, inserted), (Replaced, replaced.Next)], history.Changes.Select(c => (c.Kind, c.Write.Position!.Value)));
        var row = Assert.Single(history.Current);
        Assert.Equal(committedAt, row.Tick.Value);
        Assert.Equal([new RowPlace(segment, IsGrowing: true)], row.Places);
    }

    [Fact]
    public async Task Delete_by_filter_spares_a_row_that_was_written_after_its_match()
    {
        await using var world = await StartAsync();
        var segment = await world.BeginSegmentAsync();
        await world.InsertAsync(segment, 7);
        var matchedAt = new Timestamp(world.Tick);
        await world.AppendAsync(true, Delete(7), Insert(segment, 7));
        await world.AppendAsync(true, Delete(7) with { MatchedAt = matchedAt });

        var history = await ReadAsync(world, 7);
        Assert.Equal([Inserted, Replaced, DeletedNothing], history.Changes.Select(c => c.Kind));
        Assert.Single(history.Current);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Files_supply_the_changes_that_the_log_has_lost(bool isRecordCollected)
    {
        await using var world = await StartAsync();
        var (record, _) = await FlushReplacedRowAsync(world);
        var before = await ReadAsync(world, 7);
        Assert.Equal([(Inserted, true), (Replaced, true)], before.Changes.Select(c => (c.Kind, c.Write.Position.HasValue)));

        await world.RollAsync();
        await world.TruncateAsync(new LogPosition(1, 0));
        Assert.All((await ReadAsync(world, 7)).Changes, change => Assert.NotNull(change.Write.Position));
        world.DeleteFirstLogSegment();
        if (isRecordCollected)
        {
            await world.ForgetFirstLogSegmentAsync();
        }

        var next = await world.AppendAsync(true, Delete(8));
        var after = await ReadAsync(world, 7);
        Assert.Empty(after.Damage);
        Assert.Equal(next, after.LogStart?.Position);
        Assert.Equal(before.Changes.Select(c => (c.Kind, c.Tick)), after.Changes.Select(c => (c.Kind, c.Tick)));
        Assert.All(after.Changes, change => Assert.Null(change.Write.Position));
        Assert.Equal(Timestamp.Zero, after.CompleteAfter);
        Assert.Equal([new RowPlace(record.Id, IsGrowing: false)], Assert.Single(after.Current).Places);
    }

    [Fact]
    public async Task Purged_rows_shorten_the_history_and_make_a_replacement_uncertain()
    {
        await using var world = await StartAsync();
        var (record, replacedAt) = await FlushReplacedRowAsync(world);
        var output = await world.CompactAsync(record.End, replacedAt, rows => rows.Skip(1), record);
        await world.RollAsync();
        await world.TruncateAsync(new LogPosition(1, 0));
        world.DeleteFirstLogSegment();

        var history = await ReadAsync(world, 7);
        Assert.Equal(InsertedOrReplaced, Assert.Single(history.Changes).Kind);
        Assert.Equal(replacedAt, history.CompleteAfter.Value);
        Assert.Equal([new RowPlace(output.Id, IsGrowing: false)], Assert.Single(history.Current).Places);
    }

    [Fact]
    public async Task Logged_delete_ends_the_uncertainty_that_a_purge_leaves()
    {
        await using var world = await StartAsync();
        var (record, _) = await FlushReplacedRowAsync(world);
        await world.RollAsync();
        await world.TruncateAsync(new LogPosition(1, 0));
        world.DeleteFirstLogSegment();
        await world.AppendAsync(true, Delete(8));
        await world.AppendAsync(true, Delete(8));
        await world.AppendAsync(true, Delete(8), Insert(await world.BeginSegmentAsync(), 8));
        await world.CompactAsync(record.End, world.Tick, rows => rows.Skip(1), record);

        Assert.Equal([DeletedIfPresent, DeletedNothing, Inserted], (await ReadAsync(world, 8)).Changes.Select(c => c.Kind));
    }

    [Fact]
    public async Task Compaction_during_the_read_starts_it_again()
    {
        await using var world = await StartAsync();
        var (record, replacedAt) = await FlushReplacedRowAsync(world);
        var output = record;
        world.AfterLook = async look =>
        {
            if (look == 1)
            {
                output = await world.CompactAsync(record.End, replacedAt, rows => rows.Skip(1), record);
                world.Lose(record);
            }
        };

        var history = await ReadAsync(world, 7);
        Assert.Empty(history.Damage);
        Assert.Equal([new RowPlace(output.Id, IsGrowing: false)], Assert.Single(history.Current).Places);
    }

    [Fact]
    public async Task Damaged_segment_and_damaged_entry_are_reported()
    {
        await using var world = await StartAsync();
        var (record, _) = await FlushReplacedRowAsync(world);
        var delete = await world.AppendAsync(true, Delete(7));
        await world.AppendAsync(true, Delete(8));
        await world.AppendAsync(true, Delete(9));
        await world.HurtAsync(delete);
        Assert.Single((await ReadAsync(world, 7)).Damage);

        world.Lose(record);
        Assert.Equal(2, (await ReadAsync(world, 7)).Damage.Count);
    }

    [Fact]
    public async Task Expired_row_returns_when_the_time_to_live_is_removed()
    {
        await using var world = await StartAsync(secondsToLive: "10");
        await world.InsertAsync(await world.BeginSegmentAsync(), 7);
        var expired = await ReadAsync(world, 7);
        Assert.Equal([(Inserted, 0L), (Expired, 10_000L)], expired.Changes.Select(c => (c.Kind, c.Tick.UnixMilliseconds)));
        Assert.Empty(expired.Current);

        await world.ChangeAsync(record => record with
        {
            Properties = record.Properties.Clear(),
            FormerTimesToLive = [new FormerTimeToLive("10", Timestamp.FromUnixMilliseconds(30_000))],
        });
        var revived = await ReadAsync(world, 7);
        Assert.Equal([Inserted, Expired, Revived], revived.Changes.Select(c => c.Kind));
        Assert.Single(revived.Current);
    }

    [Theory]
    [InlineData(DdlState.Importing, nameof(ImportPending), 0)]
    [InlineData(DdlState.Created, nameof(Imported), 1)]
    [InlineData(DdlState.Dropping, nameof(ImportDiscarded), 0)]
    public async Task Imported_row_is_current_only_once_it_is_published(DdlState state, string kind, int rows)
    {
        await using var world = await StartAsync();
        var part = new PartitionRecord(Partition.Part(1), CollectionRecord.DefaultPartition, state, default);
        await world.ChangeAsync(record => record with { Partitions = record.Partitions.Add(part) });
        await world.AppendAsync(true, Insert(await world.BeginSegmentAsync(), 7) with { Partition = part.Id });

        var history = await ReadAsync(world, 7);
        Assert.Equal((kind, rows), (Assert.Single(history.Changes).Kind.ToString(), history.Current.Count));
    }

    [Fact]
    public async Task Beyond_the_limit_the_oldest_changes_are_left_out_but_no_current_row()
    {
        await using var world = await StartAsync();
        var other = new PartitionRecord(new PartitionId(5000), "other", DdlState.Created, default);
        await world.ChangeAsync(record => record with { Partitions = record.Partitions.Add(other) });
        var segment = await world.BeginSegmentAsync();
        await world.AppendAsync(true, Insert(segment, 7) with { Partition = other.Id });
        for (var i = 0; i < 20; i++)
        {
            await world.AppendAsync(true, Delete(7) with { Partition = Partition }, Insert(segment, 7));
        }

        var history = await ReadAsync(world, 7, writesMax: 6);
        Assert.True(history.IsShortened);
        Assert.Equal([Inserted, InsertedOrReplaced, Replaced, Replaced], history.Changes.Select(c => c.Kind));
        Assert.Equal([other.Id, Partition], history.Current.Select(row => row.Partition));
    }

    private static async Task<(SegmentRecord Record, ulong ReplacedAt)> FlushReplacedRowAsync(LoggedWorld world)
    {
        var segment = await world.BeginSegmentAsync();
        await world.InsertAsync(segment, 7);
        await world.AppendAsync(true, Delete(7), Insert(segment, 7));
        var replacedAt = world.Tick;
        var record = await world.FlushAsync(segment);
        await world.PutDeletesAsync(record.Start, record.End, (7, replacedAt));
        await world.PutCheckpointAsync();
        return (record, replacedAt);
    }

    private static Task<RowHistory> ReadAsync(LoggedWorld world, long key, int writesMax = 1000) =>
        new RowHistoryReader(world.NewSource(), TimeProvider.System, writesMax).ReadAsync("default", "logged", $"{key}", default);
}
