using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using System.Text.Json;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Client;
using MiniMilvus.Launcher;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>The sample and the server are child processes. The readers run here, so they continue while the sample is dead.</summary>
public sealed class KillTests(ITestOutputHelper output) : IAsyncLifetime
{
    internal static readonly bool IsLong = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1";
    private static readonly (int Files, int Edits, int EditsPerKill) Plan = IsLong ? (10, 100, 5) : (2, 4, 2); // edits of each file
    private static readonly float[] Query = [1, .. new float[15]];

    private readonly TemporaryFolder _folder = new();
    private readonly WebApplication _model = Model();
    private ServerProcess _server = null!;
    private BackgroundProcess? _sample;
    private int _outages; // odd while the server is down
    private volatile int _seen;

    public async ValueTask InitializeAsync()
    {
        await _model.StartAsync();
        _server = await ServerProcess.StartAsync(PathOf("server"), 0, 0, default);
    }

    public async ValueTask DisposeAsync()
    {
        await (_sample?.DisposeAsync() ?? default);
        await _server.DisposeAsync();
        await _model.DisposeAsync();
        _folder.Delete();
    }

    [Fact]
    public async Task Readers_see_one_whole_version_across_edits_and_kills()
    {
        Save(0);
        _sample = await StartSampleAsync();
        var port = new Uri($"http://{_server.GrpcAddress}").Port;
        using var client = new MilvusClient("127.0.0.1", port);
        var collection = client.GetCollection("killed");
        var store = new PassageStore(collection);
        var source = (await store.SourcesAsync(default)).Select(SourceDescription.Decode).Single(s => s.Folder is not null).Id;
        Task<int>[] readers =
        [
            ReadAsync(wholeFiles: 1, () => store.PassagesAsync(source, "0.md", default)),
            ReadAsync(Plan.Files, () => store.FuseAsync(Query, "kiwi", [source], (10, 1_000), 1_000, default)),
            ReadAsync(wholeFiles: 0, () => store.SearchAsync(Query, [source], 20, default)),
        ];
        var interrupted = 0;
        for (var edit = 1; edit <= Plan.Edits; edit++)
        {
            Save(edit);
            if (IsKilled(edit))
            {
                // Alternately while the new version is staged, and around its commit.
                var kill = edit / Plan.EditsPerKill;
                var marker = $"kind == \"marker\" and path == \"0.md\" and file_passages == {SizeOf(0, kill % 4 < 2 ? edit : edit - 1)}";
                await UntilAsync(async () => _seen == edit || await collection.CountAsync(marker, ConsistencyLevel.Strong) > 0);
                if (kill % 2 == 0)
                {
                    _sample!.Process.Kill();
                    await _sample.DisposeAsync();
                    interrupted += await collection.CountAsync("kind == \"marker\"", ConsistencyLevel.Strong) > 0 ? 1 : 0;
                    _sample = await StartSampleAsync();
                }
                else
                {
                    Interlocked.Increment(ref _outages);
                    _server.Kill();
                    await _server.DisposeAsync();
                    _server = await ServerProcess.StartAsync(PathOf("server"), port, 0, default);
                    await UntilAsync(async () => await Record.ExceptionAsync(() => store.CountAsync(default)) is null);
                    Interlocked.Increment(ref _outages);
                }
            }
            await UntilAsync(() => Task.FromResult(_seen == edit));
        }
        output.WriteLine($"{(await Task.WhenAll(readers)).Sum()} reads; {interrupted} kills of the sample left an unfinished update");
        var total = Enumerable.Range(0, Plan.Files).Sum(file => SizeOf(file, Plan.Edits));
        await UntilAsync(async () => await store.CountPassagesAsync(default) == total);
        await UntilAsync(async () => (await store.SearchAsync(Query, [source], total, default)).Count == total); // The vectors follow.

        Task UntilAsync(Func<Task<bool>> condition) => BackgroundProcess.WaitAsync(
            [_sample!],
            async () =>
            {
                await Task.WhenAll(readers.Where(r => r.IsCompleted));
                return (await condition() ? 0 : 1, $"version {_seen} is visible");
            },
            limitSeconds: 120, intervalMilliseconds: 15);
    }

    private static bool IsKilled(int edit) => edit % Plan.EditsPerKill == Plan.EditsPerKill - 1;

    private static int SizeOf(int file, int edit) => file == 0 && IsKilled(edit) ? 300 : 2 + ((file + (edit * 3)) % 7);

    private static WebApplication Model()
    {
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, 0));
        var app = builder.Build();
        app.Run(async context =>
        {
            using var model = new WordsEmbedder(Query.Length);
            var request = await JsonSerializer.DeserializeAsync<JsonElement>(context.Request.Body);
            var vectors = await model.GenerateAsync(request.GetProperty("input").EnumerateArray().Select(text => text.GetString()!));
            var data = vectors.Select((v, index) => new { index, embedding = MemoryMarshal.AsBytes(v.Vector.Span).ToArray() });
            await context.Response.WriteAsJsonAsync(new { data });
        });
        return app;
    }

    private string PathOf(string name) => Path.Combine(_folder.Path, name);

    private void Save(int edit)
    {
        Directory.CreateDirectory(PathOf("docs"));
        for (var file = 0; file < Plan.Files; file++)
        {
            var parts = Enumerable.Range(0, SizeOf(file, edit)).Select(i => $"# Part {i}\n\nThe kiwi is of version {edit}\n");
            File.WriteAllLines(PathOf("draft"), parts);
            File.Move(PathOf("draft"), PathOf($"docs/{file}.md"), overwrite: true);
        }
    }

    private async Task<BackgroundProcess> StartSampleAsync()
    {
        string[] arguments =
        [
            typeof(PassageStore).Assembly.Location, "--no-page", "--address", _server.GrpcAddress, "--collection", "killed",
            "--data", PathOf("data"), "--documents", PathOf("docs"), "--embeddings-url", _model.Urls.Single() + "/v1/",
        ];
        var sample = new BackgroundProcess(
            "the sample",
            new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true, Environment = { ["RAG_API_KEY"] = "" } });
        await sample.WaitUntilReadyAsync(line => line.Contains("Ask a question", StringComparison.Ordinal), TimeSpan.FromMinutes(2));
        return sample;
    }

    /// <returns>The number of reads until the last version appeared.</returns>
    private async Task<int> ReadAsync(int wholeFiles, Func<Task<IReadOnlyList<StoredPassage>>> read)
    {
        var reads = 0;
        for (; _seen < Plan.Edits; await Task.Delay(100))
        {
            var (outages, oldest) = (Volatile.Read(ref _outages), _seen);
            try
            {
                var files = (await read()).ToLookup(
                    p => p.Path, p => int.Parse(p.Passage.Text.Split(' ')[^1], CultureInfo.InvariantCulture));
                Assert.All(files, edits => Assert.InRange(Assert.Single(edits.Distinct()), oldest, Plan.Edits));
                for (var file = 0; file < wholeFiles; file++)
                {
                    Assert.Equal(SizeOf(file, files[$"{file}.md"].FirstOrDefault()), files[$"{file}.md"].Count());
                }
                if (wholeFiles == Plan.Files)
                {
                    _seen = files.Min(edits => edits.First());
                }
                reads++;
            }
            catch (Exception e) when (e is RpcException or MilvusException && (outages % 2 == 1 || outages != Volatile.Read(ref _outages)))
            {
                output.WriteLine($"The server is down: {e.Message}");
            }
        }
        return reads;
    }
}
