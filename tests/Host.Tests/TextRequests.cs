using System.IO.Compression;
using System.Text.Json;

namespace MiniMilvus.Host.Tests;

/// <summary>REST requests of the full-text tests. Bodies are JSON with single quotes.</summary>
internal static class TextRequests
{
    /// <summary>Extracts a golden archive and starts the server on its folder "data".</summary>
    public static async Task StartFromAsync(this RestServer server, string archive, string extractTo)
    {
        await ZipFile.ExtractToDirectoryAsync(Path.Combine(AppContext.BaseDirectory, "Golden", archive), extractTo);
        Directory.CreateDirectory(server.Folder);
        foreach (var folder in new DirectoryInfo(Path.Combine(extractTo, "data")).GetDirectories())
        {
            folder.MoveTo(Path.Combine(server.Folder, folder.Name));
        }

        await server.InitializeAsync();
    }

    public static Task<JsonElement> PostAsync(this RestServer server, string route, string collection, string members = "") =>
        server.GetAsync(route, Body(collection, members));

    public static async Task<(int Code, string Message)> ErrorAsync(this RestServer server, string route, string collection, string members)
    {
        var answer = await server.AskAsync(route, Body(collection, members));
        return (answer.GetProperty("code").GetInt32(), answer.TryGetProperty("message", out var message) ? message.GetString()! : "");
    }

    /// <summary>A collection with the fields id, text, lang and words, and a BM25 function from text to words.</summary>
    public static string Bm25Schema(string textParameters) => $$$"""
        'schema': {
            'fields': [
                {'fieldName': 'id', 'dataType': 'Int64', 'isPrimary': true},
                {'fieldName': 'text', 'dataType': 'VarChar',
                    'elementTypeParams': {'max_length': 200, 'enable_analyzer': true, {{{textParameters}}} }},
                {'fieldName': 'lang', 'dataType': 'VarChar', 'nullable': true, 'elementTypeParams': {'max_length': 200}},
                {'fieldName': 'words', 'dataType': 'SparseFloatVector'}],
            'functions': [{'name': 'bm25', 'type': 'BM25', 'inputFieldNames': ['text'], 'outputFieldNames': ['words']}]},
        'indexParams': [{'fieldName': 'words', 'metricType': 'BM25', 'indexType': 'AUTOINDEX'}]
        """;

    public static string AddedField(string parameters) =>
        $"'schema': {{'fieldName': 'x', 'dataType': 'VarChar', 'nullable': true, 'elementTypeParams': {{'max_length': 9, {parameters}}}}}";

    public static async Task<IEnumerable<long>> SearchTextAsync(this RestServer server, string collection, string text, string name = "") =>
        Ids(await server.PostAsync("entities/search", collection, $"'annsField': 'words', 'data': ['{text}'], 'limit': 9, "
            + $"'consistencyLevel': 'Strong', 'searchParams': {{'params': {{'analyzer_name': '{name}'}}}}"));

    public static async Task<IEnumerable<long>> MatchAsync(this RestServer server, string collection, string filter) =>
        Ids(await server.PostAsync("entities/query", collection,
            $"'filter': '{filter.Replace("'", "\\'", StringComparison.Ordinal)}', 'consistencyLevel': 'Strong'"));

    private static IEnumerable<long> Ids(JsonElement rows) => rows.EnumerateArray().Select(row => row.GetProperty("id").GetInt64()).Order();

    private static string Body(string collection, string members) =>
        $"{{'collectionName': '{collection}'{(members.Length > 0 ? ", " : "")}{members}}}".Replace('\'', '"');
}
