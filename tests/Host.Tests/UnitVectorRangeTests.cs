using System.Runtime.InteropServices;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Host.Tests.Compatibility.SampleRequests;

namespace MiniMilvus.Host.Tests;

/// <summary>Range searches that end at the score of an exact match, which rounding can exceed.</summary>
public sealed class UnitVectorRangeTests : IAsyncDisposable
{
    private const int Rows = 40;

    private static readonly string[] s_types = ["FloatVector", "Float16Vector", "BFloat16Vector"];

    private readonly RestServer _server = new();

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Theory]
    [InlineData("IP", false)]
    [InlineData("IP", true)]
    [InlineData("COSINE", false)]
    [InlineData("L2", false)]
    [Trait("Speed", "Slow")]
    public async Task Own_row_is_in_the_range_that_ends_at_an_exact_match_and_in_no_other(string metric, bool isCold)
    {
        var options = TestHost.In(_server.Folder);
        var cold = options with { StorageType = StorageType.Remote, QueryNode = new() { SegmentIdleTimeout = TimeSpan.Zero } };
        if (isCold)
        {
            await _server.StartAsync(cold, new() { Bucket = new MemoryObjectStore() });
        }
        else
        {
            await _server.InitializeAsync();
        }

        var random = new Random(1);
        var vectors = Enumerable.Range(0, Rows).Select(_ => UnitVector(random)).ToList();
        await CreateAsync(metric, vectors);
        await CheckAsync();
        await _server.PostAsync("collections/flush", "c");
        await WaitUntilSealedAsync(isCold);
        await CheckAsync();

        async Task CheckAsync()
        {
            var (radius, exact) = metric == "L2" ? (0.1, 0) : (0.9, 1);
            foreach (var type in s_types)
            {
                var hits = await SearchAsync(type, vectors, radius, exact);
                Assert.Equal(Enumerable.Range(0, Rows), hits.Select(hit => hit.Id));
                Assert.All(hits, hit => Assert.InRange(hit.Score, 0, exact));
                Assert.Empty(await SearchAsync(type, vectors, exact, metric == "L2" ? -1 : 2));
            }
        }
    }

    [Theory]
    [InlineData("Float16Vector", 1 + (1f / 1024))]
    [InlineData("BFloat16Vector", 1 + (1f / 128))]
    public async Task Score_above_1_stays_exact_if_a_vector_is_longer_than_rounding_explains(string type, float length)
    {
        await _server.InitializeAsync();
        await CreateAsync("IP", [Axis(1), Axis(length)]);
        Assert.Equal([(0, 1)], await SearchAsync(type, [Axis(1)], 0.9, 1));
        Assert.Equal([(1, length)], await SearchAsync(type, [Axis(1)], 1, 2));
        Assert.Equal([(1, length * length), (0, length)], await SearchAsync(type, [Axis(length)], 1, 2));

        static float[] Axis(float length) => [length, .. new float[63]];
    }

    [Fact]
    public async Task Iterator_and_pages_return_each_row_once_if_many_scores_are_lowered_to_1()
    {
        await _server.InitializeAsync();
        var random = new Random(2);
        var center = UnitVector(random);
        var vectors = Enumerable.Range(0, Rows).Select(_ => center.Select(x => x * (0.998f + (0.005f * random.NextSingle()))).ToArray());
        await CreateAsync("IP", [.. vectors]);
        var halves = new PlaceholderValue { Tag = "$0", Type = PlaceholderType.Float16Vector };
        halves.Values.Add(ByteString.CopyFrom(MemoryMarshal.AsBytes<Half>(Array.ConvertAll(center, x => (Half)x))));
        var all = await PageAsync(("topk", $"{Rows}"));
        Assert.InRange(all.Scores.Count(score => score == 1), 5, Rows - 5);

        var token = "";
        foreach (var (page, expected) in all.Ids.IntId.Data.Chunk(3).Index())
        {
            var next = await PageAsync(("topk", "3"), ("iterator", "true"), ("search_iter_v2", "true"), ("search_iter_id", token));
            token = next.SearchIteratorV2Results.Token;
            Assert.Equal(expected, next.Ids.IntId.Data);
            Assert.Equal(expected, (await PageAsync(("topk", "3"), ("offset", $"{3 * page}"))).Ids.IntId.Data);
        }

        async Task<Contracts.Wire.Schema.SearchResultData> PageAsync(params (string Key, string Value)[] parameters)
        {
            var answer = await _server.Grpc.SearchAsync(new()
            {
                CollectionName = "c",
                PlaceholderGroup = new PlaceholderGroup { Placeholders = { halves } }.ToByteString(),
                SearchParams = { Pair("anns_field", "Float16Vector"), parameters.Select(p => Pair(p.Key, p.Value)) },
            });
            Succeeded(answer.Status);
            return answer.Results;
        }
    }

    private static float[] UnitVector(Random random)
    {
        var elements = Enumerable.Range(0, 64).Select(_ => random.NextDouble() - 0.5).ToList();
        var length = Math.Sqrt(elements.Sum(x => x * x));
        return [.. elements.Select(x => (float)(x / length))];
    }

    /// <summary>Creates a collection with one field of each type, which is named after it.</summary>
    private async Task CreateAsync(string metric, List<float[]> vectors)
    {
        var fields = s_types.Select(type => $"{{'fieldName': '{type}', 'dataType': '{type}', 'elementTypeParams': {{'dim': 64}}}}");
        var indexes = s_types.Select(type => $"{{'fieldName': '{type}', 'indexName': '{type}', 'metricType': '{metric}'}}");
        await _server.PostAsync("collections/create", "c", $$"""
            'schema': {'fields': [{'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true}, {{string.Join(',', fields)}}]},
            'indexParams': [{{string.Join(',', indexes)}}]
            """);
        var rows = vectors.Select((v, id) => new { id, FloatVector = v, Float16Vector = v, BFloat16Vector = v });
        await _server.PostAsync("entities/insert", "c", $"'data': {JsonSerializer.Serialize(rows)}");
    }

    private async Task<List<(int Id, float Score)>> SearchAsync(string field, List<float[]> queries, double radius, double inner)
    {
        var range = JsonSerializer.Serialize(new { radius, range_filter = inner });
        var hits = await _server.PostAsync("entities/search", "c",
            $"'annsField': '{field}', 'data': {JsonSerializer.Serialize(queries)}, 'limit': 2, 'searchParams': {{'params': {range}}}");
        return [.. hits.EnumerateArray().Select(hit => (hit.GetProperty("id").GetInt32(), hit.GetProperty("distance").GetSingle()))];
    }

    private async Task WaitUntilSealedAsync(bool isCold)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while ((await _server.Grpc.GetQuerySegmentInfoAsync(new() { CollectionName = "c" })).Infos is not [var segment]
            || segment.State == SegmentState.Growing || (isCold && segment.MemSize > 0))
        {
            await Task.Delay(10, timeout.Token);
        }
    }
}
