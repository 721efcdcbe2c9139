using System.Text.Json;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

public sealed class HighlighterTests
{
    private const string Long =
        "my second test doc. Milvus is an open-source vector database that suits AI applications of every size from running a demo.";

    [Theory]
    [InlineData("test", "", "{test} doc. Milvus is an open-source vector database that suits AI applications of every size from run")]
    [InlineData("milvus", """,'fragment_offset':20,'fragment_size':60""", "my second test doc. {Milvus} is an open-source vector database")]
    [InlineData("of MY", ",'fragment_size':9,'num_of_fragments':1", "{my} second")]
    [InlineData("of MY", ",'fragment_size':9", "{my} second|{of} every ")]
    [InlineData("absent", "", "")]
    public async Task Fragments_begin_with_the_first_word_that_was_searched_for(string search, string more, string expected)
    {
        var fragments = await FragmentsAsync(search, $"{{'highlight_search_text':true{more}}}");
        Assert.Equal(expected, string.Join('|', fragments));
    }

    [Fact]
    public async Task Words_of_a_filter_are_marked_too_and_tags_take_turns()
    {
        const string query = """[{'type':'TextMatch','field':'text','text':'my doc'}]""";
        const string tags = "'pre_tags':['<b>','<i>'],'post_tags':['</b>','</i>']";
        var fragments = await FragmentsAsync(
            "test", $"{{'highlight_search_text':true,'highlight_query':{query},'fragment_size':18,{tags}}}");
        Assert.Equal("<b>my</b> second <i>test</i> <b>doc</b>", Assert.Single(fragments));
    }

    [Theory]
    [InlineData(HighlightType.Semantic, "{}", 3000, "lexical")]
    [InlineData(HighlightType.Lexical, "{}", 1100, "found neither")]
    [InlineData(HighlightType.Lexical, "{'highlight_query':[{'type':'TextMatch','field':'id','text':'a'}]}", 1700, "VarChar")]
    [InlineData(HighlightType.Lexical, "{'highlight_search_text':true,'fragment_size':0}", 1100, "fragment_size")]
    public async Task A_highlighter_that_cannot_be_is_refused(HighlightType type, string parameters, int code, string word)
    {
        await using var world = new Harness();
        var answer = await world.Service.Search(await RequestAsync(world, "test", type, parameters), world.Call());
        Assert.Equal(code, answer.Status.Code);
        Assert.Contains(word, answer.Status.Reason, StringComparison.Ordinal);
    }

    private static async Task<IEnumerable<string>> FragmentsAsync(string search, string parameters)
    {
        await using var world = new Harness();
        var answer = await world.Service.Search(await RequestAsync(world, search, HighlightType.Lexical, parameters), world.Call());
        Ok(answer.Status);
        Assert.Empty(answer.Results.FieldsData); // The text is no output field.
        var highlights = Assert.Single(answer.Results.HighlightResults);
        Assert.Equal("text", highlights.FieldName);
        return Assert.Single(highlights.Datas).Fragments;
    }

    internal static async Task<SearchRequest> RequestAsync(Harness world, string search, HighlightType type, string parameters)
    {
        var text = VarChar("text", 1000);
        text.TypeParams.Add(Pair("enable_analyzer", "true"));
        var schema = Create("c", fields: [Int64Key(), text, new FieldSchema { Name = "sparse", DataType = DataType.SparseFloatVector }]);
        schema.Schema = WithFunction(schema.Schema);
        await world.LoadedAsync(schema, "BM25", "sparse");
        Ok((await world.Service.Insert(InsertOf("c", 1, Longs("id", 1), Texts("text", Long)), world.Call())).Status);
        var group = new PlaceholderGroup { Placeholders = { new PlaceholderValue { Tag = "$0", Type = PlaceholderType.VarChar } } };
        group.Placeholders[0].Values.Add(Google.Protobuf.ByteString.CopyFromUtf8(search));
        var request = SearchOf("c", [0], 1);
        request.PlaceholderGroup = Google.Protobuf.MessageExtensions.ToByteString(group);
        request.Highlighter = new Highlighter { Type = type };
        using var document = JsonDocument.Parse(parameters.Replace('\'', '"'));
        request.Highlighter.Params.AddRange(document.RootElement.EnumerateObject().Select(p => Pair(p.Name, p.Value.GetRawText())));
        request.Highlighter.Params.AddRange(parameters.Contains("pre_tags", StringComparison.Ordinal)
            ? []
            : [Pair("pre_tags", """["{"]"""), Pair("post_tags", """["}"]""")]);
        return request;
    }

    private static Google.Protobuf.ByteString WithFunction(Google.Protobuf.ByteString schema)
    {
        var parsed = CollectionSchema.Parser.ParseFrom(schema);
        parsed.Functions.Add(new FunctionSchema
        {
            Name = "bm25", Type = FunctionType.Bm25, InputFieldNames = { "text" }, OutputFieldNames = { "sparse" },
        });
        return Google.Protobuf.MessageExtensions.ToByteString(parsed);
    }
}
