using System.Diagnostics;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>Real log stores that are killed with -9 while a client writes (W1, W5, W6, W13).</summary>
public sealed class LogStoreTests(ThreeLogStores stores, ITestOutputHelper output) : IClassFixture<ThreeLogStores>
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Killing_one_of_three_stores_causes_no_error_and_killing_two_stops_writes_until_one_returns()
    {
        var deployment = await stores.AllRunningAsync();
        using var client = deployment.Connect();
        var ledger = new Ledger("killed");
        await ledger.CreateAsync(client);
        var next = 0L;
        for (var batch = 0; batch < 40; batch++, next += 50)
        {
            if (batch == 10)
            {
                await deployment.KillStoreAsync(0);
            }

            if (batch == 25)
            {
                await deployment.StartStoreAsync(0);
            }

            Assert.True(await ledger.InsertAsync(client, next, 50), $"batch {batch} failed:\n{deployment.Log()}");
        }

        await deployment.KillStoreAsync(1);
        await deployment.KillStoreAsync(2);
        var stopped = Stopwatch.StartNew();
        while (await ledger.InsertAsync(client, next += 50, 50))
        {
            Assert.True(stopped.Elapsed < Patience, "one store of three acks by itself");
        }

        output.WriteLine($"with one store of three: an error after {stopped.ElapsedMilliseconds} ms");
        await deployment.StartStoreAsync(1);
        var returned = Stopwatch.StartNew();
        while (!await ledger.InsertAsync(client, next += 50, 50))
        {
            Assert.True(returned.Elapsed < Patience, $"writes do not go on:\n{deployment.Log()}");
        }

        output.WriteLine($"a second one is back: writes go on after {returned.ElapsedMilliseconds} ms");
        await ledger.AssertByQueryAsync(client);
        await ledger.AssertBySearchAsync(client, step: 20);
    }

    [Fact]
    public async Task Takeover_with_a_dead_store_keeps_every_row()
    {
        var deployment = await stores.AllRunningAsync();
        var ledger = new Ledger("taken");
        using (var client = deployment.Connect())
        {
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0, 500));
        }

        await Task.WhenAll(deployment.Server.KillAsync(), deployment.KillStoreAsync(2));
        await deployment.StartServerAsync();
        using (var client = deployment.Connect())
        {
            Assert.True(await ledger.InsertAsync(client, 500, 500), deployment.Log());
            await ledger.AssertByQueryAsync(client);
        }
    }

    [Fact]
    public async Task Switching_the_log_to_log_stores_and_back_keeps_every_row()
    {
        var deployment = await stores.AllRunningAsync();
        var ledger = new Ledger("moved");
        using (var client = deployment.Connect())
        {
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0, 100));
        }

        foreach (var isReplicated in new[] { false, true })
        {
            Assert.Equal(0, await deployment.Server.StopAsync());
            await deployment.StartServerAsync(isReplicated);
            using var client = deployment.Connect();
            Assert.True(await ledger.InsertAsync(client, ledger.Acked, 100), deployment.Log());
            await ledger.AssertByQueryAsync(client);
        }
    }
}
