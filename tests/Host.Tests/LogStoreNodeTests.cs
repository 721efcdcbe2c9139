using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Host.Tests;

public sealed class LogStoreNodeTests
{
    [Fact]
    public async Task Store_is_listed_as_up_once_its_server_has_started()
    {
        var folder = new TemporaryFolder();
        var options = TestHost.In(folder.Path);
        await using (var coordinator = await MiniMilvusServer.StartAsync(options with { Roles = Roles.Coordinator }, default))
        {
            using var connections = Connections.ToRoles("");
            var meta = new RemoteMetaStore(connections.Connect(coordinator.RoleAddress));
            var stores = new StoreDirectory(meta.RangeAsync, (_, _) => throw new NotSupportedException(), TimeProvider.System);
            Assert.Empty(await stores.ListAsync(default));

            await using var store = await MiniMilvusServer.StartAsync(
                options with { Roles = Roles.LogStore, CoordinatorAddress = coordinator.RoleAddress }, default);
            Assert.True(Assert.Single(await stores.ListAsync(default)).IsUp);
        }

        folder.Delete();
    }

    /// <summary>
    /// A container that was killed starts again within a second, and the metadata takes its former life for another machine's process.
    /// </summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Store_that_was_killed_waits_for_the_session_of_its_former_life()
    {
        var folder = new TemporaryFolder();
        using var meta = new MemoryMetaStore(TimeProvider.System);
        await PutAsync(DeploymentMark.MetaKey, """{"id":"here","isPlaced":true,"version":1}""", lease: 0);
        var options = new HostOptions { DataFolder = folder.Path };
        using var stop = new CancellationTokenSource();
        await using (var owned = new OwnedResources())
        {
            var node = await LogStoreNode.OpenAsync(options, meta, Platform.Real, owned, _ => { }, NullLogger.Instance, default);
            var former = await meta.GrantLeaseAsync(TimeSpan.FromSeconds(0.5), default);
            await PutAsync($"woodpecker/storesessions/{node.Id}", "elsewhere/1/life", former);
            var running = node.RunAsync("host:1", stop.Token);
            while (await meta.GetAsync($"woodpecker/stores/{node.Id}", default) is null)
            {
                await Task.WhenAny(running, Task.Delay(10));
                Assert.False(running.IsCompleted, running.Exception?.Message);
            }

            stop.Cancel();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
        }

        folder.Delete();

        async Task PutAsync(string key, string value, long lease) =>
            await meta.TransactAsync([], [new MetaOperation.Put(key, Encoding.UTF8.GetBytes(value), lease)], default);
    }
}
