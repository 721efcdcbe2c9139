using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using MiniMilvus.Freshness;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments.Tests;

/// <summary>The real program in its own process. What it measures depends on the machine, so only the structure is asserted.</summary>
public sealed class FreshnessProgramTests : IDisposable
{
    private static readonly TimeSpan s_timeMax = TimeSpan.FromMinutes(8);
    private readonly string _output = new TemporaryFolder().Path;

    private string Folder => Assert.Single(Directory.GetDirectories(_output));

    public void Dispose() => Directory.Delete(_output, recursive: true);

    [Fact]
    public async Task Every_experiment_yields_its_figures_and_the_summary_keeps_its_format()
    {
        var (code, errors) = await RunAsync(
            "--quick", "--repeats", "1", "--backends", "bucket", "--probes", "3", "--rates", "1000", "--collections", "4");
        Assert.True(code == 0, errors);
        Assert.Equal(
            [
                "flush-interval.svg", "freshness.csv", "freshness.svg", "ingest.svg", "levels.svg", "report.html", "run.json",
                "samples.csv", "saturation.svg", "stale-reads.svg", "stations.svg", "tenants.svg", "timeticks.svg",
            ],
            Directory.GetFileSystemEntries(Folder).Select(Path.GetFileName).Order(StringComparer.Ordinal));
        Assert.All(Directory.GetFiles(Folder, "*.svg"), file => Assert.Contains("simulated", File.ReadAllText(file)));

        // One second is too short for two windows, so this shows that every experiment has a warm-up.
        Assert.All(Directory.GetFiles(Folder, "*.svg"), file => Assert.Contains("did not stabilize", File.ReadAllText(file)));

        var lines = await File.ReadAllLinesAsync(Path.Combine(_output, "freshness.csv"));
        Assert.Equal("rows_per_second,level,probes,visible_p50_ms,visible_p99_ms,visible_max_ms,found_at_first_look,ack_p50_ms", lines[0]);
        Assert.Matches(@"^0,Strong,3,NaN,NaN,\d+\.\d{3},1\.000,NaN$", lines[1]);
        Assert.Equal(17, lines.Length);

        var samples = (await File.ReadAllLinesAsync(Path.Combine(Folder, "samples.csv"))).Select(line => line.Split(',')).ToList();
        var idle = samples.Where(s => s[6] == "entry_bytes_per_hour").ToDictionary(s => s[4], s => double.Parse(s[7]));
        Assert.True(idle[Timeticks.OnDemand] == 0 && idle["ticks every 200 ms"] > 0);
        var bills = samples.Where(s => s[0] == "tenants" && s[6] == "cost_per_month" && double.Parse(s[7]) > 0);
        Assert.Equal(["1 log", "4 logs"], bills.Select(s => s[4]).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Builds_are_measured_side_by_side_and_named_in_the_report()
    {
        Assert.SkipUnless(await TargetOptions.CanContainAsync(), "requires the right to create a PID namespace");
        var (code, errors) = await RunAsync(
            "--quick", "--repeats", "1", "--only", "engines,stations", "--rows", "500", "--seconds", "1", "--backends", "container",
            "--bucket-latency", "1", "--server", $"minimilvus,other={ServerProgram.Own}");

        Assert.True(code == 0, errors);
        var (record, samples) = RunFiles.Read(Folder, "Freshness");
        Assert.Equal(["ordinary", "other"], samples.Of("outage_s").Select(s => s.Setup.Variant).Order(StringComparer.Ordinal));
        Assert.All([.. samples.Of("anonymous_mb"), .. samples.Of("mapped_mb")], s => Assert.InRange(s.Value, 10, 2000));
        Assert.Contains("stations: skipped, because it cannot run on a shipped server", record.Notes);
        Assert.Matches(@"server=ordinary\s+\d+\.\d+\.\d+", await File.ReadAllTextAsync(Path.Combine(Folder, "report.html")));
    }

    /// <summary>Under root, PostgreSQL runs as another user, who may be unable to read its installation.</summary>
    [Fact(Explicit = true)]
    public async Task Other_engines_keep_their_rows_through_a_runbook()
    {
        Tools.Require("redis-server", "pg_config");
        string[] targets = Environment.IsPrivilegedProcess ? ["redis-aof"] : ["redis-aof", "pgvector-standby", "pgvector-remote-apply"];

        var (code, errors) = await RunAsync("runbook", "expiry", "--window", "320", "--targets", string.Join(',', targets));

        Assert.True(code == 0, errors);
        Assert.Equal(targets.Length, RunFiles.Read(Folder, "Runbook").Samples.Of("kill_s").Count);
    }

    [Fact]
    public void Busy_tenant_is_flushed_by_age_and_a_rare_one_after_each_write()
    {
        Assert.Equal([6 / 11.0, 3 / 11.0, 2 / 11.0], Tenants.ZipfShares(3), (a, b) => Math.Abs(a - b) < 1e-9);
        Assert.Equal(3600.1, 1 / Tenants.FlushesPerSecond(10, idle: 600, ageMax: 3600), tolerance: 0.01);
        Assert.Equal(1_000_600, 1 / Tenants.FlushesPerSecond(1e-6, idle: 600, ageMax: 3600), tolerance: 1.0);
    }

    [Fact]
    public async Task Sweep_runs_on_local_and_quorum_and_secrets_stay_out_of_the_files()
    {
        var (code, errors) = await RunAsync(
            "--quick", "--repeats", "1", "--only", "stations", "--backends", "local,quorum", "--sweep", "coordinator.pchannels=1",
            "--set", "Minio:SecretAccessKey=hunter2");
        Assert.True(code == 0, errors);
        var samples = await File.ReadAllTextAsync(Path.Combine(Folder, "samples.csv"));
        Assert.All(["local", "quorum"], backend => Assert.Contains($"stations,{backend},Coordinator:PChannels=1,1,10 durable,", samples));
        Assert.All(Directory.GetFiles(Folder), file => Assert.DoesNotContain("hunter2", File.ReadAllText(file)));
    }

    [Fact]
    public async Task Interrupt_leaves_a_partial_report_and_no_processes_or_data()
    {
        Tools.RequireLinux();
        using var process = Start("--only", "stations", "--backends", "quorum", "--repeats", "100", "--quick");
        var errors = process.StandardError.ReadToEndAsync();
        while (await process.StandardOutput.ReadLineAsync().WaitAsync(s_timeMax) is { } line && !line.Contains("repeat 2"))
        {
            Assert.Contains("repeat 1", line);
        }

        var children = Array.Empty<string>();
        for (var waiting = Stopwatch.StartNew(); children.Length < 4; await Task.Delay(20))
        {
            Assert.True(waiting.Elapsed < s_timeMax && !process.HasExited, "expected a server and three log stores");
            children = ChildrenOf(process.Id);
        }

        // SIGTERM takes the same path as Ctrl-C, and unlike SIGINT it is not ignored in a background job.
        using var kill = Process.Start("sh", ["-c", $"kill -TERM {process.Id}"]);
        await process.WaitForExitAsync().WaitAsync(s_timeMax);
        Assert.True(process.ExitCode == 130, await errors);
        Assert.DoesNotContain(children, child => Directory.Exists($"/proc/{child}"));
        Assert.Empty(Directory.GetDirectories(Folder));
        var record = JsonElement.Parse(await File.ReadAllTextAsync(Path.Combine(Folder, "run.json")));
        Assert.Equal("interrupted", record.GetProperty("status").GetString(), ignoreCase: true);
        Assert.Contains("<svg", await File.ReadAllTextAsync(Path.Combine(Folder, "report.html")));
    }

    [Theory]
    [InlineData("--set Proxy:ReadTimeuot=1", "no such setting")]
    [InlineData("--sweep Coordinator:PChannels=1,many", "expected a whole number, found 'many'")]
    [InlineData("--set DataFolder=elsewhere", "the run chooses DataFolder itself")]
    [InlineData("--backends tape", "expected some of local, bucket, quorum, container, found 'tape'")]
    [InlineData("--backends local --only flush-interval", "can run on local")]
    [InlineData("--rates 0", "expected at least 20 rows/s")]
    [InlineData("--only stations --probes 3", "--probes does not apply to stations")]
    [InlineData("--sweep shards=1,17", "--shards: expected a whole number from 1 to 16, found '17'")]
    [InlineData("--shards 2 --sweep shards=1,2", "--shards cannot be both given and swept")]
    [InlineData("--sweep rows=5,1000", "--rows: expected one number from 100")]
    [InlineData("--only stations --sweep probes=3,4", "--probes does not apply to stations")]
    [InlineData("runbook --sweep rows=100,200", "a runbook cannot vary --rows")]
    [InlineData("--quick runbook", "--quick does not apply to runbook")]
    [InlineData("--sweep Coordinator:PChannels=many runbook", "found 'many'")]
    [InlineData("--index FLAT,M=4", "FLAT has no parameter 'M'")]
    [InlineData("--stop-command true", "need each other")]
    [InlineData("--server absent", "expected a build of minimilvus in 'absent'")]
    [InlineData("--server minimilvus --only stations", "--server does not apply to stations")]
    [InlineData("--fast", "--fast")]
    public async Task Bad_option_is_one_line_and_writes_nothing(string arguments, string expected)
    {
        await AssertRejectedAsync(expected, arguments.Split(' '));
        Assert.Empty(Directory.GetFileSystemEntries(_output));
    }

    [Fact]
    public async Task Unreachable_address_is_one_line()
    {
        // Bound but not listening: connections are refused, and nobody else can take the port.
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await AssertRejectedAsync($"expected a Milvus server at {socket.LocalEndPoint}", "--address", $"{socket.LocalEndPoint}");
    }

    private static string[] ChildrenOf(int id)
    {
        using var pgrep = Process.Start(new ProcessStartInfo("pgrep", ["-P", $"{id}"]) { RedirectStandardOutput = true })!;
        return pgrep.StandardOutput.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }

    private async Task AssertRejectedAsync(string expected, params string[] arguments)
    {
        var (code, errors) = await RunAsync(arguments);
        Assert.Contains(expected, Assert.Single(errors.Trim().Split('\n')));
        Assert.Equal(2, code);
    }

    private async Task<(int Code, string Errors)> RunAsync(params string[] arguments)
    {
        using var process = Start(arguments);
        var (_, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync().WaitAsync(s_timeMax);
        return (process.ExitCode, await errors);
    }

    private Process Start(params string[] arguments) => Process.Start(
        new ProcessStartInfo("dotnet", [typeof(Visibility).Assembly.Location, "--output", _output, "--warm-up", "1", .. arguments])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
}
