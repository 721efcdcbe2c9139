using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Searches by groups: the best rows of the best groups, however many rows one group has.</summary>
public sealed class GroupingTests
{
    private const int Crowd = 300;

    /// <summary>Rows 0 … 299 of document a lie nearest to 0, then one row each of b, of none, and of c, and another two of b.</summary>
    private static async Task<Harness> DocumentsAsync()
    {
        var world = new Harness();
        var create = Create("c", fields: [Int64Key(), Vector("a"), Vector("b"), VarChar("doc", nullable: true)]);
        await world.LoadedAsync(create, "L2", "a", "b");
        string[] documents = [.. Enumerable.Repeat("a", Crowd), "b", "c", "b", "b"];
        bool[] valid = [.. Enumerable.Repeat(true, Crowd + 1), false, true, true, true];
        var vectors = Enumerable.Range(0, valid.Length).SelectMany(i => new[] { i, 0f }).ToArray();
        long[] ids = [.. Enumerable.Range(0, valid.Length).Select(i => (long)i)];
        var texts = Texts("doc", documents).WithValid(valid);
        var insert = InsertOf("c", ids.Length, Longs("id", ids), Vectors("a", 2, vectors), Vectors("b", 2, vectors), texts);
        Ok((await world.Service.Insert(insert, world.Call())).Status);
        return world;
    }

    [Theory]
    [InlineData(4, 0, 1, false, "0 300 301 302")]
    [InlineData(9, 0, 1, false, "0 300 301 302")]
    [InlineData(2, 1, 1, false, "300 301")]
    [InlineData(3, 0, 2, true, "0 1 300 303 301")]
    public async Task A_search_finds_the_best_rows_of_each_group(int limit, int offset, int size, bool isStrict, string expected)
    {
        await using var world = await DocumentsAsync();
        (string, string)[] groups = [("group_by_field", "doc"), ("group_size", $"{size}"), ("strict_group_size", $"{isStrict}")];
        var request = SearchOf("c", [0, 0], limit, [("anns_field", "a"), ("offset", $"{offset}"), .. groups]);
        request.OutputFields.Add("id");
        var result = await world.Service.Search(request, world.Call());
        Ok(result.Status);
        Assert.Equal(expected, string.Join(' ', result.Results.Ids.IntId.Data));
        Assert.Equal(expected, string.Join(' ', result.Results.FieldsData.Single().Scalars.LongData.Data));
        Assert.Equal(result.Results.Ids.IntId.Data.Count, result.Results.GroupByFieldValue.Scalars.StringData.Data.Count);
        Assert.Equal(result.Results.Ids.IntId.Data.Select(id => id != 301), result.Results.GroupByFieldValue.ValidData);
        Assert.All(world.Node.Searches.Skip(1), s => Assert.Equal((true, result.SessionTs), (s.Point.IsExact, s.Point.Timestamp.Value)));
    }

    [Fact]
    public async Task Each_query_vector_has_its_own_groups()
    {
        await using var world = await DocumentsAsync();
        var request = SearchOf("c", [0, 0], 2, ("anns_field", "a"), ("group_by_field", "doc"));
        request.PlaceholderGroup = Placeholder(vectors: [[0, 0], [304, 0]]);
        var result = await world.Service.Search(request, world.Call());
        Assert.Equal([2L, 2L], result.Results.Topks);
        Assert.Equal([0L, 300, 304, 302], result.Results.Ids.IntId.Data);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_hybrid_search_has_one_hit_a_group_wherever_the_client_asks_for_it(bool isInRankParams)
    {
        await using var world = await DocumentsAsync();
        var request = new HybridSearchRequest { CollectionName = "c" };
        (string, string)[] grouping = [("group_by_field", "doc")];
        request.Requests.Add(SearchOf("c", [0, 0], 10, [("anns_field", "a"), ("offset", "3"), .. isInRankParams ? [] : grouping]));
        request.Requests.Add(SearchOf("c", [0, 0], 10, [("anns_field", "b"), .. isInRankParams ? [] : grouping]));
        request.RankParams.Add([Pair("strategy", "rrf"), Pair("limit", "3")]);
        request.RankParams.AddRange(isInRankParams ? [Pair("group_by_field", "doc")] : []);
        var result = await world.Service.HybridSearch(request, world.Call());
        Ok(result.Status);
        Assert.Equal([0L, 300, 301], result.Results.Ids.IntId.Data);
        Assert.Equal(2f / 61, result.Results.Scores[0], 6); // first in both: the offset of one of them is none
    }

    [Theory]
    [InlineData("nope", "1", 1700, "nope")]
    [InlineData("a", "1", 1100, "FloatVector")]
    [InlineData("doc", "0", 1100, "group_size")]
    [InlineData("doc", "9999", 1100, "16384")]
    public async Task What_cannot_be_grouped_is_refused(string field, string size, int code, string word)
    {
        await using var world = await DocumentsAsync();
        var request = SearchOf("c", [0, 0], 2, ("anns_field", "a"), ("group_by_field", field), ("group_size", size));
        var result = await world.Service.Search(request, world.Call());
        Refused(result.Status, code, code == 1700 ? ErrorCode.UnexpectedError : ErrorCode.IllegalArgument, word);
    }

    [Theory]
    [InlineData("iterator"), InlineData("search_iter_v2")]
    public async Task Iterator_with_a_group_by_field_is_rejected(string flag)
    {
        await using var world = await DocumentsAsync();
        var request = SearchOf("c", [0, 0], 2, ("anns_field", "a"), ("group_by_field", "doc"), (flag, "True"));
        var result = await world.Service.Search(request, world.Call());
        Refused(result.Status, 1100, ErrorCode.IllegalArgument, "groupBy when doing iteration");
    }
}
