using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;
using MiniMilvus.Client;
using MiniMilvus.EndToEnd;
using MiniMilvus.Launcher;

namespace MiniMilvus.FirstRun;

/// <summary>The real programs, as a newcomer meets them. EndToEnd and the samples' suites have the details.</summary>
public sealed class FirstRunTests : IDisposable
{
    private static readonly TimeSpan s_limit = TimeSpan.FromMinutes(4);
    private static readonly string s_configuration = new DirectoryInfo(AppContext.BaseDirectory).Parent!.Name;

    private readonly DataFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task First_command_of_the_README_serves_its_page_and_answers()
    {
        var readme = await File.ReadAllLinesAsync(Path.Combine(Tools.Root, "README.md"));
        var command = readme.First(line => line.StartsWith("dotnet ", StringComparison.Ordinal)).Replace("Release", s_configuration);
        var port = ReservedPorts.Take();
        string[] isolated = ["--no-build", "--", "--data", _folder.Data, "--port", $"{port}", "--server-port", $"{ReservedPorts.Take()}"];
        var start = new ProcessStartInfo("dotnet", [.. command.Split(' ')[1..], .. isolated])
        {
            WorkingDirectory = Tools.Root,
            RedirectStandardInput = true,
        };
        await using var sample = new BackgroundProcess("the sample", start);
        await sample.WaitUntilReadyAsync(line => line.Contains("Ask a question", StringComparison.Ordinal), s_limit);

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = new($"http://127.0.0.1:{port}") };
        Assert.Contains("Ask your documents", await http.GetStringAsync("/"));
        using var reply = await http.PostAsJsonAsync("/api/ask", new { text = "What is a timetick?" });
        var answer = await reply.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<JsonElement>();
        Assert.Contains("tick", answer.GetProperty("quotes")[0].GetProperty("text").GetString());

        await sample.Process.StandardInput.WriteLineAsync();
        Assert.Equal(0, await sample.WaitForExitAsync(s_limit));
    }

    [Fact]
    public async Task Server_that_is_killed_during_an_insert_keeps_every_acked_row_once()
    {
        var ledger = new Ledger("kills");
        await using (var server = StartServer())
        {
            using var client = await ConnectAsync(server);
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            await client.GetCollection(ledger.Collection).FlushAsync();
            Assert.True(await ledger.InsertAsync(client, Ledger.BatchRows));
            await ledger.DeleteAsync(client, [1, Ledger.BatchRows + 1]);

            var interrupted = ledger.InsertAsync(client, 2 * Ledger.BatchRows);
            await server.KillAsync();
            await interrupted;
        }

        await using var restarted = StartServer();
        using var again = await ConnectAsync(restarted);
        await again.GetCollection(ledger.Collection).WaitForCollectionLoadAsync();
        await ledger.AssertByQueryAsync(again);
        await ledger.AssertBySearchAsync(again, step: 20);
    }

    private static async Task<MilvusClient> ConnectAsync(BackgroundProcess server)
    {
        var (grpc, _) = await server.WaitForAddressesAsync(s_limit, default);
        return new(new Uri($"http://{grpc}"), new MilvusClientOptions { Retry = MilvusRetryPolicy.None });
    }

    private BackgroundProcess StartServer()
    {
        var program = Path.Combine(Tools.Root, "src/Host/bin", s_configuration, "net11.0/minimilvus.dll");
        string[] arguments = [program, "run", "--data", _folder.Data, "--grpc-port", "0", "--http-port", "0"];
        return new("the server", Tools.StartInfo("dotnet", arguments));
    }
}
