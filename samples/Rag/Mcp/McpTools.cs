using System.ComponentModel;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using MiniMilvus.Rag.Server;
using ModelContextProtocol;
using ModelContextProtocol.Protocol;
using ModelContextProtocol.Server;

namespace MiniMilvus.Rag.Mcp;

/// <summary>The MCP tools, for stdio and HTTP. The store's owner computes the <see cref="ToolResults"/>.</summary>
/// <param name="folders">The absolute paths that this connection was given; empty for the saved selection.</param>
internal sealed class McpTools(SharedStore store, IReadOnlyList<string> folders, CancellationToken stop)
{
    /// <summary>Clients usually give up after a minute.</summary>
    private static readonly TimeSpan CallTimeMax = TimeSpan.FromSeconds(50);
    private static readonly JsonSerializerOptions Unescaped = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public void Configure(McpServerOptions options)
    {
        options.ServerInfo = new() { Name = "minimilvus-rag", Version = typeof(McpTools).Assembly.GetName().Version!.ToString(3) };
        var hints = new McpServerToolCreateOptions { ReadOnly = true, OpenWorld = false };
        options.ToolCollection = [.. new Delegate[] { SearchAsync, ReadAsync, StatusAsync }.Select(t => McpServerTool.Create(t, hints))];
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
        + "While indexingComplete is false, results may be missing or outdated.")]
    private Task<CallToolResult> SearchAsync(
        [Description("A question or keywords.")] string query, [Description("Passages to return, 1 to 100.")] int limit = 10) =>
        CallAsync("search", new ToolResults.Search(query ?? "", limit));

    [Description("Reads the indexed text of a file around a search hit. To continue, pass nextOffset as offset, with before = 0.")]
    private Task<CallToolResult> ReadAsync(
        [Description("The file of a search hit.")] string file, [Description("The hit's offset, in characters.")] int offset = 0,
        [Description("Characters before the offset, at most 50,000.")] int before = 1_000,
        [Description("Characters from the offset on, at most 50,000.")] int after = 3_000) =>
        CallAsync("read", new ToolResults.Read(file, offset, before, after));

    [Description("Lists the searched folders, the files that could not be read and the latest updates, and whether indexing is complete.")]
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
