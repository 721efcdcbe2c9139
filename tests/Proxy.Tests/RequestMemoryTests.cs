using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Memory;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Small requests that would take more than the 1 MiB that a call may use here (Q21).</summary>
public sealed class RequestMemoryTests : IAsyncDisposable
{
    private readonly MessageRoom _room = new(1 << 30, new ManualTime()) { CallBytesMax = 1 << 20 };
    private readonly Harness _world;

    public RequestMemoryTests() => _world = new Harness(room: _room);

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData("query")]
    [InlineData("search")]
    [InlineData("hybrid search")]
    [InlineData("delete")]
    [InlineData("replace")]
    public async Task Filter_is_rejected_by_its_parsed_size(string kind)
    {
        await _world.LoadedAsync(Create("c", fields: [Int64Key(), Vector()]));
        Ok(await SendAsync(kind, ListOf(2_000)));
        Assert.Equal(StatusMapper.TooLargeCode, (await SendAsync(kind, ListOf(8_000))).Code);

        static string ListOf(int keys) => $"id in [{string.Join(',', Enumerable.Range(0, keys))}]";
    }

    [Fact]
    public void Template_counts_for_each_use()
    {
        var keys = new TemplateValue { ArrayVal = new() { LongData = new() { Data = { new long[1000] } } } };
        var once = FilterMemory.Of(new QueryRequest { Expr = "a in {k}", ExprTemplateValues = { ["k"] = keys } });
        var twice = FilterMemory.Of(new QueryRequest { Expr = "a in {k} or b in { k }", ExprTemplateValues = { ["k"] = keys } });
        Assert.InRange(once, 100_000, 200_000);
        Assert.InRange(twice, 2 * once, 3 * once);
    }

    [Fact]
    public void Words_inside_a_string_are_no_tokens()
    {
        Assert.Equal(
            FilterMemory.Of(new QueryRequest { Expr = "a == 'xxxxxxxxxx' or b" }),
            FilterMemory.Of(new QueryRequest { Expr = @"a == '1-2 \' {k}' or b" }));
    }

    [Fact]
    public async Task Insert_counts_the_values_that_it_omits()
    {
        await _world.LoadedAsync(Create("c", fields: [Int64Key(autoId: true), VarChar("note", nullable: true), Vector()]));
        using var call = _room.BeginCall(() => { });
        var answer = await _world.Service.Insert(InsertOf("c", 10_000, Vectors("vector", 2, new float[20_000])), _world.Call());
        Assert.Equal(StatusMapper.TooLargeCode, answer.Status.Code);
    }

    [Fact]
    public async Task Highlight_tags_count()
    {
        var parameters = $"{{'highlight_search_text':true,'pre_tags':['{new string('x', 3 << 20)}']}}";
        var request = await HighlighterTests.RequestAsync(_world, "my second test doc", HighlightType.Lexical, parameters);
        using var call = _room.BeginCall(() => { });
        Assert.Equal(StatusMapper.TooLargeCode, (await _world.Service.Search(request, _world.Call())).Status.Code);
    }

    private async Task<Status> SendAsync(string kind, string filter)
    {
        using var call = _room.BeginCall(() => { });
        var search = SearchOf("c", [0, 1], 10);
        search.Dsl = filter;
        var hybrid = new HybridSearchRequest
        {
            CollectionName = "c",
            RankParams = { Pair("limit", "1"), Pair("strategy", "rrf") },
            Requests = { search, search },
        };
        return kind switch
        {
            "query" => (await _world.Service.Query(new() { CollectionName = "c", Expr = filter }, _world.Call())).Status,
            "search" => (await _world.Service.Search(search, _world.Call())).Status,
            "hybrid search" => (await _world.Service.HybridSearch(hybrid, _world.Call())).Status,
            "delete" => (await _world.Service.Delete(new() { CollectionName = "c", Expr = filter }, _world.Call())).Status,
            _ => (await _world.Service.Upsert(new() { CollectionName = "c", ReplaceFilter = filter }, _world.Call())).Status,
        };
    }
}
