using System.Text.Json;
using System.Text.RegularExpressions;

namespace MiniMilvus.EndToEnd;

/// <summary>The doctor beside a running server, after its end and without what it needs.</summary>
public sealed class DoctorTests
{
    [Fact]
    public async Task Beside_a_server_and_after_it_the_doctor_says_who_owns_what_and_changes_nothing()
    {
        using var folder = new DataFolder();
        var ledger = new Ledger("patient");
        int code;
        string text;
        await using (var server = await ServerProcess.StartAsync(folder.Data))
        {
            using var client = server.Connect();
            await ledger.CreateAsync(client);
            Assert.True(await ledger.InsertAsync(client, 0));
            Assert.True(await ledger.InsertAsync(client, Ledger.BatchRows));
            (code, text) = await Verbs.RunAsync(
                "doctor", "--data", folder.Data, "--common.simdType", "scalar", "--http-port", server.HttpAddress.Split(':')[^1]);
            Assert.True(code == 0, text);
            Assert.Matches(@"ok +instruction set +graphs use Scalar of .*Scalar", text);
            Assert.Matches(@"ok +lock of \S+/meta +held by process \d+", text);
            // The machine's disk may be nearly full. FindingTests covers the thresholds.
            Assert.Matches(@"(ok|warning) +disk of \S+ +[\d.]+ \S+ of [\d.]+ \S+ free", text);
            Assert.Matches(Verbs.HealthyChannel, text);
            Assert.Matches(@"truncation of \S+ +held at \d+/\d+ of \d+/\d+ by the (checkpoint of 'patient'|reader of node \d+)", text);
            await server.KillAsync();
        }

        var before = Verbs.Hashes(folder.Data);
        (code, text) = await Verbs.RunAsync("doctor", "--data", folder.Data, "--json");
        Assert.True(code == 0, text);
        using var json = JsonDocument.Parse(text);
        var findings = json.RootElement.GetProperty("findings").EnumerateArray()
            .Select(f => $"{f.GetProperty("what")}: {f.GetProperty("found")}").ToList();
        Assert.Contains(findings, f => Regex.IsMatch(f, "^lock of [^:]+: free"));
        Assert.Contains(findings, f => Regex.IsMatch(f, "^channel [^:]+: .*last held term 1, no server is up"));
        Assert.Equal(before, Verbs.Hashes(folder.Data));

        // The log refuses appends on such a disk, whatever the disk: the doctor says so too.
        (code, text) = await Verbs.RunAsync("doctor", "--data", folder.Data, "--woodpecker.diskFreeBytesMin", $"{1L << 49}");
        Assert.Equal(1, code);
        Assert.Matches(@"problem +disk of \S+ .*appends are rejected \(expected at least .*\)  -> free disk space", text);
        Verbs.Flip(Directory.GetFiles(folder.Data, "EPOCH", SearchOption.AllDirectories)[0], 9);
        (code, text) = await Verbs.RunAsync("doctor", "--data", folder.Data);
        Assert.Equal(1, code);
        Assert.Matches(@"problem +log \S+ +log '\S+', file logs/\S+/EPOCH: expected 32 valid bytes", text);
    }

    [Theory]
    [InlineData("doctor", "--metaType", "etcd", "--etcd.endpoints", "ADDRESS")]
    [InlineData(
        "doctor", "--storageType", "remote", "--minio.address", "http://ADDRESS",
        "--minio.accessKeyId", "a", "--minio.secretAccessKey", "b")]
    public async Task What_does_not_answer_is_a_problem_that_names_it(params string[] arguments)
    {
        using var folder = new DataFolder();
        using var port = new ClosedPort();
        Directory.CreateDirectory(Path.Combine(folder.Data, "logs"));
        var addressed = arguments.Select(a => a.Replace("ADDRESS", port.Address, StringComparison.Ordinal));
        var (code, text) = await Verbs.RunAsync([.. addressed, "--data", folder.Data]);
        Assert.True(code == 1, text);
        Assert.Matches($@"problem +.*{Regex.Escape(port.Address)}.*\(expected ", text);
        Assert.DoesNotContain("Unhandled exception", text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(
        "expected run, config, collections, export, import, tail, inspect, verify, doctor, repair, backup, restore, fork, move, "
            + "remove-log-store, cluster or an option, found 'verfy'; did you mean 'verify'?",
        "verfy")]
    [InlineData("found 'lgo'; did you mean 'log'?", "inspect", "lgo")]
    [InlineData("found '--dta'; did you mean '--data'?", "doctor", "--dta", "D")]
    [InlineData(
        "found '--woodpeker.diskFreeBytesMin'; did you mean '--Woodpecker.DiskFreeBytesMin'?",
        "run", "--woodpeker.diskFreeBytesMin", "1")]
    public async Task A_misspelt_name_is_answered_with_the_nearest_one(string expected, params string[] arguments)
    {
        var (code, text) = await Verbs.RunAsync(arguments);
        Assert.True(code == 2 && text.Contains(expected, StringComparison.Ordinal), $"{code}: {text}");
        Assert.Single(text.Trim().Split('\n'));
    }

    [Fact]
    public async Task A_port_in_use_is_one_line()
    {
        using var taken = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        taken.Start();
        using var folder = new DataFolder();
        var port = ((System.Net.IPEndPoint)taken.LocalEndpoint).Port;
        var (code, text) = await RunServerAsync(folder.Data, port);
        Assert.True(code != 0, text);
        Assert.Contains($"{port}", text, StringComparison.Ordinal);
        Assert.Contains("expected free ports", text, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_data_folder_that_cannot_be_made_is_one_line()
    {
        using var folder = new DataFolder();
        Directory.CreateDirectory(folder.Data);
        var file = Path.Combine(folder.Data, "file");
        File.WriteAllText(file, "");
        var (code, text) = await RunServerAsync(Path.Combine(file, "data"), port: 0);
        Assert.True(code == 1 && text.Contains(file, StringComparison.Ordinal), $"{code}: {text}");
        Assert.Single(text.Trim().Split('\n'));
    }

    [Theory]
    [InlineData("doctor", "stray")]
    [InlineData("doctor", "--etcd.endpoints", "127.0.0.1:9:9", "--metaType", "etcd")]
    [InlineData("verify", "--storageType", "moon")]
    [InlineData("verify", "--nosuch.setting", "1")]
    [InlineData("inspect", "log", "--nosuch")]
    [InlineData("inspect", "log", "--segment", "first")]
    [InlineData("inspect")]
    public async Task Bad_arguments_end_with_2(params string[] arguments)
    {
        using var folder = new DataFolder();
        Directory.CreateDirectory(Path.Combine(folder.Data, "logs"));
        var (code, text) = await Verbs.RunAsync([.. arguments, "--data", folder.Data]);
        Assert.True(code == 2, $"{code}: {text}");
        Assert.Contains("expected", text.Replace("no such setting", "expected", StringComparison.Ordinal), StringComparison.Ordinal);
        Assert.DoesNotContain("Unhandled exception", text, StringComparison.Ordinal);
    }

    private static Task<(int Code, string Output)> RunServerAsync(string data, int port) =>
        Verbs.RunProcessAsync("run", "--data", data, "--grpc-port", $"{port}", "--http-port", "0", "--log-level", "Warning");
}
