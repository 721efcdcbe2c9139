using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>A log with a block that does not verify, above what has been flushed.</summary>
public sealed class DamagedLogTests
{
    /// <summary>Two collections that are made one after the other have different ones.</summary>
    private static readonly string[] s_logs = ["--coordinator.pChannels", "3"];

    [Theory, InlineData("60000"), InlineData("600000000")]
    public async Task The_server_starts_at_once_names_the_damage_and_serves_what_lies_in_other_logs(string segmentBytes)
    {
        using var folder = new DataFolder();
        var (hurt, well) = (new Ledger("hurt"), new Ledger("well"));
        await using (var server = await ServerProcess.StartAsync(folder.Data, [.. s_logs, "--woodpecker.segmentBytesMax", segmentBytes]))
        {
            using var client = server.Connect();
            await well.CreateAsync(client);
            Assert.True(await well.InsertAsync(client, 0));
            var other = Largest();
            await hurt.CreateAsync(client);
            for (var batch = 0; batch < 4; batch++)
            {
                Assert.True(await hurt.InsertAsync(client, batch * Ledger.BatchRows));
            }

            Assert.NotEqual(other, Largest());
            await server.KillAsync();
        }

        var log = Largest();
        Verbs.Flip(Directory.GetFiles(log, "*.wal").Order().First(f => new FileInfo(f).Length > 60_000), 30_000);
        await using var again = await ServerProcess.HostAsync(folder.Data, s_logs);
        using var reader = again.Connect();
        await well.AssertByQueryAsync(reader);
        Assert.True(await well.InsertAsync(reader, Ledger.BatchRows));
        foreach (var refused in new Func<Task>[]
        {
            () => reader.GetCollection(hurt.Collection).CountAsync("", ConsistencyLevel.Strong),
            () => hurt.InsertAsync(reader, 9 * Ledger.BatchRows),
        })
        {
            var error = await Assert.ThrowsAsync<MilvusException>(refused);
            Assert.False(error.IsRetriable, error.Message);
            Assert.Contains($"the log is damaged: log '{Path.GetFileName(log)}'", error.Message, StringComparison.Ordinal);
        }

        foreach (var i in Enumerable.Range(0, s_logs.Length + 1))
        {
            var fresh = new Ledger($"new{i}"); // one of so many would lie in the damaged log
            await fresh.CreateAsync(reader);
            Assert.True(await fresh.InsertAsync(reader, 0));
            await fresh.AssertByQueryAsync(reader);
        }

        Assert.Equal(0, await again.StopAsync());
        Assert.DoesNotContain("recovery did not finish", again.Log(), StringComparison.Ordinal); // It must not wait for the damaged log.

        string Largest() => Directory.GetDirectories(Path.Combine(folder.Data, "logs"))
            .MaxBy(l => Directory.GetFiles(l, "*.wal").Sum(f => new FileInfo(f).Length))!;
    }
}
