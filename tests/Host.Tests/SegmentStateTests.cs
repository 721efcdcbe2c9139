using System.Text.Json;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Host.Tests.Compatibility;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Host.Tests.Compatibility.SampleRequests;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Host.Tests;

/// <summary>
/// The read options that the proxy implements, in each segment state, against a plain scan. The query node's options are covered by its
/// DifferentialTests.
/// </summary>
public sealed class SegmentStateTests : IAsyncDisposable
{
    private readonly SortedDictionary<long, Row> _rows = [];
    private readonly RestServer _server = new();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("resident")]
    [InlineData("cold")]
    [Trait("Speed", "Slow")]
    public async Task Options_equal_a_plain_scan_of_growing_flushed_and_forked_segments(string flushed)
    {
        var options = TestHost.In(_server.Folder);
        var cold = options with { StorageType = StorageType.Remote, QueryNode = new() { SegmentIdleTimeout = TimeSpan.Zero } };
        if (flushed == "cold")
        {
            await _server.StartAsync(cold, new() { Bucket = new MemoryObjectStore() });
        }
        else
        {
            await _server.InitializeAsync();
        }

        var schema = Schema();
        schema.Fields.Add(new Contracts.Wire.Schema.FieldSchema { Name = "shelf", DataType = Contracts.Wire.Schema.DataType.Int64 });
        var source = await new SampleRequests("source").LoadedAsync(_server, schema);

        await WriteAsync(source, 0);
        await CompareAsync(source, "growing");
        await _server.GetAsync("collections/flush", """{"collectionName": "source"}""");
        await CompareAsync(source, flushed);
        await WriteAsync(source, 40);
        await CompareAsync(source, flushed, "growing");

        await _server.GetAsync("snapshots/create", """{"collectionName": "source", "snapshotName": "s"}""");
        await _server.GetAsync("entities/delete", """{"collectionName": "source", "filter": "id < 50"}""");
        await _server.GetAsync(
            "snapshots/restore", """{"snapshotName": "s", "sourceCollectionName": "source", "targetCollectionName": "fork"}""");
        await _server.GetAsync("collections/load", """{"collectionName": "fork"}""");
        var fork = new SampleRequests("fork");
        await CompareAsync(fork, flushed);
        await WriteAsync(fork, 25);
        await CompareAsync(fork, flushed, "growing");
    }

    private static IEnumerable<KeyValuePair> Parse(string options) =>
        options.Split(' ').Select(option => option.Split('=', 2)).Select(pair => Pair(pair[0], pair[1]));

    private static void AssertKeys(IEnumerable<Row> expected, IEnumerable<long> found) => Assert.Equal(expected.Select(r => r.Id), found);

    /// <summary>Upserts 60 rows and deletes a shelf.</summary>
    private async Task WriteAsync(SampleRequests requests, int first)
    {
        var rows = Enumerable.Range(first, 60).Select(id => new Row(id, (id + first) * 7 % 19, id % 13)).ToList();
        var (collectionName, data) = (requests.Collection, rows.Select(r => new { id = r.Id, vector = new[] { r.X, 0 }, shelf = r.Shelf }));
        await _server.GetAsync("entities/upsert", JsonSerializer.Serialize(new { collectionName, data }));
        rows.ForEach(row => _rows[row.Id] = row);
        var deleted = _rows.Values.Where(r => r.Shelf == first % 13).Select(r => r.Id).ToList();
        await _server.GetAsync(
            "entities/delete", JsonSerializer.Serialize(new { collectionName, filter = $"id in [{string.Join(',', deleted)}]" }));
        deleted.ForEach(id => _rows.Remove(id));
    }

    private async Task CompareAsync(SampleRequests requests, params string[] states)
    {
        await WaitForAsync(requests.Collection, states);
        var nearest = _rows.Values.OrderBy(r => r.X).ToList(); // The query is the origin, and keys break ties.
        var shelves = nearest.GroupBy(r => r.Shelf).ToList();
        AssertKeys(nearest.Skip(7).Take(10), await KeysAsync("offset=7"));
        AssertKeys(shelves.Skip(1).Take(10).Select(s => s.First()), await KeysAsync("group_by_field=shelf offset=1"));
        AssertKeys(
            shelves.Take(10).SelectMany(s => s.Take(3)), await KeysAsync("group_by_field=shelf group_size=3 strict_group_size=true"));
        AssertKeys(nearest.Take(10).OrderByDescending(r => r.Shelf), await KeysAsync("order_by_fields=shelf:desc"));

        var token = "";
        foreach (var expected in nearest.Chunk(16).Append([]))
        {
            var page = await SearchAsync($"iterator=true search_iter_v2=true search_iter_batch_size=16{token}");
            AssertKeys(expected, page.Ids?.IntId?.Data ?? []);
            token = $" search_iter_id={page.SearchIteratorV2Results.Token}";
        }

        var hybrid = requests.HybridSearch();
        hybrid.Requests[1].Dsl = "shelf > 6";
        var ranks = nearest.Take(10).Index().Concat(nearest.Where(r => r.Shelf > 6).Take(10).Index()).GroupBy(r => r.Item, r => r.Index);
        var fused = ranks.OrderByDescending(row => row.Sum(rank => 1.0 / (61 + rank))).ThenBy(row => row.Key.Id).Select(row => row.Key);
        AssertKeys(fused.Take(10), (await _server.Grpc.HybridSearchAsync(hybrid)).Results.Ids.IntId.Data);

        // So many candidates that the output field is fetched after fusion.
        hybrid.Requests[1].Dsl = "";
        hybrid.Requests.ToList().ForEach(part => part.SearchParams.Single(p => p.Key is "topk" or "limit").Value = "4000");
        hybrid.OutputFields.Add("shelf");
        var fetched = (await _server.Grpc.HybridSearchAsync(hybrid)).Results.FieldsData.Single(f => f.FieldName == "shelf");
        Assert.Equal(nearest.Take(10).Select(r => (long)r.Shelf), fetched.Scalars.LongData.Data);

        AssertKeys(_rows.Values.Skip(30).Take(20), await QueryAsync("offset=30 limit=20"));
        AssertKeys(_rows.Values.Take(45), await QueryAsync("iterator=true limit=45"));
        AssertKeys(_rows.Values.OrderBy(r => r.Shelf).Skip(3).Take(20), await QueryAsync("order_by_fields=shelf offset=3 limit=20"));

        async Task<IEnumerable<long>> KeysAsync(string options) => (await SearchAsync(options)).Ids.IntId.Data;

        async Task<Contracts.Wire.Schema.SearchResultData> SearchAsync(string options)
        {
            var request = requests.Search();
            request.SearchParams.Add(Parse(options));
            var result = await _server.Grpc.SearchAsync(request);
            Succeeded(result.Status);
            return result.Results;
        }

        async Task<IEnumerable<long>> QueryAsync(string options)
        {
            var request = requests.Query();
            request.QueryParams.Add(Parse(options));
            var result = await _server.Grpc.QueryAsync(request);
            Succeeded(result.Status);
            return result.FieldsData.Single(f => f.FieldName == "id").Scalars.LongData.Data;
        }
    }

    private async Task WaitForAsync(string collection, string[] states)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (true)
        {
            var found = (await _server.Grpc.GetQuerySegmentInfoAsync(new() { CollectionName = collection })).Infos
                .Select(s => s.State == SegmentState.Growing ? "growing" : s.MemSize > 0 ? "resident" : "cold").ToHashSet();
            if (found.SetEquals(states))
            {
                return;
            }

            Assert.False(timeout.IsCancellationRequested, $"expected {string.Join(", ", states)}, found {string.Join(", ", found)}");
            await Task.Delay(10);
        }
    }

    private sealed record Row(long Id, int X, int Shelf);
}
