using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>S16.</summary>
public sealed class LogCheckpointTests : IDisposable
{
    private readonly World _world = new() { Options = new() { PChannels = 1, CollectionsMax = 150 } };
    private CoordinatorRole _role = null!;
    private Term _term;

    public void Dispose() => _world.Dispose();

    [Fact]
    public async Task Log_passes_no_shard_before_it_is_held_even_if_the_commit_takes_several_transactions()
    {
        var shards = await StartAsync(150);
        await AdvanceAsync(1, to: 5, released: shards);
        var transactions = 0;
        _world.Meta.Before = async _ =>
        {
            transactions++;
            var catalog = await CatalogAsync();
            Assert.All(shards, shard => Assert.InRange(catalog.CheckpointOf(shard)!.Position.Entry, 5, 7));
        };

        await AdvanceAsync(2, to: 20, held: shards, heldAt: 7);

        var after = await CatalogAsync();
        Assert.Equal((3, 20), (transactions, after.LogCheckpoints.Values.Single().Position.Entry));
        Assert.All(shards, shard => Assert.Equal(7, after.CheckpointOf(shard)!.Position.Entry));
    }

    [Fact]
    public async Task Delayed_release_does_not_undo_a_later_hold()
    {
        var shards = await StartAsync(1);
        await AdvanceAsync(1, to: 5, released: shards);
        await AdvanceAsync(2, to: 20, held: shards, heldAt: 7);

        await AdvanceAsync(1, to: 5, released: shards);

        Assert.Equal(7, (await CatalogAsync()).CheckpointOf(shards[0])!.Position.Entry);
    }

    [Fact]
    public async Task Reports_do_not_hold_a_shard_and_survive_its_release()
    {
        var shards = await StartAsync(2);
        await AdvanceAsync(1, to: 5, released: shards);
        await _role.CommitAsync(new ReportErasure(shards[0], _term, new Timestamp(3)), default);
        await _role.CommitAsync(new ReportJob(shards[1], _term, ReportJob.Flush, "full"), default);
        await _role.CommitAsync(new ReportJob(shards[1], _term, ReportJob.Replay, "damaged"), default);
        Assert.All((await CatalogAsync()).Checkpoints.Values, c => Assert.Equal("damaged", c.FailureOf(ReportJob.Replay)));

        await AdvanceAsync(2, to: 9);
        Assert.Equal([new LogPosition(0, 9)], (await CatalogAsync()).HoldersOf(shards[0].PChannel).Select(h => h.Position));
        await AdvanceAsync(3, to: 12, released: shards);

        var catalog = await CatalogAsync();
        Assert.Equal([shards[0]], catalog.StoredCheckpoints.Keys);
        Assert.Equal((new Timestamp(3), null), (catalog.CheckpointOf(shards[0])!.ErasedUntil, catalog.CheckpointOf(shards[0])!.Failures));
    }

    /// <summary>Such a log is truncated up to its end, so a checkpoint would send the next collection to a position that is gone.</summary>
    [Fact]
    public async Task Log_without_shards_has_no_checkpoint()
    {
        var shards = await StartAsync(2);
        await AdvanceAsync(1, to: 5, released: shards);
        await _role.ExecuteAsync(new DropCollection("default", "c0"), default);
        Assert.Single((await CatalogAsync()).LogCheckpoints);

        await _role.ExecuteAsync(new DropCollection("default", "c1"), default);
        await AdvanceAsync(2, to: 9, released: shards);
        await AdvanceAsync(3, to: 10);

        Assert.Empty((await CatalogAsync()).LogCheckpoints);
    }

    [Fact]
    public async Task Checkpoint_of_a_following_shard_does_not_move_backward_while_the_last_collection_is_dropped()
    {
        var shards = await StartAsync(1);
        await AdvanceAsync(1, to: 5, released: shards);
        await _role.CommitAsync(new ReportErasure(shards[0], _term, new Timestamp(3)), default); // Stores a record at position 5.
        await AdvanceAsync(2, to: 9);
        var seen = new HashSet<long?>();
        _world.Meta.Before = async _ => seen.Add((await CatalogAsync()).CheckpointOf(shards[0])?.Position.Entry);

        await _role.ExecuteAsync(new DropCollection("default", "c0"), default);

        Assert.Equal([9, null], seen);
    }

    [Fact]
    public async Task Drop_deletes_the_checkpoint_of_a_held_shard()
    {
        var shards = await StartAsync(2);
        await AdvanceAsync(1, to: 5, held: shards, heldAt: 2);

        await _role.ExecuteAsync(new DropCollection("default", "c0"), default);

        Assert.Equal([shards[1]], (await CatalogAsync()).StoredCheckpoints.Keys);
    }

    [Fact]
    public async Task Segments_that_arrive_during_a_commit_share_the_next_one()
    {
        var shards = await StartAsync(40);
        await _role.RegisterAsync(NodeSession.StreamingNode, "", _world.Stop);
        var (term, writes, slow) =
            ((await CatalogAsync()).Assignments.Values.Single().Term, _world.Meta.Writes, new TaskCompletionSource());
        _world.Meta.Before = _ => slow.Task;

        var commits = shards.Select((shard, i) =>
            _role.CommitAsync(new RegisterGrowing(shard, term, new SegmentId(i + 1), shard.Collection, default, 1), default).AsTask())
                .ToList();
        slow.SetResult();
        await Task.WhenAll(commits);

        Assert.Equal((writes + 2, 40), (_world.Meta.Writes, (await CatalogAsync()).AllSegments.Count()));
    }

    [Fact]
    public async Task Collection_beyond_the_limit_is_rejected_until_one_is_dropped()
    {
        await StartAsync(150);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(async () => await _role.ExecuteAsync(World.Collection("more"), default));
        Assert.Contains("limit of 150 collections", error.Message, StringComparison.Ordinal);

        await _role.ExecuteAsync(new DropCollection("default", "c0"), default);
        await _role.ExecuteAsync(World.Collection("more"), default);
    }

    private async Task<CatalogSnapshot> CatalogAsync() => CatalogSnapshot.Of(await _world.Meta.RangeAsync("", default));

    private async Task<VChannel[]> StartAsync(int collections)
    {
        _role = await _world.StartAsync();
        for (var i = 0; i < collections; i++)
        {
            await _role.ExecuteAsync(World.Collection($"c{i}"), default);
        }

        var node = await _role.RegisterAsync(NodeSession.DataNode, "", _world.Stop);
        _term = await _role.AcquireDataChannelAsync(node, _role.PChannels[0], default);
        return [.. (await CatalogAsync()).Collections.Values.OrderBy(c => c.Id).Select(c => c.Channels[0])];
    }

    private ValueTask AdvanceAsync(long sequence, long to, VChannel[]? held = null, long heldAt = 0, VChannel[]? released = null) =>
        _role.CommitAsync(new AdvanceLogCheckpoint(
            VChannel.Of(_role.PChannels[0], default, 0), _term, sequence, new LogPosition(0, to), new Timestamp((ulong)to),
            [.. held?.Select(s => new AdvanceCheckpoint(s, _term, new LogPosition(0, heldAt), new Timestamp((ulong)heldAt))) ?? []],
            [.. released ?? []]), default);
}
