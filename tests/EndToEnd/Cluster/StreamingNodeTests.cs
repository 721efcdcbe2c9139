using System.Diagnostics;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>Streaming nodes in processes of their own, which join, stop and are killed while a client writes.</summary>
[Collection(nameof(SharedS3))]
public sealed class StreamingNodeTests(SharedS3 s3, ITestOutputHelper output)
{
    private static readonly TimeSpan s_patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task No_write_fails_while_streaming_nodes_join_stop_and_are_killed()
    {
        using var folder = new DataFolder();
        string[] bucket = ["--storageType", "remote", .. await s3.BucketAsync("channels")];
        await using var server = await ServerProcess.HostAsync(
            folder.Data, ["--roles", "coordinator,datanode,querynode,proxy", .. bucket, .. ServerProcess.SlowFailover]);
        var joining = Task.CompletedTask;
        await using var first = await JoinAsync();
        using var client = server.Connect();
        Ledger[] ledgers = [new("a"), new("b")]; // one in each log
        foreach (var ledger in ledgers)
        {
            await ledger.CreateAsync(client);
        }

        var isOver = false;
        var writing = Task.WhenAll(ledgers.Select(WriteAsync));
        await using var second = await JoinAsync();
        await UntilAsync(() => ChannelsOf(second) == 1);
        Assert.Equal(0, await first.StopAsync());
        Assert.Empty(first.Complaints());
        await UntilAsync(() => ChannelsOf(second) == 2);
        await using var third = await JoinAsync();
        await UntilAsync(() => ChannelsOf(third) == 1);
        await second.KillAsync();
        await UntilAsync(() => ChannelsOf(third) == 2);
        isOver = true;
        await writing;
        foreach (var ledger in ledgers)
        {
            await ledger.AssertByQueryAsync(client);
        }

        Task<ServerProcess> JoinAsync()
        {
            var node = ServerProcess.StartAsync(folder.Data, ["--roles", "streamingnode", "--coordinator", server.GrpcAddress, .. bucket]);
            joining = node;
            return node;
        }

        async Task WriteAsync(Ledger ledger)
        {
            var slowest = TimeSpan.Zero;
            long next = 0;
            for (; !isOver; next += 10)
            {
                await Task.WhenAny(joining, Task.Delay(100)); // Full load would only slow down the start of a process.
                var began = Stopwatch.GetTimestamp();
                Assert.True(await ledger.InsertAsync(client, next, 10), server.Log());
                slowest = new[] { slowest, Stopwatch.GetElapsedTime(began) }.Max();
            }

            output.WriteLine($"{next} rows; the slowest write took {slowest.TotalMilliseconds:0} ms");
        }

        async Task UntilAsync(Func<bool> holds)
        {
            for (var began = Stopwatch.StartNew(); !holds(); await Task.Delay(50))
            {
                Assert.False(writing.IsFaulted, $"a write failed: {writing.Exception}");
                Assert.True(began.Elapsed < s_patience, server.Log());
            }
        }
    }

    private static int ChannelsOf(ServerProcess node) =>
        node.LogLines.Count(line => line.Contains("opened in term", StringComparison.Ordinal));
}
