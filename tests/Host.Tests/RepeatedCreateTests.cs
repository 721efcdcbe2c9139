namespace MiniMilvus.Host.Tests;

/// <summary>Creating an existing collection succeeds only if the request describes that collection.</summary>
public sealed class RepeatedCreateTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Schema = """
        'schema': {
            'enableDynamicField': true,
            'fields': [
                {'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},
                {'fieldName': 'text', 'dataType': 'VarChar', 'elementTypeParams': {'max_length': 200, 'enable_analyzer': true,
                    'enable_match': true, 'analyzer_params': {'tokenizer': 'standard', 'filter': ['lowercase']}}},
                {'fieldName': 'title', 'dataType': 'VarChar', 'elementTypeParams': {'max_length': 50, 'enable_analyzer': true}},
                {'fieldName': 'stars', 'dataType': 'Int64', 'nullable': true, 'defaultValue': 3},
                {'fieldName': 'words', 'dataType': 'SparseFloatVector'}],
            'structArrayFields': [{'name': 'parts', 'typeParams': {'max_capacity': 4},
                'fields': [{'fieldName': 'a', 'dataType': 'Array', 'elementDataType': 'Int32'}]}],
            'functions': [{'name': 'bm25', 'type': 'BM25', 'inputFieldNames': ['text'], 'outputFieldNames': ['words']}]}
        """;

    [Theory]
    [InlineData("'lowercase'", "'asciifolding'", "field 'text': analyzer_params: expected {")]
    [InlineData("'enable_match': true", "'enable_match': false", "field 'text': enable_match: expected true, found none")]
    [InlineData("50, 'enable_analyzer': true", "50", "field 'title': enable_analyzer: expected true, found none")]
    [InlineData("50,", "50, 'analyzer_params': {'type': 'english'},", "field 'title': analyzer_params: expected none, found {")]
    [InlineData("50,", "50, 'analyzer_version': 1,", "field 'title': analyzer_version: expected 5, found 1")]
    [InlineData("50,", "51,", "field 'title': max_length: expected 50, found 51")]
    [InlineData("'nullable': true", "'nullable': false", "field 'stars': nullable: expected True, found False")]
    [InlineData("'defaultValue': 3", "'defaultValue': 4", "field 'stars': default_value: expected 3, found 4")]
    [InlineData("['text']", "['title']", "field 'words': function: expected bm25(text), found bm25(title)")]
    [InlineData("'max_capacity': 4", "'max_capacity': 5", "field 'parts[a]': max_capacity: expected 4, found 5")]
    [InlineData("'Int32'", "'Int64'", "field 'parts[a]': element_type: expected Int32, found Int64")]
    [InlineData("'enableDynamicField': true", "'enableDynamicField': false", "and dynamic fields, found")]
    [InlineData("'schema'", "'params': {'shardsNum': 2}, 'schema'", "expected 1 shards, found 2")]
    public async Task Different_definition_is_rejected(string original, string replacement, string difference)
    {
        await server.PostAsync("collections/create", "c", Schema);
        var (code, message) = await server.ErrorAsync("collections/create", "c", Changed(original, replacement));
        Assert.Equal(1100, code);
        Assert.Contains("create duplicate collection with different parameters", message);
        Assert.Contains(difference, message);
    }

    [Theory]
    [InlineData("'schema'", "'schema'")]
    [InlineData("'tokenizer': 'standard', 'filter': ['lowercase']", "'filter':['lowercase'],'tokenizer':'standard'")]
    [InlineData("'enable_match': true", "'enable_match': 'True'")]
    [InlineData("50,", "50, 'enable_match': false, 'analyzer_params': {}, 'analyzer_version': 5, 'mmap.enabled': true,")]
    [InlineData("'name': 'bm25'", "'name': 'bm25', 'description': 'other'")]
    public async Task Equivalent_definition_is_accepted(string original, string replacement)
    {
        await server.PostAsync("collections/create", "c", Schema);
        Assert.Equal((0, ""), await server.ErrorAsync("collections/create", "c", Changed(original, replacement)));
    }

    private static string Changed(string original, string replacement)
    {
        Assert.Contains(original, Schema);
        return Schema.Replace(original, replacement, StringComparison.Ordinal);
    }
}
