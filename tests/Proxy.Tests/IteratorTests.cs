using System.Globalization;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Search iterators of version 2, as the two families of clients drive them.</summary>
public sealed class IteratorTests
{
    private const int Rows = 100;

    /// <summary>Ten rows at each of ten distances.</summary>
    private static async Task<Harness> RowsAsync(int distances = 10)
    {
        var world = new Harness();
        await world.LoadedAsync(Create("c"));
        Ok((await world.Service.Insert(InsertOf("c", Rows, Longs("id", [.. Enumerable.Range(0, Rows).Select(i => (long)i)]),
            Vectors("vector", 2, [.. Enumerable.Range(0, Rows).SelectMany(i => new[] { i % distances, 0f })])), world.Call())).Status);
        return world;
    }

    [Theory]
    [InlineData(15, 10)]
    [InlineData(7, 1)]
    public async Task A_client_that_brings_the_newest_token_gets_every_row_once(int size, int distances)
    {
        await using var world = await RowsAsync(distances);
        var seen = await WalkAsync(world, "true", size, keepsFirstToken: false, pages => Assert.True(pages <= size));
        Assert.Equal(Enumerable.Range(0, Rows).OrderBy(i => i % distances).ThenBy(i => i).Select(i => (long)i), seen);
    }

    [Theory]
    [InlineData(15, 10)]
    [InlineData(7, 1)]
    [InlineData(3, 10)]
    public async Task A_client_that_holds_on_to_the_first_token_gets_every_row_once(int size, int distances)
    {
        await using var world = await RowsAsync(distances);
        var clients = new[] { ("True", "grpc-python/1.70"), ("true", "grpc-java-netty/1.59.1"), ("true", "grpc-go/1.65.0") };
        foreach (var (yes, client) in clients)
        {
            var seen = await WalkAsync(world, yes, size, keepsFirstToken: true, client: client);
            Assert.Equal(Enumerable.Range(0, Rows).Select(i => (long)i), seen.Order());
        }
    }

    [Fact]
    public async Task All_pages_are_of_the_first_ones_time()
    {
        await using var world = await RowsAsync();
        await WalkAsync(world, "true", 40, keepsFirstToken: false);
        var searches = world.Node.Searches;
        Assert.False(searches[0].Point.IsExact);
        Assert.All(searches.Skip(1), s => Assert.Equal((true, searches[1].Point.Timestamp), (s.Point.IsExact, s.Point.Timestamp)));
        Assert.All(searches, s => Assert.True(s.Options.IsPage));
    }

    [Fact]
    public async Task Page_names_its_user_to_the_query_node()
    {
        await using var world = await RowsAsync();
        var call = world.Call();
        call.UserState[Access.AccessInterceptor.UserKey] = "ann";
        Ok((await world.Service.Search(SearchOf("c", [0, 0], 5, ("search_iter_v2", "true")), call)).Status);
        Assert.Equal("ann", Assert.Single(world.Node.Searches).Options.User);
    }

    [Fact]
    public async Task What_is_no_token_and_what_cannot_be_walked_is_refused()
    {
        await using var world = await RowsAsync();
        Refused((await PageAsync(("search_iter_id", "nonsense"))).Status, 1100, ErrorCode.IllegalArgument, "invalid token format");
        Refused((await PageAsync(("search_iter_batch_size", "0"))).Status, 1100, ErrorCode.IllegalArgument, "batch size");
        Refused((await PageAsync(("offset", "3"))).Status, 1100, ErrorCode.IllegalArgument, "offset 3");
        Refused((await PageAsync(("collection_id", "4711"))).Status, 1100, ErrorCode.IllegalArgument, "the alias or database may have");

        Task<SearchResults> PageAsync(params (string, string)[] more) =>
            world.Service.Search(SearchOf("c", [0, 0], 5, [("search_iter_v2", "true"), .. more]), world.Call());
    }

    [Theory]
    [InlineData("A00AAAAAAAAAAAAAwD8BKgAAAAAAAAA", "42")]
    [InlineData("A00AAAAAAAAAAAAAwD8CAAAAAAAAAABncsO2w59l", "größe")]
    [InlineData("A00AAAAAAAAAAA", null)]
    public void Tokens_of_the_previous_release_are_read_and_written_unchanged(string text, string? key)
    {
        var token = Search.IteratorToken.Decode(text);

        Assert.Equal((77UL, key is null ? (float?)null : 1.5f), (token.At.Value, token.After?.Score));
        Assert.Equal(key, token.After?.Key is { } last ? last.Text ?? $"{last.Number}" : null);
        Assert.Equal(text, token.Encode());
    }

    [Theory]
    [InlineData("A00AAAAAAAAABA")] // Hamming, on float vectors.
    [InlineData("A00AAAAAAAAAyA")] // No metric.
    [InlineData("A00AAAAAAAAAAzMzMzMzM_M_AAAAAAAA6D8AAAAAAAAiQAP_____Bw")] // Billions of terms.
    [InlineData("Ak0AAAAAAAAA")] // An earlier version.
    [InlineData("BE0AAAAAAAAA")] // A later version.
    public async Task Forged_token_is_rejected(string token)
    {
        await using var world = await RowsAsync();
        var page = SearchOf("c", [0, 0], 5, ("search_iter_v2", "true"), ("search_iter_id", token));
        Refused((await world.Service.Search(page, world.Call())).Status, 1100, ErrorCode.IllegalArgument, "invalid token format");
    }

    private static async Task<List<long>> WalkAsync(
        Harness world, string yes, int size, bool keepsFirstToken, Action<int>? check = null, string client = "grpc-node-js/1.9")
    {
        var seen = new List<long>();
        string? token = null, bound = null;
        for (var page = 0; page <= Rows; page++)
        {
            (string, string)[] place = token is null ? [] : [("search_iter_id", token), ("search_iter_last_bound", bound!)];
            (string, string)[] asked = [("iterator", yes), ("search_iter_v2", yes), ("search_iter_batch_size", $"{size}")];
            var request = SearchOf("c", [0, 0], size, [.. asked, .. place]);
            var result = await world.Service.Search(request, world.CallFrom(client));
            Ok(result.Status);
            var next = result.Results.SearchIteratorV2Results;
            Assert.True(!keepsFirstToken || token is null || token == next.Token);
            token = next.Token;
            bound = ((double)next.LastBound).ToString("R", CultureInfo.InvariantCulture);
            if (result.Results.Scores.Count == 0)
            {
                return seen;
            }

            check?.Invoke(result.Results.Scores.Count);
            seen.AddRange(result.Results.Ids.IntId.Data);
        }

        throw new InvalidOperationException($"the iterator does not end; {seen.Count} rows so far");
    }
}
