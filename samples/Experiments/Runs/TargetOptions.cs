using System.CommandLine;
using static MiniMilvus.Experiments.RunOptions;

namespace MiniMilvus.Experiments;

/// <summary>The options that choose the servers.</summary>
internal sealed class TargetOptions
{
    private readonly Option<string>
        _backends = Text("--backends", "NAMES",
            "Where MiniMilvus stores its log: local, bucket, quorum, container (default for experiments: the first three)"),
        _server = Text("--server", "[LABEL=]A,B", "The builds to run on those backends: minimilvus (this one), or the path of a server"),
        _targets = Text("--targets", "[LABEL=]A,B", $"Other servers: {TargetSpec.Forms}"),
        _s3 = Text("--s3", "URL", "Use this S3 endpoint for the bucket instead of simulating one"),
        _latency = Text("--bucket-latency", "MS", "Median latency of the simulated bucket (default 30)"),
        _native = Text("--native", "FILE", "A native server with instruments, from: dotnet publish samples/Experiments -p:Native=true"),
        _address = Text("--address", "HOST:PORT", "Measure a running Milvus or MiniMilvus server; MILVUS_TOKEN holds user:password"),
        _metrics = Text("--metrics", "URL", "The /metrics page of the MiniMilvus at an address, for its unindexed rows"),
        _stop = Text("--stop-command", "COMMAND", "A shell command that kills the server at an address"),
        _start = Text("--start-command", "COMMAND", "A shell command that starts it again in the background");

    public Option[] All => [_backends, _server, _targets, _s3, _latency, _native, _address, _metrics, _stop, _start];

    /// <param name="defaults">The values of --backends and --targets if no option names a server.</param>
    public async Task<RunSettings> ReadAsync(ParseResult parsed, RunSettings run, (string? Backends, string? Targets) defaults)
    {
        var (address, s3) = (parsed.GetValue(_address), parsed.GetValue(_s3));
        var (backends, targets) = (parsed.GetValue(_backends), parsed.GetValue(_targets));
        (backends, targets) = (backends ?? targets ?? address) is null ? defaults : (backends, targets);
        backends ??= address is null && parsed.GetValue(_server) is not null ? "local" : null;
        var own = backends is null ? [] : Names(_backends, backends, ["local", "bucket", "quorum", "container"]);
        Require(address is null || (backends ?? s3) is null, "--address cannot be combined with --backends or --s3");
        Require(address is null || IsEndpoint(address.Contains("://", StringComparison.Ordinal) ? address : $"http://{address}"),
            "--address: expected HOST:PORT, optionally with http:// or https://");
        Require(s3 is null || IsEndpoint(s3), "--s3: expected http://HOST:PORT or https://HOST:PORT");
        Require(s3 is null || own.Intersect(["bucket", "container"]).Any(), "--s3: expected bucket among the --backends");
        Require(!own.Contains("container") || await CanContainAsync(), "container: needs unshare, and the right to create a PID namespace");
        var builds = await Task.WhenAll((parsed.GetValue(_server)?.Split(',') ?? []).Select(ServerBuild.FindAsync));
        Require(builds.DistinctBy(b => b.Label).Count() == builds.Length, "--server: two builds are of the same kind; use LABEL=FILE");
        Require(builds.Length == 0 || (own.Length > 0 && parsed.GetValue(_native) is null), "--server excludes --address and --native");
        var named = await Task.WhenAll((targets?.Split(',', StringSplitOptions.TrimEntries) ?? []).Select(TargetSpec.ParseAsync));
        Require(named.Select(t => t.Label).Except(Backends.All).Count() == named.Length,
            "--targets: two have the same label, or one has that of a backend; use LABEL=TARGET");
        List<TargetSpec> specs = address is null ? [.. named] : [TargetSpec.At(Backends.External, address), .. named];
        if (parsed.GetValue(_metrics) is { } metrics)
        {
            var running = specs.FindAll(spec => spec is { IsMilvus: true, Address: not null });
            Require(IsEndpoint(metrics), "--metrics: expected http[s]://HOST:PORT/metrics");
            Require(running.Count == 1, $"--metrics: expected one Milvus at an address, found {running.Count}");
            specs[specs.IndexOf(running[0])] = TargetSpec.At(running[0].Label, running[0].Address!, new(metrics));
        }

        var bucket = s3 is null ? Backends.SimulatedBucket : Backends.S3Bucket;
        run = run with
        {
            Backends =
                [.. own.Select(n => n == "bucket" ? bucket : n == "container" ? Backends.Container : n), .. specs.Select(s => s.Label)],
            Builds = builds,
            Targets = specs.ToDictionary(spec => spec.Label),
            Address = address,
            S3 = s3,
            Native = parsed.GetValue(_native),
            BucketLatencyMs = Number(parsed, _latency, 0, 1000) ?? run.BucketLatencyMs,
            StopCommand = parsed.GetValue(_stop),
            StartCommand = parsed.GetValue(_start),
        };
        Require(parsed.GetValue(_latency) is null || run.SimulatesBucket, "--bucket-latency applies only to the simulated bucket");
        Require(run.Native is null || own.Length > 0, "--native applies only to --backends");
        Require(run.Native is null || File.Exists(run.Native), $"--native: there is no file '{run.Native}'");
        Require((run.StopCommand is null) == (run.StartCommand is null), "--stop-command and --start-command need each other");
        Require(run.StopCommand is null || specs.Count(s => s.Address is not null) == 1, "--stop-command needs one server at an address");
        Require(run.Set.Count + run.Sweep.Count == 0 || run.Backends.Any(run.TakesSettings),
            "--set and --sweep apply only to a MiniMilvus that the run starts");
        Require(run.Index.Type == Client.IndexType.Hnsw || specs.TrueForAll(s => s.IsMilvus), "--index: other engines support only HNSW");
        return run;
    }

    public static async Task<bool> CanContainAsync()
    {
        try
        {
            return await Target.RunToolAsync([.. ServerProcess.Container, "true"]) is not null;
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>Credentials in a URL are rejected because run.json would record them.</summary>
    private static bool IsEndpoint(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var uri) && uri is { Scheme: "http" or "https", UserInfo: "" };
}
