using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Storage.Catalog;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Q12, as the proxy's requests see it.</summary>
public sealed class CatalogGuardTests
{
    [Theory]
    [InlineData("entities/insert", """, "data": [{"id": 1, "vector": [1, 0]}]""")]
    [InlineData("entities/delete", """, "filter": "id in [1]" """)]
    [InlineData("entities/search", """, "data": [[1, 1]], "consistencyLevel": "Eventually" """)]
    [InlineData("collections/describe", "")]
    public async Task Proxy_without_a_lease_does_not_use_a_dropped_alias(string route, string more)
    {
        await using var world = await StartAsync(new Lessor());
        world.News.Delay();
        await world.Coordinator.ExecuteAsync(new DropAlias("default", "c"), default);

        Assert.Equal(100, RestApiTests.Code(await RestApiTests.AskAsync(world, route, $$"""{"collectionName": "c"{{more}}}""")).Code);
        Assert.Empty(world.Log.Appends);
    }

    [Fact]
    public async Task Proxy_without_a_lease_does_not_log_in_against_old_users()
    {
        await using var world = await StartAsync(new Lessor());
        var access = world.Access.Of(world.Catalog.Current);
        var users = access.Users.Add("ann", access.Users["root"]);
        world.News.Delay();
        await world.Coordinator.ExecuteAsync(new ChangeAccess(access with { Version = 1, Users = users }), default);

        Assert.Equal("root", (await world.Access.LogInAsync("Bearer root:Milvus", "", default))?.User);
        Assert.True(world.Access.IsAdministrator("ann"));
    }

    [Fact]
    public async Task Read_runs_again_if_its_alias_moves_before_the_answer()
    {
        await using var world = await StartAsync(new Lessor());
        world.Node.BeforeAnswer = _ => world.Node.Retrieves.Count == 1 ? MoveAsync(world) : Task.CompletedTask;

        Ok((await world.Service.Query(QueryOf("c", "id > 0", "id"), world.Call())).Status);

        Assert.Equal(["blue", "green"], world.Node.Retrieves.Select(r => world.Catalog.Current.FindCollection(r.Collection)!.Name));
    }

    [Fact]
    public async Task Write_without_a_lease_is_not_acknowledged_if_its_alias_has_moved()
    {
        await using var world = await StartAsync(new Lessor());
        var guard = new CatalogGuard(world.Catalog, new ProxyOptions(), world.Time);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await guard.WriteAsync("default", "c", async () => await MoveAsync(world), default));

        Assert.Equal(ErrorKind.OutcomeUnknown, error.Kind);
    }

    [Fact]
    public async Task Change_and_its_retry_both_wait_for_the_other_proxies()
    {
        var lessor = new Lessor();
        await using var world = await StartAsync(lessor);

        Ok(await world.Service.DropAlias(new() { Alias = "c" }, world.Call()));
        Ok(await world.Service.DropAlias(new() { Alias = "c" }, world.Call()));

        Assert.Equal([world.Catalog.Revision, world.Catalog.Revision], lessor.Awaited);
    }

    private static async Task<Harness> StartAsync(Lessor lessor)
    {
        var world = new Harness();
        await world.LoadedAsync(Create("blue"));
        await world.LoadedAsync(Create("green"));
        Ok(await world.Service.CreateAlias(new() { Alias = "c", CollectionName = "blue" }, world.Call()));
        world.Catalog.Lease = new CatalogLease(world.Catalog, lessor, _ => Task.FromResult(false), world.Time);
        return world;
    }

    private static async Task<long> MoveAsync(Harness world)
    {
        world.News.Delay();
        return await world.Coordinator.ExecuteAsync(new AlterAlias("default", "green", "c"), default);
    }

    private sealed class Lessor : ICatalogLessor
    {
        public List<long> Awaited { get; } = [];

        public ValueTask AcquireAsync(long id, string process, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask<long?> RenewAsync(long id, long confirmed, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask ReleaseAsync(long id, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask AwaitProxiesAsync(long revision, CancellationToken ct)
        {
            Awaited.Add(revision);
            return default;
        }
    }
}
