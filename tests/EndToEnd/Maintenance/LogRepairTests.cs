using System.Text.RegularExpressions;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

/// <summary>A log that no server can open any more: after <c>repair log</c> only what was in the damaged block is missing.</summary>
public sealed class LogRepairTests
{
    private const int Batches = 4;
    private static readonly string[] s_collections = ["a", "b", "c"];

    /// <summary>A damaged Flush takes the beginning of the next segment with it.</summary>
    public static TheoryData<bool, string> Damages =>
        Tools.IsLong ? new() { { true, "Insert" }, { false, "Insert" }, { false, "Flush" } } : new() { { false, "Flush" } };

    [Theory]
    [MemberData(nameof(Damages))]
    public async Task Collections_of_a_damaged_log_keep_every_row_outside_of_the_damaged_block_and_take_new_ones(
        bool isFinished, string type)
    {
        using var folder = new DataFolder();
        string[] settings = ["--woodpecker.segmentBytesMax", isFinished ? "60000" : "100000000",
            "--streamingnode.truncationInterval", "01:00:00", "--streamingnode.segmentRowsMax", "2000",
            "--coordinator.pChannels", "1"];
        await using (var server = await ServerProcess.StartAsync(folder.Data, settings))
        {
            using var client = server.Connect();
            foreach (var name in s_collections)
            {
                var ledger = new Ledger(name);
                await ledger.CreateAsync(client);
                for (var batch = 0; batch < Batches; batch++)
                {
                    Assert.True(await ledger.InsertAsync(client, batch * Ledger.BatchRows));
                }
            }

            await server.KillAsync();
        }

        var logFolder = Directory.GetDirectories(Path.Combine(folder.Data, "logs"))
            .MaxBy(d => Directory.GetFiles(d, "*.wal").Sum(f => new FileInfo(f).Length))!;
        var log = Path.GetFileName(logFolder);
        var (file, offset, rows) = await FindBlockAsync(folder, logFolder, type);
        Verbs.Flip(file, offset + 100);

        var before = Verbs.Hashes(folder.Data);
        var (code, text) = await Verbs.RunAsync("repair", "log", "--data", folder.Data);
        Assert.True(code == 1 && Regex.IsMatch(text, $"DAMAGED log '{log}', segment .* offset {offset}: "), $"{code}: {text}");
        Assert.Matches("LOST .*: rows or deletes of .*'b'", text); // 'a' may have all in files, and 'c' was not there yet
        Assert.Equal(before, Verbs.Hashes(folder.Data));

        (code, text) = await Verbs.RunAsync("repair", "log", log, "--accept-data-loss", "--data", folder.Data);
        Assert.True(code == 0 && text.Contains("1 logs repaired", StringComparison.Ordinal), $"{code}: {text}");
        (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.True(code == 0, $"{code}: {text}");
        (code, text) = await Verbs.RunAsync("repair", "log", "--data", folder.Data);
        Assert.True(code == 0 && text.Contains("nothing to repair", StringComparison.Ordinal), $"{code}: {text}");

        await using (var again = await ServerProcess.HostAsync(folder.Data, settings))
        {
            (code, text) = await Verbs.RunAsync("repair", "log", "--accept-data-loss", "--data", folder.Data);
            Assert.True(code == 1 && text.Contains("is in use by process", StringComparison.Ordinal), $"{code}: {text}");
            using var client = again.Connect();
            var counts = new List<long>();
            foreach (var name in s_collections)
            {
                counts.Add(await CountAsync(client, name));
                Assert.True(await new Ledger(name).InsertAsync(client, 100 * Ledger.BatchRows));
                Assert.Equal(counts[^1] + Ledger.BatchRows, await CountAsync(client, name));
                await client.GetCollection(name).FlushAsync().WaitAsync(TimeSpan.FromSeconds(60)); // a segment that never ends holds it up
            }

            Assert.Equal((s_collections.Length * Batches * Ledger.BatchRows) - rows, counts.Sum());
            Assert.Equal(rows == 0 ? 0 : 1, counts.Count(c => c != Batches * Ledger.BatchRows));
            await again.StopAsync();
        }

        (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.True(code == 0, $"{code}: {text}");
    }

    /// <summary>Of the blocks with such a message the one in the middle, as `inspect log` shows it.</summary>
    private static async Task<(string File, int Offset, int Rows)> FindBlockAsync(DataFolder folder, string logFolder, string type)
    {
        var shown = (await Verbs.RunAsync(
            "inspect", "log", Path.GetFileName(logFolder), "--entries", "--data", folder.Data)).Output;
        var blocks = Regex.Matches(shown, @"block \d+ at (\d+): data, .* entries (\d+)/\d+\.\..*(?:\n      .*)*");
        var fitting = blocks.Where(b => b.Value.Contains($": {type},", StringComparison.Ordinal)).ToList();
        Assert.True(fitting.Count > 2, shown);
        var hurt = fitting[fitting.Count / 2];
        return (Path.Combine(logFolder, $"{int.Parse(hurt.Groups[2].Value):D8}.wal"), int.Parse(hurt.Groups[1].Value),
            Regex.Matches(hurt.Value, @", (\d+) rows,").Sum(m => int.Parse(m.Groups[1].Value)));
    }

    private static async Task<long> CountAsync(MilvusClient client, string collection)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (true)
        {
            try
            {
                return await client.GetCollection(collection).CountAsync("", ConsistencyLevel.Strong);
            }
            catch (MilvusException e) when (e.IsRetriable)
            {
                await Task.Delay(50, limit.Token);
            }
        }
    }
}
