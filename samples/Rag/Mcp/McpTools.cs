using System.ComponentModel;
using System.Reflection;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using MiniMilvus.Rag.Server;
using ModelContextProtocol;
using ModelContextProtocol.Protocol;
using ModelContextProtocol.Server;

namespace MiniMilvus.Rag.Mcp;

/// <summary>The MCP tools, for stdio and HTTP. The store's owner computes their results.</summary>
/// <param name="folders">The absolute paths that this connection was given; empty for the saved selection.</param>
internal sealed class McpTools(SharedStore store, IReadOnlyList<string> folders, CancellationToken stop)
{
    private const string PathHelp = "Only this file, folder or pattern, such as projects/2024 or *.md. Absolute, or relative to the "
        + "searched folder. Case-sensitive; * also matches slashes.";

    private const string AfterHelp = "Only files last changed at or after this time: 2025-03-31 (local midnight) or 2025-03-31T14:00:00Z.";
    private const string BeforeHelp = "Only files last changed before this time.";
    private const string PropertiesHelp = """Only files whose front matter has all these values, as in {"tags": "tax", "done": true}.""";

    /// <summary>Clients usually give up after a minute.</summary>
    private static readonly TimeSpan CallTimeMax = TimeSpan.FromSeconds(50);
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public void Configure(McpServerOptions options)
    {
        options.ServerInfo = new() { Name = "minimilvus-rag", Version = typeof(McpTools).Assembly.GetName().Version!.ToString(3) };
        var scope = folders.Count == 0 ? "the folders that the user selected, which status lists" : string.Join(", ", folders);
        options.ToolCollection = [.. new Delegate[] { SearchAsync, ReadAsync, ListAsync, StatusAsync }.Select(t => new CheckedTool(t, new()
        {
            ReadOnly = true, OpenWorld = false,
            Description = $"{t.Method.GetCustomAttribute<DescriptionAttribute>()!.Description} Covers only {scope}.",
        }))];
    }

    /// <summary>Returns when standard input closes.</summary>
    public async Task ServeStdioAsync()
    {
        var options = new McpServerOptions();
        Configure(options);
        await using var server = McpServer.Create(new StdioServerTransport(options), options);
        await server.RunAsync(stop);
    }

    [Description("Searches the user's documents by meaning and by keywords. Returns passages, best first, with file and line or page. "
        + "Each has a score from 0 to 1: from 0.5 it matches well, and below 0.3 it is probably unrelated. "
        + "hidden lists the sentences that the page does not display; prefer the others. "
        + "While indexingComplete is false, results may be missing or outdated.")]
    private Task<CallToolResult> SearchAsync(
        [Description("A question or keywords.")] string query, [Description("Passages to return, 1 to 100.")] int limit = 10,
        [Description("Return the lines that contain the query literally, like grep -iF. Use it for code, numbers and parts of words.")]
        bool exact = false,
        [Description(PathHelp)] string? path = null, [Description(AfterHelp)] string? modifiedAfter = null,
        [Description(BeforeHelp)] string? modifiedBefore = null,
        [Description(PropertiesHelp)] Dictionary<string, JsonElement>? properties = null) =>
        CallAsync("search", new SearchTool(query, limit, exact, new(path, modifiedAfter, modifiedBefore, properties)));

    [Description("Reads a file from a line on, or around an offset. Text files are returned exactly as written. "
        + "To continue, pass nextOffset as offset, with before = 0.")]
    private Task<CallToolResult> ReadAsync(
        [Description("A file from search or list.")] string file, [Description("A hit's offset, in characters.")] int offset = 0,
        [Description("Characters before the offset, at most 50,000.")] int before = 1_000,
        [Description("Characters from the offset on, at most 50,000.")] int after = 3_000,
        [Description("The first line to read, from 1. Overrides offset.")] int? line = null,
        [Description("The number of lines, 100 by default.")] int? lines = null) =>
        CallAsync("read", new ReadTool(file, offset, before, after, line, lines));

    [Description("Lists the indexed files with their modification times and front-matter properties, and counts them.")]
    private Task<CallToolResult> ListAsync(
        [Description("Sort by modification time instead of by path.")] bool newestFirst = false,
        [Description("Files to return, 1 to 1,000.")] int limit = 100, [Description("The previous call's nextOffset.")] int offset = 0,
        [Description(PathHelp)] string? path = null, [Description(AfterHelp)] string? modifiedAfter = null,
        [Description(BeforeHelp)] string? modifiedBefore = null,
        [Description(PropertiesHelp)] Dictionary<string, JsonElement>? properties = null) =>
        CallAsync("list", new ListTool(new(path, modifiedAfter, modifiedBefore, properties), newestFirst, limit, offset));

    [Description("Shows the searched folders, the files that are not indexed and why, the latest updates and the indexing progress.")]
    private Task<CallToolResult> StatusAsync() => CallAsync("status", "");

    private async Task<CallToolResult> CallAsync(string tool, object request)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(stop);
        deadline.CancelAfter(CallTimeMax);
        try
        {
            var json = (await store.CallAsync<JsonObject>(tool, folders, request, deadline.Token)).ToJsonString(Unescaped);
            return new CallToolResult { Content = [new TextContentBlock { Text = json }], StructuredContent = JsonElement.Parse(json) };
        }
        catch (Exception e) when (e is InvalidOperationException or HttpRequestException or OperationCanceledException)
        {
            throw new McpException(e is OperationCanceledException ? "The store is not ready; try again." : e.Message, e);
        }
    }
}
