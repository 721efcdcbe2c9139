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
using MiniMilvus.Conformance.Support;
using MiniMilvus.Launcher;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Server;
using MiniMilvus.Rag.Store;
using MiniMilvus.Rag.Tests.Support;
using Xunit.Abstractions;

namespace MiniMilvus.Rag.Tests.Library;

/// <summary>The sample and the server are child processes. The readers run here, so they continue while the sample is dead.</summary>
public sealed class KillTests(ITestOutputHelper output) : IAsyncLifetime
{
    internal static readonly bool IsLong = Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1";
    private static readonly (int Edits, int EditsPerKill) Plan = IsLong ? (1_000, 50) : (6, 3);
    private static readonly float[] Query = [1, .. new float[15]];

    private readonly TemporaryFolder _folder = new();
    private readonly WebApplication _model = Model();
    private ServerProcess _server = null!;
    private BackgroundProcess? _sample;
    private int _outages; // odd while the server is down
    private volatile int _seen;

    public async Task InitializeAsync()
    {
        await _model.StartAsync();
        _server = await ServerProcess.StartAsync(PathOf("server"), 0, 0, default);
    }

    public async Task DisposeAsync()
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
        await StartSampleAsync();
        var port = new Uri($"http://{_server.GrpcAddress}").Port;
        using var client = new MilvusClient("127.0.0.1", port);
        var collection = client.GetCollection("killed");
        var store = new PassageStore(collection, hasWords: true);
        var source = (await store.SourcesAsync(default)).Select(SourceDescription.Decode).Single(s => s.Folder is not null).Id;
        Task<int>[] readers =
        [
            ReadAsync(1_000, () => store.PassagesAsync(source, "a.md", default)),
            ReadAsync(1_000, () => store.FuseAsync(Query, "kiwi", [source], (10, 1_000), 1_000, default)),
            ReadAsync(2, () => store.SearchAsync(Query, [source], 2, default)),
        ];
        var interrupted = 0;
        for (var edit = 1; edit <= Plan.Edits; edit++)
        {
            Save(edit);
            if (IsKilled(edit))
            {
                // Alternately while the new version is staged, and around its commit.
                var kill = edit / Plan.EditsPerKill;
                var marker = $"kind == \"marker\" and file_passages == {SizeOf(kill % 4 < 2 ? edit : edit - 1)}";
                await UntilAsync(async () => _seen == edit || await collection.CountAsync(marker, ConsistencyLevel.Strong) > 0);
                if (kill % 2 == 0)
                {
                    _sample!.Process.Kill();
                    await _sample.DisposeAsync();
                    interrupted += await store.CountPassagesAsync(default) == SizeOf(edit) ? 0 : 1;
                    await StartSampleAsync();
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
        await UntilAsync(async () => await store.CountPassagesAsync(default) == SizeOf(Plan.Edits));

        Task UntilAsync(Func<Task<bool>> condition) => BackgroundProcess.WaitAsync(
            [_sample!],
            async () =>
            {
                await Task.WhenAll(readers.Where(r => r.IsCompleted));
                return (await condition() ? 0 : 1, $"version {_seen} is visible");
            },
            limitSeconds: 120, intervalMilliseconds: 5);
    }

    private static bool IsKilled(int edit) => edit % Plan.EditsPerKill == Plan.EditsPerKill - 1;

    private static int SizeOf(int edit) => IsKilled(edit) ? 520 : 2 + (edit * 7 % 11);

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
        File.WriteAllLines(
            PathOf("draft"), Enumerable.Range(0, SizeOf(edit)).Select(i => $"# Part {i}\n\nThe kiwi is of version {edit}\n"));
        File.Move(PathOf("draft"), PathOf("docs/a.md"), overwrite: true);
    }

    private async Task StartSampleAsync()
    {
        string[] arguments =
        [
            typeof(PassageStore).Assembly.Location, "--no-page", "--address", _server.GrpcAddress, "--collection", "killed",
            "--data", PathOf("data"), "--documents", PathOf("docs"), "--embeddings-url", _model.Urls.Single() + "/v1/",
        ];
        _sample = new BackgroundProcess(
            "the sample",
            new ProcessStartInfo("dotnet", arguments) { RedirectStandardInput = true, Environment = { ["RAG_API_KEY"] = "" } });
        await _sample.WaitUntilReadyAsync(line => line.Contains("Ask a question", StringComparison.Ordinal), TimeSpan.FromMinutes(2));
    }

    /// <returns>The number of reads until the last version appeared.</returns>
    private async Task<int> ReadAsync(int limit, Func<Task<IReadOnlyList<StoredPassage>>> read)
    {
        var reads = 0;
        for (; _seen < Plan.Edits; await Task.Delay(IsLong ? 10 : 50))
        {
            var (outages, oldest) = (Volatile.Read(ref _outages), _seen);
            try
            {
                var passages = await read();
                var edit = int.Parse(
                    Assert.Single(passages.Select(p => p.Passage.Text.Trim().Split(' ')[^1]).Distinct()), CultureInfo.InvariantCulture);
                Assert.Equal(Math.Min(limit, SizeOf(edit)), passages.Count);
                Assert.InRange(edit, oldest, Plan.Edits);
                Interlocked.CompareExchange(ref _seen, edit, edit - 1);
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
