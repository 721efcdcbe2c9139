using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using static MiniMilvus.Host.Tests.TextRequests;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Host.Tests;

/// <summary>BM25, filters, RunAnalyzer and the highlighter use the same analyzers.</summary>
public sealed class AnalyzerTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Multi = """
        'multi_analyzer_params': {'by_field': 'lang', 'alias': {'en': 'english'},
            'analyzers': {'english': {'type': 'english'}, 'chinese': {'type': 'chinese'}, 'default': {'type': 'standard'}}}
        """;

    [Fact]
    public async Task Chinese_words_are_searched_matched_and_highlighted()
    {
        await server.PostAsync("collections/create", "zh", Bm25Schema("'enable_match': true, 'analyzer_params': {'type': 'chinese'}"));
        await server.PostAsync("entities/insert", "zh", "'data': [{'id': 1, 'text': '我们在北京学习数据库'}, {'id': 2, 'text': '学习北京的历史'}]");
        Assert.Equal([1], await server.SearchTextAsync("zh", "数据"));
        Assert.Equal([2], await server.MatchAsync("zh", "id > 0 and (id == 9 or not text_match(text, '数据'))"));
        Assert.Equal([1], await server.MatchAsync("zh", "phrase_match(text, '北京学习')"));
        Assert.Equal(["<em>数据库</em>"], await HighlightAsync("zh", "数据库", ""));

        var result = await server.PostAsync("common/run_analyzer", "zh", "'fieldName': 'text', 'text': ['a，数据库'], 'withDetail': true");
        Assert.Equal(
            ["a 0 1 0 1", "数据 4 10 2 2", "据库 7 13 3 2", "数据库 4 13 2 3"],
            result.GetProperty("results")[0].GetProperty("tokens").EnumerateArray()
                .Select(token => string.Join(' ', token.EnumerateObject().Select(p => p.Value.ToString()))));
    }

    [Fact]
    public async Task Text_without_spaces_is_found_if_no_analyzer_is_named()
    {
        await server.PostAsync("collections/create", "unnamed", Bm25Schema("'enable_match': true"));
        await server.PostAsync("entities/insert", "unnamed", """
            'data': [{'id': 1, 'text': '我的猫在北京学习'}, {'id': 2, 'text': '東京でカメラを買う'}, {'id': 3, 'text': 'แมวชอบกินปลา'}]
            """);
        Assert.Equal([1], await server.SearchTextAsync("unnamed", "北京"));
        Assert.Equal([1], await server.SearchTextAsync("unnamed", "猫"));
        Assert.Equal([3], await server.SearchTextAsync("unnamed", "แมวอยู่ที่ไหน"));
        Assert.Equal([2, 3], await server.MatchAsync("unnamed", "text_match(text, 'カメラ ปลา')"));
        Assert.Equal([1], await server.MatchAsync("unnamed", "phrase_match(text, '在北京')"));
        Assert.Equal(["<em>北京</em>学习"], await HighlightAsync("unnamed", "北京", ""));
    }

    [Fact]
    public async Task Copy_of_a_version_3_field_that_names_no_analyzer_keeps_a_run_whole()
    {
        // As a field of an earlier release, it has the version but not the parameter.
        var schema = new Core.Schema.CollectionSchema { Name = "copy", Fields = [Analyzed("text") with { AnalyzerVersion = 3 }] };
        var described = Contracts.Mapping.SchemaMapping.ToWire(schema, "copy").Fields.Single();
        described.Nullable = true;
        described.Name = "copied";
        await server.PostAsync("collections/create", "copy", Bm25Schema("'enable_match': true"));
        var added = await server.Grpc.AddCollectionFieldAsync(new() { CollectionName = "copy", Schema = described.ToByteString() });
        Assert.Equal("", added.Reason);
        await server.PostAsync("entities/insert", "copy", "'data': [{'id': 1, 'text': '我爱北京', 'copied': '我爱北京'}]");
        Assert.Equal([1], await server.MatchAsync("copy", "text_match(text, '北京') and not text_match(copied, '北京')"));

        static Core.Schema.FieldSchema Analyzed(string name)
        {
            var field = new Core.Schema.FieldSchema { Id = new(101), Name = name, Type = Core.Schema.DataType.VarChar, MaxLength = 99 };
            return field with { TypeParams = field.TypeParams.Add("enable_analyzer", "true").Add("enable_match", "true") };
        }
    }

    [Theory]
    [InlineData("standard")]
    [InlineData("whitespace")]
    [InlineData("icu")]
    [InlineData("jieba")]
    public async Task Other_spellings_are_searched_matched_and_highlighted(string tokenizer)
    {
        await server.PostAsync("collections/create", tokenizer,
            Bm25Schema($"'enable_match': true, 'analyzer_params': {{'tokenizer': '{tokenizer}', 'filter': ['lowercase']}}"));
        await server.PostAsync("entities/insert", tokenizer,
            "'data': [{'id': 1, 'text': '\uFB01x gro\u00ADßes  Cafe\u0301'}, {'id': 2, 'text': 'cafe'}]");
        Assert.Equal([1], await server.SearchTextAsync(tokenizer, "CAFÉ"));
        Assert.Equal([1], await server.MatchAsync(tokenizer, "text_match(text, 'ｆｉｘ') and phrase_match(text, 'GROSSES café')"));
        Assert.Equal(["<em>gro\u00ADßes</em>  Cafe\u0301"], await HighlightAsync(tokenizer, "GROSSES", ""));
    }

    [Fact]
    public async Task Each_row_uses_the_analyzer_that_by_field_names()
    {
        await server.PostAsync("collections/create", "multi", Bm25Schema(Multi));
        await server.PostAsync("entities/insert", "multi", """
            'data': [{'id': 1, 'text': 'dogs barking', 'lang': 'english'}, {'id': 2, 'text': 'dogs', 'lang': 'en'},
                {'id': 3, 'text': 'dogs', 'lang': 'french'}, {'id': 4, 'text': 'dogs'}, {'id': 5, 'text': '北京的狗', 'lang': 'chinese'}]
            """);
        Assert.Equal([1, 2], await server.SearchTextAsync("multi", "dogs", "en"));
        Assert.Equal([3, 4], await server.SearchTextAsync("multi", "dogs"));
        Assert.Equal([5], await server.SearchTextAsync("multi", "在北京", "chinese"));
        Assert.Equal(["<em>barking</em>"], await HighlightAsync("multi", "barked", "english"));

        await server.PostAsync("entities/upsert", "multi", "'partialUpdate': true, 'data': [{'id': 3, 'lang': 'en'}]");
        Assert.Equal([1, 2, 3], await server.SearchTextAsync("multi", "dogs", "english"));

        const string texts = "'fieldName': 'text', 'text': ['dogs', 'cats']";
        Assert.Equal(
            """{"results":[{"tokens":[{"token":"dog"}]},{"tokens":[{"token":"cats"}]}]}""",
            (await server.PostAsync("common/run_analyzer", "multi", texts + ", 'analyzerNames': ['en', 'default']")).GetRawText());
        var (_, message) = await server.ErrorAsync("common/run_analyzer", "multi", texts);
        Assert.Contains("analyzer_names", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'enable_match': true, 'analyzer_params': {'tokenizer': 'lindera'}", 3000, "unsupported tokenizer: lindera")]
    [InlineData("'multi_analyzer_params': {'by_field': 'id', 'analyzers': {'default': {}}}", 1100, "by_field: expected a VarChar field")]
    [InlineData("'enable_match': true, 'analyzer_version': 6", 1100, "analyzer_version: expected 1 to 5, found '6'")]
    public async Task Invalid_analyzers_are_rejected_when_a_collection_or_field_is_created(string parameters, int code, string message)
    {
        await server.PostAsync("collections/create", "existing", Bm25Schema("'enable_match': true"));
        (int Code, string Message)[] errors =
        [
            await server.ErrorAsync("collections/create", "invalid", Bm25Schema(parameters)),
            await server.ErrorAsync("collections/fields/add", "existing", AddedField(parameters)),
        ];
        Assert.All(errors, error => Assert.Equal(code, error.Code));
        Assert.All(errors, error => Assert.Contains(message, error.Message, StringComparison.Ordinal));
    }

    /// <summary>Keys are generated after the function has run.</summary>
    [Fact]
    public async Task An_auto_id_key_cannot_select_the_analyzer()
    {
        var schema = Bm25Schema("'multi_analyzer_params': {'by_field': 'id', 'analyzers': {'default': {}}}")
            .Replace("'fields'", "'autoId': true, 'fields'", StringComparison.Ordinal)
            .Replace("'Int64'", "'VarChar', 'elementTypeParams': {'max_length': 30}", StringComparison.Ordinal);
        Assert.Contains("not auto-id", (await server.ErrorAsync("collections/create", "auto", schema)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("add", "functions", "'function': {'name': 'f', 'type': 'BM25'}", 3000, "adding a BM25 function is not supported")]
    [InlineData("add", "functions", "'function': {'name': 'f', 'type': 'TextEmbedding'}", 3000, "(TextEmbedding) is not supported")]
    [InlineData("alter", "functions", "'functionName': 'bm25', 'function': {'name': 'bm25', 'type': 'BM25'}", 3000, "altering a BM25")]
    [InlineData("alter", "functions", "'functionName': 'f', 'function': {'name': 'f', 'type': 'BM25'}", 1100, "'f' not found")]
    [InlineData("drop", "functions", "'functionName': 'bm25'", 3000, "dropping a BM25 function is not supported")]
    [InlineData("drop", "functions", "'functionName': 'f'", 0, "")]
    [InlineData("drop", "missing", "'functionName': 'f'", 100, "collection not found")]
    public async Task Bm25_functions_cannot_be_changed(string verb, string collection, string members, int code, string message)
    {
        await server.PostAsync("collections/create", "functions", Bm25Schema("'enable_match': true"));
        var error = await server.ErrorAsync($"collections/{verb}_function", collection, members);
        Assert.Equal(code, error.Code);
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
        var described = await server.Grpc.DescribeCollectionAsync(new DescribeCollectionRequest { CollectionName = "functions" });
        Assert.Equal("bm25", Assert.Single(described.Schema.Functions).Name);
    }

    private async Task<IEnumerable<string>> HighlightAsync(string collection, string text, string analyzer)
    {
        var query = new PlaceholderValue { Tag = "$0", Type = PlaceholderType.VarChar, Values = { ByteString.CopyFromUtf8(text) } };
        var answer = await server.Grpc.SearchAsync(new SearchRequest
        {
            CollectionName = collection,
            PlaceholderGroup = new PlaceholderGroup { Placeholders = { query } }.ToByteString(),
            SearchParams = { Pair("topk", "9"), Pair("analyzer_name", analyzer) },
            Highlighter = new Highlighter { Params = { Pair("highlight_search_text", "true") } },
        });
        Assert.Equal("", answer.Status.Reason);
        return answer.Results.HighlightResults.Single().Datas.SelectMany(hit => hit.Fragments);
    }

    private static KeyValuePair Pair(string key, string value) => new() { Key = key, Value = value };
}
