using System.Text.RegularExpressions;

namespace MiniMilvus.EndToEnd;

/// <summary>The verbs that only look, on a real etcd and an S3 server: beside the process, after it, over damage, without etcd.</summary>
[Collection(nameof(SharedS3))]
public sealed class ZeroDiskVerbTests(SharedS3 s3) : IAsyncLifetime
{
    private readonly DataFolder _folder = new(isUnderTest: false);
    private ZeroDiskServices _services = null!;

    public async ValueTask InitializeAsync()
    {
        _services = new ZeroDiskServices(_folder.Data, await s3.BucketAsync("verbs"));
        _services.Start();
    }

    public async ValueTask DisposeAsync()
    {
        await _services.DisposeAsync();
        _folder.Dispose();
    }

    [Fact(Explicit = true)]
    public async Task Inspect_verify_and_doctor_look_at_a_bucket_and_an_etcd_and_write_nothing()
    {
        Tools.Require("etcd", "radosgw");
        var nothing = Path.Combine(_folder.Data, "nothing");
        var ledger = new Ledger("zero");
        int code;
        string text;
        string[] truncatingLate = [.. _services.Arguments, "--streamingnode.truncationInterval", "01:00:00"];
        await using (var server = await ServerProcess.HostAsync(nothing, truncatingLate))
        {
            using var client = server.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            await client.GetCollection("zero").FlushAsync();
            Assert.True(await ledger.InsertAsync(client, Ledger.BatchRows));
            (code, text) = await RunAsync("verify");
            Assert.True(code == 0, text);
            (code, text) = await RunAsync("doctor", "--http-port", server.HttpAddress.Split(':')[^1]);
            Assert.True(code == 0, text);
            Assert.Matches(@"ok +bucket +generic bucket 'verbs' at http://127\.0\.0\.1:\d+ answers in [\d.]+ ms", text);
            Assert.Matches(@"ok +conditional puts +honoured: 'If-None-Match: \*'", text);
            Assert.Matches(@"ok +etcd http://127\.0\.0\.1:\d+ +answers in [\d.]+ ms, version 3\.\d+", text);
            Assert.Matches(@"ok +clock of \S+ +0 s", text);
            Assert.Matches(@"ok +owner lease +held by \S+/\d+/\S+ \(machine/process/instance\), its lease is alive", text);
            Assert.Matches(Verbs.HealthyChannel, text);
            Assert.Equal(0, await server.StopAsync());
        }

        // Nothing is written: neither a revision of etcd nor an object.
        var before = await LookAsync();
        var totals = Regex.Match(
            before.Verify,
            @"verified \d+ logs, \d+ log segments, (\d+) blocks, (\d+) entries, \d+ torn tails; (\d+) objects, \d+ bytes; 0 damaged");
        Assert.True(totals.Success && totals.Groups.Values.Skip(1).All(g => int.Parse(g.Value) > 0), before.Verify);
        Assert.Contains("1 segments compared with the log, 0 older than the retained log", before.Verify, StringComparison.Ordinal);
        var name = Regex.Match(before.Logs, @"log (\S+): [1-9]").Groups[1].Value;
        (code, text) = await RunAsync("inspect", "log", name, "--entries", "--hex");
        Assert.True(code == 0, text);
        Assert.Matches(@"block 0: data, \d+ bytes, \d+ entries 0/0\.\.0/\d+, epoch 1, confirmed 0/0, checksums valid", text);
        Assert.Contains("00000000  5750424b", text, StringComparison.Ordinal);
        Assert.Matches(@"ok +owner lease +free", before.Doctor);
        (code, text) = await RunAsync("inspect", "log", "--collection", "zero", "--key", "1");
        Assert.True(code == 0, text);
        Assert.Matches(@"\d+/\d+ +inserted into partition .*\nnow: in sealed segment", text.ReplaceLineEndings("\n"));
        var backup = Path.Combine(_folder.Data, "backup");
        (code, text) = await RunAsync("backup", "zero", "--to", backup);
        Assert.True(code == 0, text);
        Assert.Matches($@"backed up collection 'zero' at tick \d+ \(.+\): {2 * Ledger.BatchRows} rows in 2 segments", text);
        (code, text) = await Verbs.RunAsync("restore", "--from", backup, "--check");
        Assert.True(code == 0 && text.Contains("backup verified", StringComparison.Ordinal), text);
        Assert.Equal(Counted(before), Counted(await LookAsync()));
        Assert.False(Directory.Exists(nothing), "no data folder");

        // What is not reached is refused by its name, not read from a folder.
        using var port = new ClosedPort();
        (code, text) = await Verbs.RunAsync([.. Without("--minio.address", $"http://{port.Address}"), "--data", _folder.Data, "verify"]);
        Assert.True(code == 3 && text.Contains(port.Address, StringComparison.Ordinal), $"{code}: {text}");
        (code, text) = await Verbs.RunAsync([.. Without("--metaType", "embedded"), "--data", nothing, "verify"]);
        Assert.True(code == 3, $"{code}: {text}");
        Assert.Contains(
            $"INCOMPLETE cannot detect missing data without metadata: expected a metadata store in folder {nothing}",
            text, StringComparison.Ordinal);
        (code, text) = await Verbs.RunAsync([.. Without("--minio.bucketName", "another"), "verify"]);
        Assert.True(code == 2 && text.Contains("'another'", StringComparison.Ordinal), $"{code}: {text}");

        await _services.StopEtcdAsync();
        (code, text) = await RunAsync("inspect", "log", name);
        Assert.True(code == 0, text);
        Assert.Contains("metadata: expected a response from etcd", text, StringComparison.Ordinal);
        Assert.Contains("the output below is based on the log and segment files alone", text, StringComparison.Ordinal);
        Assert.Matches(
            $@"log {Regex.Escape(name)}: \d+ segments, \d+ bytes, "
                + @"epoch unknown, truncated until unknown, confirmed at least until \d+/[1-9]",
            text);
        (code, text) = await RunAsync("verify");
        Assert.True(code == 3 && text.Contains("INCOMPLETE", StringComparison.Ordinal), $"{code}: {text}");
        (code, text) = await RunAsync("doctor");
        Assert.True(code == 1, text);
        Assert.Matches(@"problem +etcd 127\.0\.0\.1:\d+ ", text);
        Assert.Matches(@"ok +conditional puts +honoured", text);
    }

    private Task<(int Code, string Output)> RunAsync(params string[] verb) => Verbs.RunAsync([.. verb, .. _services.Arguments]);

    /// <summary>The settings, one of them changed.</summary>
    private string[] Without(string option, string value)
    {
        var arguments = _services.Arguments.ToArray();
        var at = Array.IndexOf(arguments, option);
        if (at >= 0)
        {
            arguments[at + 1] = value;
        }

        return arguments;
    }

    private async Task<(string Verify, string Logs, string Doctor)> LookAsync()
    {
        var answers = new List<string>();
        foreach (var verb in new string[][] { ["verify"], ["inspect", "log"], ["doctor"] })
        {
            var (code, text) = await RunAsync(verb);
            Assert.True(code == 0, text);
            answers.Add(text);
        }

        return (answers[0], answers[1], answers[2]);
    }

    /// <summary>What the verbs count of the bucket, and the revision of etcd as the doctor reads it.</summary>
    private static string Counted((string Verify, string Logs, string Doctor) seen) =>
        $"{Regex.Match(seen.Verify, "verified .*").Value}\n{seen.Logs}\n{Regex.Match(seen.Doctor, @"revision (\d+)").Value}";
}
