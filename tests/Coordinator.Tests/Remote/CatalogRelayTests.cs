using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;

namespace MiniMilvus.Coordinator.Tests.Remote;

public sealed class CatalogRelayTests
{
    [Fact]
    public void Checkpoint_reaches_only_the_processes_that_write_persist_or_serve_its_shard()
    {
        using var world = new RemoteWorld();
        world.Register(NodeSession.StreamingNode, "writer");
        world.Register(NodeSession.DataNode, "persister");
        world.Register(NodeSession.DataNode, "other data node");
        world.Register(NodeSession.QueryNode, "other query node");
        var shard = world.Create("c", 1)[0];
        world.Serve(shard, world.Register(NodeSession.QueryNode, "server"));
        string[] addresses = ["writer", "persister", "server", "other data node", "other query node", "proxy"];
        var views = addresses.ToDictionary(a => a, world.Watch);
        world.Network.ResetCounts();

        Checkpoint(world, shard, 5);
        world.Put(CatalogKeys.Reader(shard.PChannel, 1), "0/5"u8.ToArray());

        Assert.Equal(addresses[..3], addresses.Where(a => EntryOf(views[a].Current, shard) == 5));
        Assert.Equal(5, EntryOf(world.Catalog.Current, shard));
        Assert.Equal(3, world.Network.WatchMessages);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Refresh_delivers_held_checkpoints_even_if_the_view_has_already_seen_a_later_revision(bool hasSeenLater)
    {
        using var world = new RemoteWorld();
        var shard = world.Create("c", 1)[0];
        var view = world.Watch("proxy");
        Checkpoint(world, shard, 5);
        Checkpoint(world, shard, 6);
        if (hasSeenLater)
        {
            world.Create("d", 1);
            Assert.Equal(world.Catalog.Revision, view.Revision);
        }

        Assert.Null(EntryOf(view.Current, shard));
        world.Network.ResetCounts();

        Assert.Equal(6, EntryOf(world.Steps.Run(view.RefreshAsync(default)), shard));
        Assert.Equal(1, world.Network.WatchEvents);
    }

    [Fact]
    public void Revision_of_a_skipped_key_can_be_awaited_and_wakes_no_change_listener()
    {
        using var world = new RemoteWorld();
        var view = world.Watch("proxy");
        var changed = view.ChangedAsync(view.Revision, world.Stop).AsTask();

        world.Steps.Run(view.WaitForRevisionAsync(world.Put("woodpecker/numbers", "1"u8.ToArray()), default).AsTask());
        Assert.False(changed.IsCompleted);

        world.Create("c", 1);
        Assert.NotEmpty(world.Steps.Run(changed).Collections);
    }

    [Fact]
    public void Node_receives_a_held_checkpoint_together_with_the_shard()
    {
        using var world = new RemoteWorld();
        var node = world.Register(NodeSession.QueryNode, "server");
        var shard = world.Create("c", 1)[0];
        var view = world.Watch("server");
        Checkpoint(world, shard, 5);
        Assert.Null(EntryOf(view.Current, shard));

        world.Serve(shard, node);

        Assert.Equal(5, EntryOf(view.Current, shard));
    }

    [Fact]
    public void Held_checkpoint_does_not_outlive_its_collection()
    {
        using var world = new RemoteWorld();
        var shard = world.Create("c", 1)[0];
        var view = world.Watch("proxy");
        Checkpoint(world, shard, 5);

        world.Steps.Run(world.Meta.TransactAsync([], [new MetaOperation.Delete(CatalogKeys.Checkpoint(shard))], default));

        Assert.Empty(world.Steps.Run(view.RefreshAsync(default)).Checkpoints);
    }

    [Fact]
    public void Everything_is_delivered_to_a_watcher_without_a_feed()
    {
        using var world = new RemoteWorld();
        var shard = world.Create("c", 1)[0];
        var view = world.Watch(null);

        Checkpoint(world, shard, 5);
        var revision = world.Put(CatalogKeys.Reader(shard.PChannel, 1), "0/5"u8.ToArray());

        Assert.Equal(5, EntryOf(view.Current, shard));
        Assert.Equal(revision, view.Revision);
        Assert.Equal(revision, world.Steps.Run(view.RefreshAsync(default)).Revision);
    }

    [Fact]
    public void Prefix_watch_gets_earlier_and_later_changes_once_and_no_message_for_other_keys()
    {
        using var world = new RemoteWorld();
        var from = world.Put("logs/a", "1"u8.ToArray());
        world.Put("other", "1"u8.ToArray());
        var keys = new List<string>();
        var watching = WatchAsync();
        world.Steps.Settle();
        world.Network.ResetCounts();

        world.Put("other", "2"u8.ToArray());
        world.Put("logs/b", "1"u8.ToArray());

        Assert.Equal(["logs/a", "logs/b"], keys);
        Assert.Equal((1, false), (world.Network.WatchMessages, watching.IsCompleted));

        async Task WatchAsync()
        {
            await foreach (var batch in new RemoteMetaStore(world.Network).WatchAsync("logs/", from, world.Stop))
            {
                keys.AddRange(batch.Events.Select(e => e.Entry.Key));
            }
        }
    }

    [Fact]
    public void Watcher_that_falls_too_far_behind_must_list_again()
    {
        using var world = new RemoteWorld();
        var watch = world.Catalog.Relay.WatchAsync(1, "k", "", world.Catalog.Revision + 1, world.Stop).GetAsyncEnumerator();
        Assert.True(world.Steps.Run(watch.MoveNextAsync()));
        for (var i = 0; i < 5000; i++)
        {
            world.Put("k", "1"u8.ToArray());
        }

        var e = Assert.Throws<MiniMilvusException>(() =>
        {
            while (world.Steps.Run(watch.MoveNextAsync()))
            {
                Assert.Single(watch.Current.Events);
            }
        });
        Assert.Equal(ErrorKind.Conflict, e.Kind);
    }

    [Fact]
    public void Watcher_misses_nothing_when_the_coordinator_lists_the_catalog_again()
    {
        using var world = new RemoteWorld();
        var view = world.Watch("proxy");
        world.Meta.IsWatchSilent = true;
        world.Steps.Run(world.Role.ExecuteAsync(World.Collection("c"), default));
        Assert.Empty(view.Current.Collections);
        world.Meta.IsWatchSilent = false;

        var refreshed = world.Catalog.RefreshAsync(default);
        world.Steps.Advance(TimeSpan.FromSeconds(1));
        world.Steps.Run(refreshed);

        Assert.Single(view.Current.Collections);
    }

    private static void Checkpoint(RemoteWorld world, VChannel shard, long entry) => world.Put(
        CatalogKeys.Checkpoint(shard), CatalogCodec.Encode(new ChannelCheckpoint(shard, new LogPosition(0, entry), default, new Term(1))));

    private static long? EntryOf(CatalogSnapshot snapshot, VChannel shard) => snapshot.CheckpointOf(shard)?.Position.Entry;
}
