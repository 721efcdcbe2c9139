using System.Diagnostics;
using System.Text;
using System.Text.RegularExpressions;
using MiniMilvus.Client;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// Each kind of file of a data folder, broken on purpose: verify names it and ends with 1; what is torn above confirmed is no damage.
/// </summary>
public sealed class DamageTests
{
    /// <summary>Without this, a segment of these sizes would be one object, and have no index.</summary>
    private static readonly string[] s_separateFiles = ["--dataNode.smallSegmentRows", "0"];

    private static readonly string[] s_truncatingSoon =
        ["--streamingnode.truncationInterval", "00:00:01", "--datanode.idleCheckpointInterval", "00:00:01"];

    [Fact]
    public async Task Every_kind_of_file_that_is_flipped_cut_or_deleted_is_named()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("hurt");
        await using (var server = await StartAsync(folder.Data, "--woodpecker.segmentBytesMax", "60000",
            "--streamingnode.truncationInterval", "01:00:00", "--streamingnode.segmentRowsMax", "2000"))
        {
            using var client = server.Connect();
            await ledger.CreateAsync(client);
            for (var batch = 0; batch < 4; batch++)
            {
                Assert.True(await ledger.InsertAsync(client, batch * Ledger.BatchRows));
            }

            await ledger.DeleteAsync(client, [5, 6, 7]);
            await client.GetCollection("hurt").FlushAsync();
            await WaitUntilCommittedAsync(folder, "*.idx", "*.del", "manifest-*.json");
            Assert.True(await ledger.InsertAsync(client, 4 * Ledger.BatchRows));
            await server.KillAsync();
        }

        var (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.True(code == 0, text);
        var logFolder = Directory.GetDirectories(Path.Combine(folder.Data, "logs")).MaxBy(d => Directory.GetFiles(d, "*.wal").Length)!;
        var (segment, log) = (Path.Combine(logFolder, "00000000.wal"), Path.GetFileName(logFolder));
        var length = (int)new FileInfo(segment).Length;
        var (shown, blocks) = (await Verbs.RunAsync("inspect", "log", log, "--data", folder.Data, "--segment", "0")).Output switch
        {
            var s => (s, Regex.Matches(s, @"block (\d+) at (\d+): data"))
        };
        Assert.True(blocks.Count > 1, shown);
        var offset = int.Parse(blocks[1].Groups[2].Value);

        string Block(int number, int block, int at) => $"log '{log}', segment {number}, block {block}, offset {at}";
        string Segment(int number) => Path.Combine(logFolder, $"{number:D8}.wal");

        // Several files at a time: each is named, though the others are broken too.
        await BreakAsync("flip", [Segment(0), Segment(1), Segment(2)], () =>
        {
            Verbs.Flip(Segment(0), offset + 64 + 9); // a block's payload
            Verbs.Flip(Segment(0), length - 30);     // the footer
            Verbs.Flip(Segment(1), 64 + 20);         // a block's header
            Verbs.Flip(Segment(2), 10);              // the file's own header
        }, Block(0, 1, offset), Block(0, blocks.Count, length - 64), Block(1, 0, 64), Block(2, 0, 0));
        await BreakAsync("cut and loss", [Segment(0), Segment(1)], () =>
        {
            Cut(Segment(0), offset + 30);
            File.Delete(Segment(1));
        }, Block(0, 1, offset), $"log '{log}', segment 1, ");

        var epoch = Path.Combine(logFolder, "EPOCH");
        foreach (var kinds in new string[][] { ["EPOCH", "*.col", "*.del", "*.idx"], ["manifest-*.json"] })
        {
            string[] files = [.. kinds.Select(kind => kind == "EPOCH" ? epoch : Find(folder, kind))];
            string[] named = [.. files.Select(f => Path.GetRelativePath(Path.Combine(folder.Data, f == epoch ? "" : "objects"), f))];
            await BreakAsync("flip", files, () => Array.ForEach(files, f => Verbs.Flip(f, f == epoch ? 9 : 40)), named);
            await BreakAsync("cut", files, () => Array.ForEach(files, f => Cut(f, (int)new FileInfo(f).Length / 2)), named);
            await BreakAsync("loss", files, () => Array.ForEach(files, File.Delete), named);
        }

        var meta = Find(folder, "journal-*");
        await BreakAsync("flip", [meta], () => Verbs.Flip(meta, 70), "metadata in folder");
        var lost = folder.Data + "-meta";
        Directory.Move(Path.Combine(folder.Data, "meta"), lost);
        (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.Equal(1, code);
        Assert.Contains("DAMAGED expected a metadata store in folder", text, StringComparison.Ordinal);
        Directory.Move(lost, Path.Combine(folder.Data, "meta"));

        // The newest segment ends in what was half written when the power went.
        var open = Directory.GetFiles(logFolder, "*.wal").Max(StringComparer.Ordinal)!;
        var bytes = await File.ReadAllBytesAsync(open);
        var end = Array.FindLastIndex(bytes, b => b != 0) + 1;
        await File.WriteAllBytesAsync(open, [.. bytes[..end], .. "WPBK half of a block"u8]);
        (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.True(code == 0 && text.Contains(" 1 torn tails;", StringComparison.Ordinal), text);
        await File.WriteAllBytesAsync(open, bytes);

        static void Cut(string file, int at) => File.WriteAllBytes(file, File.ReadAllBytes(file)[..at]);

        async Task BreakAsync(string how, string[] files, Action damage, params string[] named)
        {
            var whole = Array.ConvertAll(files, File.ReadAllBytes);
            damage();
            var before = Verbs.Hashes(folder.Data);
            var (found, said) = await Verbs.RunAsync("verify", "--data", folder.Data);
            var damaged = said.Split('\n').Where(l => l.StartsWith("DAMAGED ", StringComparison.Ordinal)).ToList();
            var unnamed = named.Where(n => !damaged.Exists(l => l.Contains(n, StringComparison.Ordinal))).ToList();
            Assert.True(
                found == 1 && unnamed.Count == 0,
                $"{how} of {string.Join(", ", files)}, expected '{string.Join(", ", unnamed)}': exit code {found}\n{said}");
            Assert.Equal(before, Verbs.Hashes(folder.Data));
            for (var i = 0; i < files.Length; i++)
            {
                await File.WriteAllBytesAsync(files[i], whole[i]);
            }
        }
    }

    [Fact]
    public async Task A_server_that_is_killed_and_finds_an_index_file_damaged_answers_as_before_and_builds_another()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("mended");
        await using (var first = await StartAsync(folder.Data))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            Assert.True(await ledger.InsertAsync(client, Ledger.BatchRows));
            await client.GetCollection("mended").FlushAsync();
            await WaitUntilCommittedAsync(folder, "*.idx");
            await first.KillAsync();
        }

        var damaged = Find(folder, "*.idx");
        Verbs.Flip(damaged, (int)new FileInfo(damaged).Length / 2);
        await using var second = await Deployment.HostAsync(Topology.OneProcess, folder.Data, s_separateFiles);
        using var again = second.Connect();
        await Recovery.WaitUntilLoadedAsync(again, "mended", second);
        await ledger.AssertByQueryAsync(again);
        await ledger.AssertBySearchAsync(again, 97);
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (Directory.GetFiles(folder.Data, "*.idx", SearchOption.AllDirectories).All(f => f == damaged))
        {
            await Task.Delay(50, limit.Token);
        }

        await ledger.AssertBySearchAsync(again, 89);
        await second.StopAsync();
    }

    [Fact]
    public async Task A_server_that_is_killed_and_finds_a_column_damaged_writes_it_again_from_the_log_or_names_the_segment_for_good()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("scarred");
        await using (var first = await StartAsync(folder.Data, "--streamingnode.truncationInterval", "01:00:00"))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            await ledger.DeleteAsync(client, [5, 6, 7]);
            await client.GetCollection("scarred").FlushAsync();
            await WaitUntilCommittedAsync(folder, "manifest-*.json", "*.del");
            Assert.True(await ledger.InsertAsync(client, Ledger.BatchRows));
            await first.KillAsync();
        }

        var column = Find(folder, "*.col");
        Verbs.Flip(column, (int)new FileInfo(column).Length / 2);
        Verbs.Flip(Find(folder, "*.del"), 40); // which the segment needs when it is whole again
        await using (var second = await Deployment.StartAsync(
            Topology.OneProcess, folder.Data, ["--streamingnode.truncationInterval", "01:00:00", .. s_separateFiles]))
        {
            using var client = second.Connect();
            await Recovery.WaitUntilLoadedAsync(client, "scarred", second);
            await ledger.AssertByQueryAsync(client);
            await ledger.AssertBySearchAsync(client, 97);
            Assert.Contains(Path.GetRelativePath(Path.Combine(folder.Data, "objects"), column), second.Log(), StringComparison.Ordinal);
            using var repaired = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            while ((await Verbs.RunAsync("verify", "--data", folder.Data)).Code != 0)
            {
                await Task.Delay(500, repaired.Token);
            }

            await ledger.AssertByQueryAsync(client);
            await second.KillAsync();
        }

        await using (var third = await Deployment.StartAsync(
            Topology.OneProcess, folder.Data, s_truncatingSoon))
        {
            using var client = third.Connect();
            await Recovery.WaitUntilLoadedAsync(client, "scarred", third);
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
            var log = Path.GetFileName(Directory.GetDirectories(
                Path.Combine(folder.Data, "logs")).MaxBy(d => Directory.GetFiles(d, "*.wal").Sum(f => new FileInfo(f).Length))!);
            while (!Regex.IsMatch(
                (await Verbs.RunAsync("inspect", "log", log, "--data", folder.Data)).Output, @"truncated until \d+/[1-9]"))
            {
                await Task.Delay(1000, limit.Token);
            }

            await third.KillAsync();
        }

        column = Directory.GetFiles(Path.GetDirectoryName(column)!, "*.col").MaxBy(File.GetLastWriteTimeUtc)!; // one that was written again
        Verbs.Flip(column, (int)new FileInfo(column).Length / 2);
        await using var last = await ServerProcess.HostAsync(folder.Data);
        using var reader = last.Connect();
        var error = await FinalErrorAsync(reader, "scarred");
        Assert.Matches("segment [0-9]+ is damaged", error.Message);
        Assert.Contains(Path.GetFileName(column), error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_the_scrub_finds_lost_is_written_again_while_the_server_runs()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("scrubbed");
        await using var server = await ServerProcess.HostAsync(
            folder.Data, ["--scrub.interval", "00:00:01", "--streamingnode.truncationInterval", "01:00:00", .. s_separateFiles]);
        using var client = server.Connect();
        await ledger.CreateAsync(client);
        Assert.True(await ledger.InsertAsync(client, 0));
        Assert.True(await ledger.InsertAsync(client, Ledger.BatchRows));
        await ledger.DeleteAsync(client, [5, 6, 7]);
        await client.GetCollection("scrubbed").FlushAsync();
        string[] kinds = ["*.col", "*.idx", "*.del"];
        await WaitUntilCommittedAsync(folder, "manifest-*.json", "*.idx", "*.del");
        var files = kinds.Select(kind => Files(folder, kind)).ToArray();
        foreach (var kind in files)
        {
            File.Delete(kind[0]); // what is mapped goes on answering
        }

        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (!kinds.Zip(files).All(k => Files(folder, k.First).Except(k.Second).Any())
            || (await Verbs.RunAsync("verify", "--data", folder.Data)).Code != 0)
        {
            await Task.Delay(200, limit.Token);
        }

        await ledger.AssertByQueryAsync(client);
        await ledger.AssertBySearchAsync(client, 97);
    }

    [Fact(Explicit = true)]
    public async Task What_is_lost_of_a_compacted_segment_is_written_again_from_the_log_and_is_as_good_as_before()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("compacted");
        await using (var first = await StartAsync(folder.Data,
            "--scrub.interval", "00:00:01", "--streamingnode.truncationInterval", "01:00:00", "--dataCoord.compaction.mix.triggerInterval",
            "00:00:01", "--dataCoord.compaction.min.segment", "2"))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            for (var batch = 0; batch < 2; batch++)
            {
                Assert.True(await ledger.InsertAsync(client, batch * Ledger.BatchRows));
                await client.GetCollection("compacted").FlushAsync();
            }

            await ledger.DeleteAsync(client, [5, 6, 7]);
            var output = Path.GetDirectoryName(await NewestManifestAsync(folder, 3))!;
            File.Delete(Directory.GetFiles(output, "*.col")[0]); // what is mapped goes on answering
            Assert.StartsWith(output, await NewestManifestAsync(folder, 4), StringComparison.Ordinal);
            Assert.Equal(0, (await Verbs.RunAsync("verify", "--data", folder.Data)).Code);
            await first.KillAsync();
        }

        await using var second = await StartAsync(folder.Data);
        using var again = second.Connect();
        await ledger.AssertByQueryAsync(again);
        await ledger.AssertBySearchAsync(again, 97);
    }

    [Fact(Explicit = true)]
    public async Task A_segment_that_verifies_and_is_not_what_the_log_says_is_named_as_long_as_the_log_reaches()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("forged");
        await using (var first = await StartAsync(folder.Data, "--streamingnode.truncationInterval", "01:00:00"))
        {
            using var client = first.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            Assert.True(await ledger.InsertAsync(client, Ledger.BatchRows));
            await ledger.DeleteAsync(client, [5, 6, 7]);
            await client.GetCollection("forged").FlushAsync();
            await WaitUntilCommittedAsync(folder, "manifest-*.json", "*.del");
            var (beside, said) = await Verbs.RunAsync("verify", "--data", folder.Data);
            Assert.True(beside == 0, said);
            Assert.Contains(
                "1 segments compared with the log, 0 older than the retained log, "
                    + "0 compacted from segments that are no longer known, 0 skipped because of damage; 1 delete files compared; 0 differ",
                said, StringComparison.Ordinal);
            await first.KillAsync();
        }

        var segment = await ForgeAsync(folder, 17);
        var (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.True(
            code == 1 && text.Contains("; 0 damaged", StringComparison.Ordinal)
                && text.Contains("; 1 differ", StringComparison.Ordinal), $"{code}: {text}");
        Assert.Matches(
            $@"DIFFERS segment {segment}: row 17, key 17, column 'vector': "
                + @"expected \S+ in component 3 as in entry \d+/\d+, found 4711 in component 3",
            text);
        (code, text) = await Verbs.RunAsync("verify", "--against-log", "false", "--data", folder.Data);
        Assert.True(code == 0 && !text.Contains("compared", StringComparison.Ordinal), $"{code}: {text}");

        await using (var second = await StartAsync(folder.Data, s_truncatingSoon))
        {
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
            while (!(await Verbs.RunAsync("verify", "--data", folder.Data)).Output
                .Contains("0 segments compared with the log, 1 older than the retained log", StringComparison.Ordinal))
            {
                await Task.Delay(1000, limit.Token);
            }

            await second.KillAsync();
        }

        (code, text) = await Verbs.RunAsync("verify", "--data", folder.Data);
        Assert.True(code == 0 && text.Contains("; 0 differ", StringComparison.Ordinal), $"{code}: {text}");
    }

    /// <summary>
    /// Writes the one segment's files again, whole and with their checksums, and in one row of them another vector. The segment.
    /// </summary>
    private static async Task<SegmentId> ForgeAsync(DataFolder folder, int row)
    {
        var store = await LocalObjectStore.OpenAsync(new RealDisk(folder.Data), "objects", default);
        var path = Directory.GetFiles(folder.Data, "manifest-*.json", SearchOption.AllDirectories).Single();
        var reader = await SegmentReader.OpenAsync(store, Path.GetRelativePath(Path.Combine(folder.Data, "objects"), path), default);
        var (rows, ticks, manifest) =
            (await reader.ReadRowsAsync(default), (await reader.ReadTicksAsync(default)).ToArray(), reader.Manifest);
        var vectors = rows.Columns.OfType<FloatVectorColumn>().Single();
        var values = vectors.Values.ToArray();
        values[(row * vectors.Dim) + 3] = 4711;
        var origin = new SegmentOrigin(
            manifest.Segment, manifest.Collection, manifest.Partition, manifest.Channel, manifest.SchemaVersion, manifest.Term,
            manifest.Attempt, manifest.Start, manifest.End);
        await SegmentWriter.WriteAsync(
            store, origin, new RowBatch(manifest.PrimaryKey,
                [.. rows.Columns.Select(c => c == vectors ? new FloatVectorColumn(c.Field, vectors.Dim, values) : c)]), ticks, default);
        return manifest.Segment;
    }

    /// <summary>The first answer that is not "not yet".</summary>
    private static async Task<MilvusException> FinalErrorAsync(MilvusClient client, string collection)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (true)
        {
            try
            {
                Assert.Fail(
                    $"expected an error, found {await client.GetCollection(collection).CountAsync("", ConsistencyLevel.Strong)} rows");
            }
            catch (MilvusException e) when (e.IsRetriable)
            {
                await Task.Delay(50, limit.Token);
            }
            catch (MilvusException e)
            {
                return e;
            }
        }
    }

    private static string Find(DataFolder folder, string pattern) => Files(folder, pattern)[0];

    private static string[] Files(DataFolder folder, string pattern) =>
        [.. Directory.GetFiles(folder.Data, pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    /// <summary>Waits until there are so many manifests, and the metadata names the last.</summary>
    private static async Task<string> NewestManifestAsync(DataFolder folder, int count)
    {
        for (var began = Stopwatch.GetTimestamp(); ; await Task.Delay(50))
        {
            var files = Files(folder, "manifest-*.json");
            if (files.Length == count && IsNamed(folder, files[^1]))
            {
                return files[^1];
            }

            Assert.True(Stopwatch.GetElapsedTime(began) < TimeSpan.FromSeconds(30),
                $"expected {count} manifests and the last one to be committed, found {string.Join(", ", files)}");
        }
    }

    private static bool IsNamed(DataFolder folder, string file) =>
        Directory.GetFiles(Path.Combine(folder.Data, "meta"), "journal-*").Any(journal =>
            Encoding.Latin1.GetString(File.ReadAllBytes(journal))
                .Contains(Path.GetRelativePath(Path.Combine(folder.Data, "objects"), file), StringComparison.Ordinal));

    /// <summary>Until the metadata names the first file of each kind.</summary>
    private static async Task WaitUntilCommittedAsync(DataFolder folder, params string[] patterns)
    {
        for (var began = Stopwatch.GetTimestamp(); !patterns.All(IsCommitted); await Task.Delay(50))
        {
            if (Stopwatch.GetElapsedTime(began) > TimeSpan.FromSeconds(30))
            {
                var found = Directory.GetFiles(folder.Data, "*.*", SearchOption.AllDirectories).Order(StringComparer.Ordinal);
                var missing = patterns.Where(p => !IsCommitted(p));
                Assert.Fail($"expected the first file of each kind to be committed, found {string.Join(", ", found)}; "
                    + $"not committed: {string.Join(", ", missing)}");
            }
        }

        bool IsCommitted(string pattern) => Files(folder, pattern) is [var first, ..] && IsNamed(folder, first);
    }

    private static Task<ServerProcess> StartAsync(string data, params string[] options) =>
        ServerProcess.StartAsync(data, [.. options, .. s_separateFiles]);
}
