using System.Collections.Concurrent;
using System.Diagnostics;
using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>samples/Follower and both of its servers as processes, under SIGKILL.</summary>
public sealed class FollowerKillTests : IAsyncDisposable
{
    private const string Name = "books";
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(3);
    private readonly DataFolder _folder = new();
    private readonly int[] _ports = [ReservedPorts.Take(), ReservedPorts.Take()];
    private readonly ServerProcess[] _servers = new ServerProcess[2];
    private readonly ConcurrentQueue<string> _output = new();
    private Process? _follower;

    public async ValueTask DisposeAsync()
    {
        await KillFollowerAsync();
        foreach (var server in _servers.OfType<ServerProcess>())
        {
            await server.DisposeAsync();
        }

        _folder.Dispose();
    }

    [Fact(Explicit = true)]
    public async Task Copy_converges_after_source_target_and_follower_are_killed_during_writes()
    {
        using var client = await StartAsync();
        using var stop = new CancellationTokenSource();
        var writing = WriteAsync(client.GetCollection(Name), stop.Token);
        var random = new Random(1);
        for (var kill = 0; kill < 12; kill++)
        {
            await Task.Delay(random.Next(200, 3000));
            if (kill % 3 == 0)
            {
                await KillFollowerAsync();
                StartFollower();
            }
            else
            {
                await _servers[(kill % 3) - 1].DisposeAsync();
                await StartServerAsync((kill % 3) - 1);
            }
        }

        await stop.CancelAsync();
        await writing;
        await AssertConvergesAsync();
        // A new snapshot would hide a change that the stream had lost.
        Assert.DoesNotContain(_output, line => line.StartsWith("Starting again", StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public async Task Copy_converges_after_the_log_was_truncated_past_the_stopped_follower()
    {
        string[] settings =
        [
            "--proxy.subscriptionHoldTime", "00:00:01", "--proxy.subscriptionResumeWindow", "00:00:00",
            "--streamingNode.truncationInterval", "00:00:00.2",
        ];
        using var client = await StartAsync(settings);
        var books = client.GetCollection(Name);
        await books.InsertAsync(Rows([1, 2, 3], version: 0));
        await AssertConvergesAsync();
        await KillFollowerAsync();
        await books.DeleteAsync("id in [2]");
        var position = SubscriptionStart.After(Assert.Single(await books.ListSubscriptionsAsync()).Token);
        var began = Stopwatch.GetTimestamp();
        do
        {
            Assert.True(Stopwatch.GetElapsedTime(began) < s_patience, "the log was not truncated");
            await books.UpsertAsync(Rows([3, 4], version: 1));
            await books.FlushAsync();
            await Task.Delay(TimeSpan.FromSeconds(12)); // The hold of the last reader lasts for up to two report intervals.
            await _servers[0].DisposeAsync(); // A running server still has the truncated entries in memory.
            await StartServerAsync(0, settings);
        }
        while (await Record.ExceptionAsync(() => books.SubscribeAsync(position).FirstAsync().AsTask())
            is not MilvusException { IsTooOld: true });

        StartFollower();

        await AssertConvergesAsync();
        Assert.Contains(_output, line => line.StartsWith("Starting again", StringComparison.Ordinal) && line.Contains("too old"));
    }

    private static FieldData[] Rows(long[] ids, long version) =>
    [
        FieldData.Create("id", ids), FieldData.Create("version", Array.ConvertAll(ids, _ => version)),
        FieldData.CreateFloatVector("vector", new float[ids.Length * 2], 2),
    ];

    /// <summary>Most keys are written only a few times, so that later writes do not repair a lost change.</summary>
    private static async Task WriteAsync(MilvusCollection books, CancellationToken stop)
    {
        var random = new Random(2);
        for (var version = 1L; !stop.IsCancellationRequested; version++)
        {
            long[] old = [.. Enumerable.Range(0, 3).Select(_ => random.NextInt64(version * 10)).Distinct()];
            var error = await Record.ExceptionAsync(() => random.Next(4) switch
            {
                0 => books.UpsertAsync(Rows(old, version)),
                1 => books.DeleteAsync(Filter.Of($"id in {old}")),
                _ => books.InsertAsync(Rows([.. Enumerable.Range(0, 10).Select(i => (version * 10) + i)], version)),
            });
            Assert.True(error is null or RpcException or MilvusException, error?.ToString());
            await Task.Delay(error is null ? 10 : 100, CancellationToken.None);
        }
    }

    private static async Task<string> ContentAsync(ServerProcess server)
    {
        using var client = server.Connect();
        var books = client.GetCollection(Name);
        var parameters = new QueryParameters { OutputFields = { "version" }, ConsistencyLevel = ConsistencyLevel.Strong };
        var found = await books.QueryAsync("id >= 0", parameters);
        var rows = found.Column<long>("id").Data.Zip(found.Column<long>("version").Data).Order();
        return $"{await books.CountAsync(consistencyLevel: ConsistencyLevel.Strong)} rows: {string.Join(' ', rows)}";
    }

    private async Task<MilvusClient> StartAsync(params string[] sourceSettings)
    {
        await Task.WhenAll(StartServerAsync(0, sourceSettings), StartServerAsync(1));
        var client = new MilvusClient("127.0.0.1", _ports[0]);
        FieldSchema[] fields =
        [
            FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.Create<long>("version"),
            FieldSchema.CreateFloatVector("vector", 2),
        ];
        var books = await client.CreateCollectionAsync(Name, fields, shardsNum: 2);
        await books.CreateIndexAsync("vector", IndexType.Flat, SimilarityMetricType.L2);
        await books.LoadAsync();
        await books.WaitForCollectionLoadAsync();
        StartFollower();
        return client;
    }

    private async Task StartServerAsync(int index, params string[] settings)
    {
        var command = ServerProcess.Command(Path.Combine(_folder.Path, $"server{index}"), settings);
        command[Array.IndexOf(command, "--grpc-port") + 1] = $"{_ports[index]}";
        _servers[index] = await ServerProcess.StartAsync(command);
    }

    private void StartFollower()
    {
        var program = ServerProcess.Assembly.Replace("src/Host", "samples/Follower").Replace("minimilvus.dll", "MiniMilvus.Follower.dll");
        _follower = Process.Start(
            Tools.StartInfo("dotnet", [program, Name, "--from", $"127.0.0.1:{_ports[0]}", "--to", $"127.0.0.1:{_ports[1]}"]))!;
        _follower.OutputDataReceived += (_, e) => _output.Enqueue(e.Data ?? "");
        _follower.ErrorDataReceived += (_, e) => _output.Enqueue(e.Data ?? "");
        _follower.BeginOutputReadLine();
        _follower.BeginErrorReadLine();
    }

    private async Task KillFollowerAsync()
    {
        using var follower = _follower;
        _follower = null;
        follower?.Kill();
        await (follower?.WaitForExitAsync() ?? Task.CompletedTask);
    }

    private async Task AssertConvergesAsync()
    {
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(200))
        {
            var error = await Record.ExceptionAsync(async () =>
            {
                var expected = await ContentAsync(_servers[0]);
                Assert.False(expected.StartsWith("0 rows", StringComparison.Ordinal));
                Assert.Equal(expected, await ContentAsync(_servers[1]));
            });
            if (error is null)
            {
                break;
            }

            Assert.True(!_follower!.HasExited && Stopwatch.GetElapsedTime(began) < s_patience, $"{error}\n{string.Join('\n', _output)}");
        }
    }
}
