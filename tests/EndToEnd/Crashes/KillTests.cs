using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>kill -9 in the middle of things, and what is there afterwards.</summary>
public sealed class KillTests
{
    private const int Writers = 4;

    /// <summary>So many rows have been acked when the first kill comes; the writers go on until then.</summary>
    private static int RowsBeforeKill => Tools.IsLong ? 40_000 : 8_000;

    /// <summary>Every row is searched for in a long run; every 20th otherwise.</summary>
    private static int SearchStep => Tools.IsLong ? 1 : 20;

    [Theory]
    [InlineData(Topology.OneProcess, Explicit = true)]
    [InlineData(Topology.FiveProcesses)]
    public async Task After_kills_in_the_middle_of_an_insert_and_of_flushes_every_acked_row_is_found_once(Topology topology)
    {
        // Processes take long to start, so except in long runs one kill comes in the middle of both.
        var flushes = Tools.IsLong ? 3 : 0;
        using var folder = new DataFolder();
        var ledger = new Ledger("kills");
        long next;
        await using (var first = await Deployment.StartAsync(topology, folder.Data))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            await ledger.DeleteAsync(client, [.. Enumerable.Range(100, 300).Select(i => (long)i)]);
            next = await InsertUntilKilledAsync(ledger, client, first, flushes: flushes == 0);
        }

        for (var flushed = 0; flushed < flushes; flushed++)
        {
            await using var deployment = await Deployment.StartAsync(topology, folder.Data);
            using var client = deployment.Connect();
            await Recovery.WaitUntilLoadedAsync(client, "kills", deployment);
            await ledger.AssertByQueryAsync(client);
            await ledger.AssertBySearchAsync(client, SearchStep);
            for (var batch = 0; batch < 10; batch++, next += Ledger.BatchRows)
            {
                Assert.True(await ledger.InsertAsync(client, next), "the log takes writes again");
            }

            await ledger.DeleteAsync(client, [.. Enumerable.Range(0, 200).Select(i => next - Ledger.BatchRows + i)]);
            var flush = client.GetCollection("kills").FlushAsync();
            await Task.WhenAny(flush, Task.Delay(TimeSpan.FromMilliseconds(20 * flushed)));
            await deployment.KillAsync();
            await EndedAsync(flush);
        }

        await using var last = await Deployment.HostAsync(topology, folder.Data);
        using var reader = last.Connect();
        await Recovery.WaitUntilLoadedAsync(reader, "kills", last);
        await ledger.AssertByQueryAsync(reader);
        Assert.True(await ledger.InsertAsync(reader, next), "the log takes writes again");
        await reader.GetCollection("kills").FlushAsync();
        await ledger.AssertByQueryAsync(reader);

        // Whatever was flushed once, twice or by half, the files are what the log says.
        var (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.True(code == 0 && text.Contains("; 0 differ", StringComparison.Ordinal), $"{code}: {text}");
        await ledger.AssertBySearchAsync(reader, SearchStep);
    }

    /// <summary>The first key that was not sent.</summary>
    private static async Task<long> InsertUntilKilledAsync(Ledger ledger, MilvusClient client, Deployment deployment, bool flushes)
    {
        var next = (long)Ledger.BatchRows;
        var enough = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var writers = Enumerable.Range(0, Writers).Select(async _ =>
        {
            while (await ledger.InsertAsync(client, Interlocked.Add(ref next, Ledger.BatchRows) - Ledger.BatchRows))
            {
                if (ledger.Acked >= RowsBeforeKill)
                {
                    enough.TrySetResult();
                }
            }
        }).ToArray();
        await Task.WhenAny(enough.Task, Task.WhenAll(writers));
        Assert.True(enough.Task.IsCompleted, $"inserts failed before the kill:\n{deployment.Log()}");
        var flush = flushes ? client.GetCollection("kills").FlushAsync() : Task.CompletedTask;
        await Task.WhenAny(flush, Task.Delay(TimeSpan.FromMilliseconds(20)));
        await deployment.KillAsync();
        await Task.WhenAll(writers);
        await EndedAsync(flush);
        return next;
    }

    /// <summary>With or without an answer, but with no other error.</summary>
    private static Task EndedAsync(Task flush) => flush.ContinueWith(
        t => Assert.True(t.Exception is null || Ledger.IsNoAnswer(t.Exception.InnerException!), $"{t.Exception}"), TaskScheduler.Default);
}
