using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MiniMilvus.Client;
using MiniMilvus.Conformance.S3;
using MiniMilvus.Embedded;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>Runs the commands of docs/operating/growing.md, and prints the figures of that page.</summary>
[Collection(nameof(WholeCluster))]
public sealed class GrowingTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const string RootPassword = "Root-password", Root = $"root:{RootPassword}", User = "shop", Password = "A long password";

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly Ledger _ledger = new("library") { Dimensions = 384 };
    private readonly Dictionary<string, string> _environment = new() { ["MILVUS_TOKEN"] = Root };
    private readonly List<ServerProcess> _servers = [];
    private readonly Queue<Fence> _blocks = new(new Markdown(File.ReadAllText($"{Tools.Root}/docs/operating/growing.md")).Fences);
    private (string Page, string Here)[] _places = [];
    private ServerProcess _proxy = null!; // from step 1
    private long _nextKey;
    private string _token = "";

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
        _folder.Dispose();
    }

    [Fact]
    public async Task Page_leads_from_a_library_to_three_shards_on_a_cluster()
    {
        Tools.Require("minio", "etcd", "curl", "jq");
        await using var minio = await MinioServer.StartAsync();
        await using var services = new ZeroDiskServices(_folder.Path, []);
        _places =
        [
            ("127.0.0.1:9000", minio.Options.Endpoint!.Authority), ("=KEY", $"={MinioServer.User}"), ("=SECRET", $"={MinioServer.Secret}"),
            ("127.0.0.1:2379", services.Etcd), ("19540", $"{ReservedPorts.Take()}"), ("=PASSWORD", $"={RootPassword}"),
        ];
        services.Start();
        await using (var database = await EmbeddedMilvus.OpenAsync(_folder.Data, new() { Settings = AnyDisk.Settings }))
        {
            await new Ledger("books") { Dimensions = _ledger.Dimensions }.CreateAsync(database.Client);
            await database.Client.CreateAliasAsync("books", "library");
            await InsertAsync(database.Client, Tools.IsLong ? 100_000 : 2_000);
            await database.Client.GetCollection("books").FlushAsync();
            await database.Client.GetCollection("books").WaitForIndexBuildAsync("vector");
            await WriteAsync(database.Client);
        }

        await StepAsync("server", "root", RootPassword);
        await PostAsync("users/create", new { userName = User, password = Password });
        await PostAsync("roles/create", new { roleName = "clerk" });
        await PostAsync("users/grant_role", new { userName = User, roleName = "clerk" });
        await PostAsync("roles/grant_privilege_v2",
            new { roleName = "clerk", privilege = "CollectionReadWrite", dbName = "default", collectionName = "library" });
        await CheckAsync("books");

        await _proxy.KillAsync();
        await StepAsync("bucket", User, Password);
        Directory.Delete(_folder.Data, recursive: true);
        await CheckAsync("books");

        Assert.Equal(0, await _proxy.StopAsync());
        await StepAsync("cluster", User, Password);
        await CheckAsync("books");
        await RunBlockAsync();
        await ReportSharesAsync("one shard");

        await StepAsync("three shards", User, Password);
        await CheckAsync("books_3");
        await PostAsync("collections/drop", new { collectionName = "books" });
        await BackgroundProcess.WaitAsync([], async () => await RunAsync(["doctor"]) is var report && report.Contains(" are idle")
            ? (1, report)
            : (0, report));
        await ReportSharesAsync("three shards");
        Assert.Empty(_blocks);
    }

    private MilvusClient Connect(string user, string password) => new(new Uri($"http://{_proxy.GrpcAddress}"), user, password);

    private async Task StepAsync(string name, string user, string password)
    {
        var clock = Stopwatch.StartNew();
        await RunBlockAsync();
        using var client = Connect(user, password);
        await InsertAsync(client, 1);
        await SearchAsync(client);
        output.WriteLine($"{name}: {clock.Elapsed.TotalSeconds:F1} s until a write and a Strong search succeed");
    }

    private async Task CheckAsync(string collection)
    {
        using var client = Connect(User, Password);
        using var stranger = Connect("root", "Milvus");
        await Assert.ThrowsAsync<Grpc.Core.RpcException>(() => stranger.HasCollectionAsync("library"));
        Assert.Equal(collection, $"{(await PostAsync("aliases/describe", new { aliasName = "library" }))["collectionName"]}");
        await _ledger.AssertByQueryAsync(client);
        using var root = Connect("root", RootPassword); // The token is older than the user's access.
        var changes = root.GetCollection("library").SubscribeAsync(SubscriptionStart.After(_token))
            .Where(change => change.Operation != ChangeOperation.Watermark).Select(change => (change.Operation, change.RowCount));
        if (collection == "books")
        {
            Assert.Equal(
                [(ChangeOperation.Insert, 100L), (ChangeOperation.Delete, 2L), (ChangeOperation.Insert, 1L)],
                await changes.Take(3).ToListAsync());
        }
        else
        {
            await Assert.ThrowsAsync<MilvusException>(async () => await changes.FirstAsync());
        }

        await WriteAsync(client);
    }

    /// <summary>Leaves changes that are only in the log, and a token from before them.</summary>
    private async Task WriteAsync(MilvusClient client)
    {
        _token = (await client.GetCollection("library").SubscribeAsync(SubscriptionStart.Now).FirstAsync()).Token;
        await InsertAsync(client, 100);
        await _ledger.DeleteAsync(client, [_nextKey - 1, _nextKey % 1_000]);
    }

    private async Task InsertAsync(MilvusClient client, int rows)
    {
        for (var end = _nextKey + rows; _nextKey < end; _nextKey = Math.Min(end, _nextKey + Ledger.BatchRows))
        {
            Assert.True(await _ledger.InsertAsync(client, _nextKey, (int)Math.Min(Ledger.BatchRows, end - _nextKey), _ => false));
        }
    }

    private Task<SearchResults> SearchAsync(MilvusClient client) => client.GetCollection("library").SearchAsync<float>(
        "vector", [Ledger.VectorOf(_nextKey, _ledger.Dimensions)], SimilarityMetricType.L2, limit: 10,
        new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong });

    private async Task ReportSharesAsync(string name)
    {
        if (Tools.IsLong)
        {
            using var client = Connect(User, Password);
            var before = CpuSeconds();
            for (var round = 0; round < 200; round++)
            {
                await InsertAsync(client, 100);
                await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => SearchAsync(client)));
            }

            output.WriteLine($"{name}: CPU seconds per node {string.Join(", ", CpuSeconds().Zip(before, (a, b) => $"{a - b:F1}"))}");
        }

        double[] CpuSeconds() => [.. _servers[^3..].Select(server => Process.GetProcessById(server.Id).TotalProcessorTime.TotalSeconds)];
    }

    private async Task RunBlockAsync()
    {
        var (printed, starting) = ("", new List<(ServerProcess Server, bool HasProxy)>());
        foreach (var text in string.Join('\n', _blocks.Dequeue().Lines).Replace("&&\n", "&&").Split('\n'))
        {
            var line = _places.Aggregate(text, (l, p) => l.Replace(p.Page, p.Here)).Replace("127.0.0.1:19530", _proxy?.GrpcAddress);
            switch (line.Split(' '))
            {
                case ["export", .. var settings]:
                    Array.ForEach(settings, setting => _environment[setting.Split('=')[0]] = setting.Split('=')[1]);
                    break;
                case ["minimilvus", "run", .. var options]:
                    var ports = ((string[])["--grpc-port", "--http-port"]).Except(options).SelectMany(port => new[] { port, "0" });
                    _servers.Add(ServerProcess.Launch(Command(["run", .. options, .. ports])));
                    starting.Add((_servers[^1], !options.Contains("--grpc-port")));
                    break;
                case ["minimilvus", "export", ..]:
                    var functions = $"minimilvus() {{ {ServerProcess.Runner} '{ServerProcess.Executable}' \"$@\"; }}\n"
                        + ManualShell.Functions.Replace("127.0.0.1:19530", _proxy!.GrpcAddress);
                    printed = await ExecuteAsync([.. Command([])[..^2], "sh", "-c", functions + line]);
                    Assert.EndsWith("{\"code\":0,\"data\":{}}\n", printed, StringComparison.Ordinal);
                    Assert.Equal(_ledger.Acked, File.ReadLines(Path.Combine(_folder.Path, "new.jsonl")).Count());
                    break;
                case ["minimilvus", .. var arguments]:
                    output.WriteLine(printed = await RunAsync(arguments));
                    break;
                default:
                    await WaitForDoctorAsync(line[2..].Replace("…", ".*"));
                    break;
            }
        }

        await Task.WhenAll(starting.Select(s => s.Server.ReadyAsync()));
        _proxy = starting.Find(s => s.HasProxy).Server ?? _proxy!;
    }

    /// <summary>A node without work is ready before it has joined, and one that is starved of CPU leaves for a moment.</summary>
    private Task WaitForDoctorAsync(string pattern) => BackgroundProcess.WaitAsync([], async () =>
    {
        var report = await RunAsync(["doctor"]);
        return (Regex.IsMatch(report, pattern) ? 0 : 1, report);
    });

    private string[] Command(string[] arguments) =>
    [
        "env", "-C", _folder.Path, .. _environment.Select(variable => $"{variable.Key}={variable.Value}"),
        ServerProcess.Runner, ServerProcess.Executable, .. arguments,
    ];

    private Task<string> RunAsync(string[] arguments) => ExecuteAsync(Command(arguments));

    private static async Task<string> ExecuteAsync(string[] command)
    {
        var (code, printed) = await Tools.RunAsync(TimeSpan.FromMinutes(10), command[0], command[1..]);
        Assert.True(code == 0, printed);
        return printed;
    }

    private async Task<JsonNode> PostAsync(string route, object body, string login = Root)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", $"Bearer {login}");
        using var response = await http.PostAsJsonAsync($"http://{_proxy.GrpcAddress}/v2/vectordb/{route}", body);
        var answer = JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        Assert.True((int)answer["code"]! == 0, $"{route}: {answer}");
        return answer["data"]!;
    }
}
