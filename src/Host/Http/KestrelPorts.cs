using System.Diagnostics;
using Microsoft.Extensions.Logging.Console;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Storage.Disk;
using Log = MiniMilvus.Engine.Log;

namespace MiniMilvus.Host.Http;

// What a caller meets while the server is not ready:
//
//   stage            API port                                                  /healthz
//   resolve, open    standalone: the connection is queued (EarlyPort)          "waiting" or "standby", if the process may have to
//                    otherwise, and while standing by: closed                  wait (WaitingPort); otherwise closed
//   listen, start    a client's call waits (HeldCalls); a role's is retried    "starting"
//   recover          a call waits only for its own channel or shard            "starting"

/// <summary>The ports of a real process. They outlive its servers, so that health checks are answered during an outage.</summary>
internal sealed class KestrelPorts : IPorts, IAsyncDisposable
{
    private readonly WaitingPort _waiting;

    /// <summary>Everything that the current start has prepared and built.</summary>
    private readonly OwnedResources _owned = new();

    private EarlyPort? _early;
    private WebSettings? _settings;
    private Task<WebServer>? _building;

    public KestrelPorts(HostOptions options)
    {
        InstructionSets.Choose(options.SimdType);
        OwnProcess.ReservePoolThreadsForDisks();
        _waiting = new WaitingPort(options);
        Setup = new(options, Platform.Real, CreateLogs(options), MemoryPlan.OfProcess) { ProcessAge = MeasureProcessAge };
    }

    /// <summary>The real clock, disks and memory, and a log on standard error.</summary>
    public ServerSetup Setup { get; }

    private WebServer Web => _building is { IsCompletedSuccessfully: true } built
        ? built.Result
        : throw new InvalidOperationException("the web server has not been built");

    public async Task<PreparedPorts> PrepareAsync(ServerSetup setup, CancellationToken ct)
    {
        var options = setup.Options;
        var plan = DeploymentPlan.Of(options);
        _early = _owned.Add(new EarlyPort(options));
        _owned.Add(new WarmUp(options.Roles));
        _settings = _owned.Add(WebSettings.Read(setup));
        _waiting.State = "waiting";
        if (setup.Restarts && (Outage.IsPossible(plan) || options.Coordinator.EnableActiveStandby))
        {
            await _waiting.OpenAsync(ct);
        }

        if (plan.HasBucket)
        {
            _settings.Telemetry.StartCounting(); // The requests that open the stores count too.
        }

        return new PreparedPorts
        {
            ShowsNames = _settings.Own.IsLoopback,
            Tls = _settings.RoleTls,
            Traces = _settings.Telemetry.Traces,
            WarmUpStandby = StandbyWarmUp.IsEnabled ? RehearseAsync : null,
        };
    }

    public async Task BuildAsync(ProcessContext process)
    {
        using var thread = new ThreadComputePool("web server", 1);
        _building = thread.RunAsync(() => new WebServer(process, _settings!, _early!), CancellationToken.None);
        _owned.Add(await _building);
    }

    public void StandBy()
    {
        _early?.Dispose();
        _waiting.State = "standby";
    }

    public async Task<string> ListenAsync(OpenProcess open, CancellationToken ct)
    {
        await _waiting.DisposeAsync();
        return await Web.ListenAsync(open, ct);
    }

    public void Serve(RoleHost roles) => Web.Serve(roles);

    public void ReportReadiness() => Web.ReportReadiness();

    /// <summary>Logs where the server listens, once it is ready.</summary>
    public WebAddresses Announce()
    {
        var (options, addresses) = (Setup.Options, Web.Addresses);
        var logger = Setup.Logs.CreateLogger<MiniMilvusServer>();
        if (options.Has(Roles.QueryNode | Roles.DataNode))
        {
            Log.Instructions(logger, InstructionSets.Chosen);
        }

        Log.Listening(logger, addresses.Grpc, addresses.Http, options.DataPlace, options.Roles);
        return addresses;
    }

    public Task DrainAsync(TimeSpan limit) => Web.DrainAsync(limit);

    public Task ReleaseAsync()
    {
        (_early, _settings, _building) = (null, null, null); // They would keep the stopped roles in memory.
        return _owned.DisposeAsync().AsTask();
    }

    public async ValueTask DisposeAsync()
    {
        await _waiting.DisposeAsync();
        Setup.Logs.Dispose();
    }

    /// <summary>Waits for the web server, whose metrics would otherwise adopt the instruments of the rehearsal.</summary>
    private async Task RehearseAsync(HostOptions options, TimeProvider time, ILogger logger, CancellationToken ct)
    {
        if (await Task.WhenAny(_building!) is { IsCompletedSuccessfully: true })
        {
            await StandbyWarmUp.RunAsync(options, time, logger, ct);
        }
    }

    private static ILoggerFactory CreateLogs(HostOptions options) => LoggerFactory.Create(logging =>
    {
        // Grpc logs the mistakes of callers as ours; GrpcFailures tells them apart. The diagnostics would create a trace and a log scope
        // for every request. The error of a failed start is reported by its caller, without a stack trace.
        logging.SetMinimumLevel(options.LogLevel).AddFilter("Microsoft", LogLevel.Warning)
            .AddFilter("Grpc", LogLevel.None)
            .AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None)
            .AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);
        if (options.LogToConsole)
        {
            logging.AddSimpleConsole(console =>
            {
                console.SingleLine = true;
                console.UseUtcTimestamp = true;
                console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
            });
            logging.Services.Configure<ConsoleLoggerOptions>(console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        }
    });

    private static TimeSpan MeasureProcessAge()
    {
        var now = TimeProvider.System.GetUtcNow();
        using var process = Process.GetCurrentProcess();
        return now - process.StartTime.ToUniversalTime();
    }
}
