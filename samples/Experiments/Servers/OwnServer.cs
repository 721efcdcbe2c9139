using System.Globalization;
using MiniMilvus.Core.Events;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Host;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.S3;

namespace MiniMilvus.Experiments;

/// <summary>
/// A server that the run starts itself, in a child process, with three more for the log stores of a quorum. Unlike an external server, it
/// can be killed, and with instruments also traced and slowed down. Disposing of it ends the processes and deletes the data.
/// </summary>
internal sealed class OwnServer : Server
{
    private const int LogStores = 3;
    private const string BucketFolder = "bucket";
    private readonly ServerRequest _request;
    private readonly ServerLaunch _launch;
    private readonly List<ServerProcess> _stores = [], _abandoned = [];
    private ServerProcess? _process;
    private SimulatedBucket? _bucket;

    private OwnServer(ServerRequest request, string address, ServerLaunch launch)
        : base(address) => (_request, _launch) = (request, launch);

    public bool HasInstruments => _launch.HasInstruments;

    public override string Folder => _request.Settings["DataFolder"];

    public HostOptions Options => ServerSettings.Parse(_request.Settings).Options;

    public override bool IsRunning => _process is { HasExited: false };

    public override ProcessTree Usage => new(Process.Id);

    private bool HasRealBucket => _bucket is null && _request.Settings["StorageType"] == "Remote";

    private ServerProcess Process => _process ?? throw new InvalidOperationException("the server is not running");

    public static async Task<OwnServer> StartAsync(
        RunSettings run, string backend, ServerLaunch launch, IReadOnlyDictionary<string, string> settings, string parentFolder,
        CancellationToken ct)
    {
        var (name, port) = ($"data-{Guid.NewGuid():N}", ReservedPorts.Take(2));
        var (folder, address) = (Path.Combine(parentFolder, name), $"127.0.0.1:{port}");
        var all = new Dictionary<string, string>(ServerSettings.WithBudget(run, settings), StringComparer.OrdinalIgnoreCase)
        {
            ["DataFolder"] = folder,
            ["GrpcPort"] = $"{port}",
            ["HttpPort"] = $"{port + 1}",
            ["StorageType"] = Backends.IsBucket(backend) ? "Remote" : "Local",
            ["Woodpecker:Storage:Type"] = backend == Backends.Quorum ? "Quorum" : "Default",
        };
        all.TryAdd("LogLevel", "Error");
        if (Backends.IsBucket(backend) && run.S3 is not null)
        {
            UseBucket(all, run.S3, name);
        }

        var server = new OwnServer(new(all, []), address, launch with { IsContained = backend == Backends.Container });
        (server.Run, server.Metrics) = (run, new($"http://127.0.0.1:{port + 1}/metrics"));
        try
        {
            if (Backends.IsBucket(backend) && run.S3 is null)
            {
                var objects = Directory.CreateDirectory(Path.Combine(folder, BucketFolder)).FullName;
                (server._bucket = await SimulatedBucket.StartAsync(objects, run.BucketLatencyMs, new(run.Seed), ct)).AddTo(all);
            }

            for (var i = 1; backend == Backends.Quorum && i <= LogStores; i++)
            {
                var store = new Dictionary<string, string>(all, StringComparer.OrdinalIgnoreCase)
                {
                    ["Roles"] = "LogStore",
                    ["DataFolder"] = Path.Combine(folder, $"store-{i}"),
                    ["GrpcPort"] = "0",
                    ["HttpPort"] = "0",
                    ["CoordinatorAddress"] = address,
                };
                server._stores.Add(new ServerProcess(server._request with { Settings = store }, launch));
            }

            await server.RestartAsync([], ct);
            await Task.WhenAll(server._stores.Select(store => store.ReadyAsync(ct)));
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    public override async Task OpenAsync(CancellationToken ct)
    {
        await RestartAsync([], ct);
        await ConnectAsync(ct);
    }

    public override void Signal(string name) => Process.Signal(name);

    /// <summary>Log stores keep running.</summary>
    public override async Task KillAsync()
    {
        await Process.DisposeAsync();
        _process = null;
    }

    /// <summary>A clean shutdown.</summary>
    public async Task StopAsync(CancellationToken ct)
    {
        await Process.AskAsync<bool>(new ServerCommand.Stop(), ct);
        Abandon();
    }

    /// <summary>SIGSTOP. The next server cannot tell this from a machine that has vanished.</summary>
    public void Freeze()
    {
        Signal("STOP");
        Abandon();
    }

    /// <summary>Leaves only the bucket.</summary>
    public void EraseFolder()
    {
        foreach (var folder in Directory.CreateDirectory(Folder).GetDirectories().Where(f => f.Name != BucketFolder))
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>For how many milliseconds the last start waited for its predecessor's lease on the bucket.</summary>
    public Task<double> LeaseWaitAsync(CancellationToken ct) => Process.AskAsync<double>(new ServerCommand.ReadLeaseWait(), ct);

    /// <summary>The stages of the last start, in order.</summary>
    public Task<StartStage[]> StagesAsync(CancellationToken ct) => Process.AskAsync<StartStage[]>(new ServerCommand.ReadStages(), ct);

    /// <summary>Starts a new process on the same data and port, and returns when it is ready.</summary>
    /// <param name="trace">The stations to trace from the start.</param>
    public async Task RestartAsync(Station[] trace, CancellationToken ct)
    {
        _process = new ServerProcess(_request with { Trace = trace }, _launch);
        await _process.ReadyAsync(ct);
    }

    /// <summary>Returns the events recorded so far, and from now on records those of <paramref name="stations"/>.</summary>
    public Task<TraceEvent[]> TraceAsync(Station[] stations, CancellationToken ct) =>
        Process.AskAsync<TraceEvent[]>(new ServerCommand.Trace(stations), ct);

    /// <summary>The current value of one of the server's gauges, by its name in <c>/metrics</c>.</summary>
    public Task<long> GaugeAsync(string name, CancellationToken ct) => Process.AskAsync<long>(new ServerCommand.ReadGauge(name), ct);

    /// <summary>Controls the query node's <see cref="LaggingReader"/>. Make the first call before creating a collection.</summary>
    public Task LagQueryNodeAsync(double milliseconds, bool dropsSignalledTicks, CancellationToken ct) =>
        Process.AskAsync<bool>(new ServerCommand.Lag(milliseconds, dropsSignalledTicks), ct);

    /// <summary>The requests of this process to its object store, for keys that start with a prefix such as <c>logs/</c>.</summary>
    public Task<ObjectRequestTotals> ObjectRequestsAsync(string prefix, CancellationToken ct) =>
        Process.AskAsync<ObjectRequestTotals>(new ServerCommand.CountRequests(prefix), ct);

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        var hasStarted = _process?.WasReady ?? true;
        foreach (var process in _stores.Concat(_abandoned).Append(_process).OfType<ServerProcess>())
        {
            await process.DisposeAsync();
        }

        ReleasePort();
        await (_bucket?.DisposeAsync() ?? ValueTask.CompletedTask);
        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }

        if (hasStarted && HasRealBucket)
        {
            await DeleteObjectsAsync(Options);
        }
    }

    /// <summary>Adds the settings for a root path of its own in a real bucket.</summary>
    public static void UseBucket(Dictionary<string, string> settings, string endpoint, string name)
    {
        settings["Minio:Address"] = endpoint;
        settings["Minio:RootPath"] = $"{settings.GetValueOrDefault("Minio:RootPath", "experiments").TrimEnd('/')}/{name}";
    }

    /// <summary>Deletes what a server wrote to a real bucket: everything below its own root path.</summary>
    public static async Task DeleteObjectsAsync(HostOptions options)
    {
        using var bucket = await S3ObjectStore.OpenAsync(StoreClients.S3Of(options.Minio), TimeProvider.System, default);
        await Parallel.ForEachAsync(await bucket.ListAsync("", default).ToListAsync(), (found, ct) => bucket.DeleteAsync(found.Key, ct));
    }

    /// <summary>The process stays until disposal and may still hold its port, so the next one gets another.</summary>
    private void Abandon()
    {
        var port = ReservedPorts.Take(2);
        _abandoned.Add(Process);
        ReleasePort();
        (_process, _request.Settings["GrpcPort"], Address) = (null, $"{port}", $"127.0.0.1:{port}");
        (_request.Settings["HttpPort"], Metrics) = ($"{port + 1}", new($"http://127.0.0.1:{port + 1}/metrics"));
    }

    private void ReleasePort() => ReservedPorts.Release(int.Parse(_request.Settings["GrpcPort"], CultureInfo.InvariantCulture), 2);
}
