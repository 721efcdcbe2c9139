using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Pages by offset, from a query node that misses other rows for each k and ef, until it is asked for all rows.</summary>
public sealed class OffsetPageTests
{
    private const int Count = 120, Groups = 40;

    [Theory]
    [InlineData("plain", 1)]
    [InlineData("plain", 7)]
    [InlineData("ef", 7)]
    [InlineData("boost", 7)]
    [InlineData("decay", 7)]
    [Trait("Speed", "Slow")]
    public async Task Pages_return_every_row_once(string kind, int limit)
    {
        await using var world = await ApproximateAsync();
        List<long>[] found = [[], []];
        for (var offset = 0; offset < Count + limit; offset += limit)
        {
            var page = await SearchAsync(world, Request(kind, limit, offset));
            Assert.Equal(2, page.Topks.Count);
            found[0].AddRange(page.Ids?.IntId.Data.Take((int)page.Topks[0]) ?? []);
            found[1].AddRange(page.Ids?.IntId.Data.Skip((int)page.Topks[0]) ?? []);
        }

        Assert.All(found, keys => Assert.Equal(Enumerable.Range(0, Count), keys.Select(key => (int)key).Order()));
    }

    [Fact]
    public async Task Pages_return_every_group_once()
    {
        await using var world = await ApproximateAsync();
        var found = new List<long>();
        for (var offset = 0; offset < Groups; offset += 5)
        {
            var request = SearchOf("c", [0, 0], 5, ("offset", $"{offset}"), ("group_by_field", "n"), ("group_size", "2"));
            request.OutputFields.Add(["vector", "note"]);
            found.AddRange((await SearchAsync(world, request)).GroupByFieldValue.Scalars.LongData.Data.Distinct());
        }

        Assert.Equal(Enumerable.Range(0, Groups), found.Select(group => (int)group).Order());
    }

    [Fact]
    public async Task First_round_of_a_grouped_search_is_the_same_when_the_vectors_are_fetched_afterwards()
    {
        await using var world = await ApproximateAsync();
        Assert.Equal(await FirstRoundAsync(0), await FirstRoundAsync(20));
        Assert.Single(world.Node.Retrieves);

        async Task<int> FirstRoundAsync(int offset)
        {
            var request = SearchOf("c", [0, 0], 20, ("offset", $"{offset}"), ("group_by_field", "n"), ("group_size", "3"));
            request.OutputFields.Add(["vector", "note"]);
            world.Node.Searches.Clear();
            await SearchAsync(world, request);
            return world.Node.Searches[0].TopK;
        }
    }

    [Fact]
    public async Task First_page_is_one_search_and_later_pages_add_stages_at_its_snapshot()
    {
        await using var world = await ApproximateAsync();
        await SearchAsync(world, Request("plain", 5, 0));
        Assert.Equal([5], world.Node.Searches.Select(s => s.TopK));

        world.Node.Searches.Clear();
        await SearchAsync(world, Request("plain", 5, 20));
        Assert.Equal([(5, false), (20, true), (80, true)], world.Node.Searches.Select(s => (s.TopK, s.Point.IsExact)));
    }

    [Fact]
    public async Task Page_that_spans_two_stages_is_sorted()
    {
        await using var world = await ApproximateAsync();
        var page = await SearchAsync(world, SearchOf("c", [0, 0], 20, ("offset", "10")));
        Assert.Equal(20, page.Scores.Count);
        Assert.Equal(page.Scores.Order(), page.Scores);
    }

    [Fact]
    public async Task Large_fields_are_fetched_for_the_page_only()
    {
        await using var world = await ApproximateAsync();
        var request = SearchOf("c", [0, 0], 10, ("offset", "50"));
        request.OutputFields.Add("note");
        var page = await SearchAsync(world, request);

        Assert.Equal(page.Ids.IntId.Data.Select(id => $"note {id}"), page.FieldsData.Single().Scalars.StringData.Data);
        Assert.Equal([10], world.Node.Retrieves.Select(r => r.Addresses.Length));
    }

    private static async Task<Harness> ApproximateAsync()
    {
        var world = new Harness();
        await world.LoadedAsync(Create("c", fields: [Int64Key(), Vector(), Scalar("n", DataType.Int64), VarChar("note", 2000)]));
        long[] ids = [.. Enumerable.Range(0, Count).Select(id => (long)id)];
        var insert = InsertOf("c", Count, Longs("id", ids), Vectors("vector", 2, [.. ids.SelectMany(id => new[] { id, 0f })]),
            Longs("n", [.. ids.Select(id => id * 7 % Groups)]), Texts("note", [.. ids.Select(id => $"note {id}")]));
        Ok((await world.Service.Insert(insert, world.Call())).Status);
        world.Node.Misses = (search, key) =>
            search.TopK < 100 && new Random((search.TopK * 997) + search.Options.Ef + (int)key.Number).Next(8) == 0;
        return world;
    }

    /// <summary>A search with two query vectors.</summary>
    private static SearchRequest Request(string kind, int limit, int offset)
    {
        var request = SearchOf("c", [0, 0], limit, ("offset", $"{offset}"), ("params", kind == "ef" ? """{"ef": 8}""" : "{}"));
        request.PlaceholderGroup = Placeholder(PlaceholderType.FloatVector, [0, 0], [70, 0]);
        var function = new FunctionSchema { Name = "f", Type = FunctionType.Rerank, Params = { Pair("reranker", kind) } };
        if (kind == "boost")
        {
            function.Params.Add([Pair("filter", "n < 30"), Pair("weight", "50")]);
        }
        else if (kind == "decay")
        {
            function.InputFieldNames.Add("n");
            function.Params.Add([Pair("function", "exp"), Pair("origin", "0"), Pair("scale", "2")]);
        }

        request.FunctionScore = function.Params.Count > 1 ? new FunctionScore { Functions = { function } } : null;
        return request;
    }

    private static async Task<SearchResultData> SearchAsync(Harness world, SearchRequest request)
    {
        var answer = await world.Service.Search(request, world.Call());
        Ok(answer.Status);
        return answer.Results;
    }
}
