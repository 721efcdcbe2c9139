using System.Text.Json;
using MiniMilvus.Engine.Lifecycle;

namespace MiniMilvus.Host.Tests;

public sealed class TextPlacementTests
{
    private readonly Random _random = new(1);

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Three_shards_on_three_nodes_score_as_one_shard()
    {
        var server = new RestServer();
        var options = TestHost.In(server.Folder) with { Coordinator = new() { PChannels = 2, FailoverTimeout = TimeSpan.FromMinutes(1) } };
        await server.StartAsync(options with { Roles = Roles.All & ~Roles.QueryNode }, ServerHooks.None);
        options = options with { Roles = Roles.QueryNode, CoordinatorAddress = server.Server.RoleAddress };
        var nodes = await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => MiniMilvusServer.StartAsync(options, default)));
        try
        {
            string[] batches = [Rows(0), Rows(200), Rows(100)];
            foreach (var (name, shards) in new[] { ("one", 1), ("three", 3) })
            {
                await server.PostAsync("collections/create", name, $"{TextRequests.Bm25Schema("'enable_match': true")}, "
                    + $"'params': {{'shardsNum': {shards}, 'consistencyLevel': 'Strong'}}");
                await server.PostAsync("collections/alter_properties", name, "'properties': {'collection.replica.number': '2'}");
                foreach (var batch in batches)
                {
                    await server.PostAsync("entities/upsert", name, $"'data': [{batch}]");
                    await (batch == batches[0] ? server.PostAsync("collections/flush", name) : Task.CompletedTask);
                }
            }

            for (var query = 0; query < 30; query++)
            {
                var search = $"'annsField': 'words', 'data': ['{Words(3)}'], 'limit': 10, 'filter': 'id % {1 + (query % 2)} == 0'";
                var other = $"'annsField': 'words', 'data': ['{Words(2)}'], 'limit': 10";
                await AssertSameAsync("entities/search", search);
                await AssertSameAsync("entities/hybrid_search", $"'search': [{{{search}}}, {{{other}}}], 'limit': 10, "
                    + "'rerank': {'strategy': 'weighted', 'params': {'weights': [0.7, 0.3]}}");
            }
        }
        finally
        {
            await server.DisposeAsync();
            await Task.WhenAll(nodes.Select(node => node.DisposeAsync().AsTask()));
        }

        async Task AssertSameAsync(string route, string members)
        {
            JsonElement[] answers = [await server.PostAsync(route, "one", members), await server.PostAsync(route, "three", members)];
            Assert.NotEqual(0, answers[0].GetArrayLength());
            Assert.Equal(answers[0].GetRawText(), answers[1].GetRawText());
        }
    }

    private string Rows(int first) =>
        string.Join(',', Enumerable.Range(first, 200).Select(id => $"{{'id': {id}, 'text': '{Words(_random.Next(3, 30))}'}}"));

    private string Words(int count) =>
        string.Join(' ', Enumerable.Range(0, count).Select(_ => $"w{(int)Math.Pow(100, _random.NextDouble())}"));
}
