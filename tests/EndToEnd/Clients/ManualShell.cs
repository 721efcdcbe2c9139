using System.Text.RegularExpressions;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Runs the <c>sh</c> blocks of the manual in an empty folder, with free ports instead of the default ones. The output of a block must
/// equal its lines that start with "# ", in which "…" matches any text within a line.
/// </summary>
internal sealed class ManualShell : IAsyncDisposable
{
    private readonly DataFolder _folder = new();
    private string _functions = $"minimilvus() {{ {ServerProcess.Runner} \"$EXECUTABLE\" \"$@\"; }}\n";
    private ServerProcess? _server;

    public string Folder => _folder.Path;

    /// <summary>The server that a block has started last.</summary>
    public ServerProcess Server => _server ?? throw new InvalidOperationException("No block has started a server.");

    /// <summary>0 = another free port at each start.</summary>
    public int HttpPort { get; set; }

    /// <summary>Exported to every later block.</summary>
    public Dictionary<string, string> Variables { get; } = [];

    /// <summary>The definition of <c>post</c>.</summary>
    public static string Functions => $"{Blocks("docs/rest.md")[0].Split('\n')[0]}\n";

    public static List<string> Blocks(string page)
    {
        var fences = new Markdown(File.ReadAllText(Path.Combine(Tools.Root, page))).Fences.FindAll(fence => fence.Info == "sh");
        Assert.NotEmpty(fences);
        return fences.ConvertAll(fence => string.Join('\n', fence.Lines));
    }

    public async Task RunAsync(params IEnumerable<string> blocks)
    {
        foreach (var block in blocks)
        {
            if (Regex.Match(block, @"^minimilvus (run [^&\n]*)(&\nSERVER=\$!)?$") is { Success: true } run)
            {
                await StartServerAsync(run.Groups[1].Value);
            }
            else if (Regex.IsMatch(block, @"^\w+\(\) \{"))
            {
                _functions += $"{block}\n";
            }
            else
            {
                await CheckOutputAsync(block);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? default);
        _folder.Dispose();
    }

    private async Task StartServerAsync(string arguments)
    {
        if (_server is { } killed)
        {
            await killed.EndedAsync();
            _server = null;
            await killed.DisposeAsync();
        }

        var script = $"cd \"$0\" && exec \"$@\" {arguments} --grpc-port 0 --http-port {HttpPort}";
        _server = await ServerProcess.StartAsync(["sh", "-c", script, Folder, ServerProcess.Runner, ServerProcess.Executable]);
    }

    public Task<(int Code, string Output)> TryAsync(string block)
    {
        // A reader presses Ctrl-C once a subscription has shown the event.
        block = Regex.Replace(block, "^(post subscriptions/subscribe .*)\n# …(.*)…$", "$1 | grep -m 1 -F '$2'", RegexOptions.Multiline);
        var address = _server?.GrpcAddress ?? "";
        return Tools.RunAsync(TimeSpan.FromMinutes(3), "sh", ["-ec", (_functions + block).Replace("127.0.0.1:19530", address)], Folder,
        [
            ("EXECUTABLE", ServerProcess.Executable), ("SERVER", $"{_server?.Id}"), ("MILVUS_ADDRESS", address), ("NODE_NO_WARNINGS", "1"),
            .. Variables.Select(variable => (variable.Key, variable.Value)),
        ]);
    }

    private async Task CheckOutputAsync(string block)
    {
        var (code, output) = await TryAsync(block);
        var expected = block.Split('\n').Where(line => line.StartsWith("# ", StringComparison.Ordinal))
            .Select(line => Regex.Escape(line[2..]).Replace("…", ".*"));
        Assert.True(
            code == 0 && Regex.IsMatch(output, $"^{string.Join('\n', expected)}$"),
            $"Exit code {code}, with the output:\n{output}\n-- block --\n{block}\n-- server --\n{_server?.Log()}");
    }
}
