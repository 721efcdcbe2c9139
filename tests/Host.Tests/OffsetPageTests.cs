using System.Text.Json;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>Pages of approximate searches in two shards, on vectors without clusters, where every index misses neighbors.</summary>
public sealed class OffsetPageTests : IAsyncDisposable
{
    private const int Rows = 8000, Dimension = 96, Limit = 5, Pages = 8;

    private readonly RestServer _server = new();
    private readonly Random _random = new(1);

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("HNSW", "resident")]
    [InlineData("IVF_FLAT", "resident")]
    [InlineData("HNSW", "unindexed")]
    [InlineData("HNSW", "cold")]
    [Trait("Speed", "Slow")]
    public async Task No_row_is_on_two_pages(string index, string state)
    {
        await StartAsync(state);
        await _server.PostAsync("collections/create", "c", $$$"""
            'schema': {'fields': [
                {'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},
                {'fieldName': 'v', 'dataType': 'FloatVector', 'elementTypeParams': {'dim': {{{Dimension}}} }}]},
            'indexParams': [{'fieldName': 'v', 'indexName': 'v', 'metricType': 'L2', 'indexType': '{{{index}}}'}],
            'params': {'shardsNum': 2}
            """);
        var rows = Enumerable.Range(0, Rows).Select(id => new { id, v = NextVector() });
        await _server.PostAsync("entities/insert", "c", $"'data': {JsonSerializer.Serialize(rows)}");
        if (state != "unindexed")
        {
            await _server.PostAsync("collections/flush", "c");
            await WaitUntilIndexedAsync(isCold: state == "cold");

            // The node may still have an interim index, which it would replace between two pages.
            await _server.PostAsync("collections/release", "c");
            await _server.PostAsync("collections/load", "c");
            await WaitUntilIndexedAsync(isCold: state == "cold");
        }

        // The first scan of unindexed rows also encodes them.
        await _server.PostAsync("entities/search", "c", $"'data': [{JsonSerializer.Serialize(NextVector())}]");
        for (var query = 0; query < 20; query++)
        {
            var vector = JsonSerializer.Serialize(NextVector());
            var found = new List<long>();
            for (var page = 0; page < Pages; page++)
            {
                var hits = await _server.PostAsync("entities/search", "c", $"'data': [{vector}], 'limit': {Limit}, "
                    + $"'offset': {page * Limit}, 'searchParams': {{'params': {{'ef': {Limit}, 'nprobe': 1}}}}");
                found.AddRange(hits.EnumerateArray().Select(hit => hit.GetProperty("id").GetInt64()));
            }

            Assert.Equal(Pages * Limit, found.Distinct().Count());
        }
    }

    private int[] NextVector() => [.. Enumerable.Range(0, Dimension).Select(_ => _random.Next(-99, 100))];

    private Task StartAsync(string state)
    {
        var options = TestHost.In(_server.Folder);
        return state switch
        {
            "cold" => _server.StartAsync(
                options with { StorageType = StorageType.Remote, QueryNode = new() { SegmentIdleTimeout = TimeSpan.Zero } },
                new() { Bucket = new MemoryObjectStore() }),
            "unindexed" => _server.StartAsync(options with { QueryNode = options.QueryNode with { GraphStepRows = 1 << 24 } }, new()),
            _ => _server.InitializeAsync().AsTask(),
        };
    }

    private async Task WaitUntilIndexedAsync(bool isCold)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (true)
        {
            var index = (await _server.Grpc.DescribeIndexAsync(new() { CollectionName = "c" })).IndexDescriptions.Single();
            var segments = (await _server.Grpc.GetQuerySegmentInfoAsync(new() { CollectionName = "c" })).Infos;
            if (index.IndexedRows == Rows && segments.Count > 0
                && segments.All(s => s.State != SegmentState.Growing && s.IndexName == "v" && (s.MemSize == 0) == isCold))
            {
                return;
            }

            await Task.Delay(10, timeout.Token);
        }
    }
}
