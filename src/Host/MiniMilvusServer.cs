using System.Net.Sockets;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Http;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Security;
using MiniMilvus.Host.Telemetry;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.LiveView;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Transport;
using Log = MiniMilvus.Engine.Log;

namespace MiniMilvus.Host;

/// <summary>A running MiniMilvus: some or all roles in this process, on one data folder. Dispose it to stop them in order.</summary>
public sealed class MiniMilvusServer : IAsyncDisposable
{
    private readonly WebApplication _app;
    private readonly RoleHost _roles;
    private readonly DiscoveryServices _discovery;
    private readonly ILogger _logger;
    private Task? _stopping;

    private MiniMilvusServer(WebApplication app, RoleHost roles, DiscoveryServices discovery, bool hasRolePort, ILogger logger)
    {
        (_app, _roles, _discovery, _logger) = (app, roles, discovery, logger);
        var addresses = app.Services.GetRequiredService<IServer>().Features.Get<IServerAddressesFeature>()!.Addresses
            .Take(hasRolePort ? 3 : 2)
            .Select(a => new Uri(a).Authority)
            .ToArray();
        (GrpcAddress, HttpAddress, RoleAddress) = (addresses[0], addresses[1], hasRolePort ? addresses[2] : addresses[0]);
    }

    /// <summary>HOST:PORT of the Milvus API, for gRPC and for REST.</summary>
    public string GrpcAddress { get; }

    /// <summary>HOST:PORT at which roles in other processes reach this one.</summary>
    public string RoleAddress { get; }

    /// <summary>HOST:PORT of health, metrics and the page at <c>/webui/</c>.</summary>
    public string HttpAddress { get; }

    /// <summary>Completes with the first failure of a role; whoever started the server stops it then.</summary>
    public Task<Exception> Failed => _roles.Failed;

    internal MemoryBudget Memory => _roles.Memory;

    internal MilvusGrpcService Service => _roles.Service;

    /// <summary>
    /// Starts the roles and returns when they serve. Errors: Conflict when another process owns the data folder or a
    /// port, Invalid for bad settings.
    /// </summary>
    public static Task<MiniMilvusServer> StartAsync(HostOptions options, CancellationToken ct) => StartAsync(options, ServerHooks.None, ct);

    internal static async Task<MiniMilvusServer> StartAsync(HostOptions options, ServerHooks hooks, CancellationToken ct)
    {
        var address = ListenAddress.Of(options);
        using var early = new EarlyPort(options);
        InstructionSets.Choose(options.SimdType);
        Storage.Disk.OwnProcess.ReservePoolThreadsForDisks();
        using var spare = new ThreadComputePool("warm-up", 1);
        var warming = WarmUp.RunAsync(options.Roles, spare, ct);
        // Empty: the other builders watch the whole working folder for an appsettings.json of theirs.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore();
        // Grpc takes callers' mistakes for ours: GrpcFailures tells them apart. The diagnostics would make a trace and a log scope of every
        // request, which nobody reads. A start that fails is told by whoever asked for it, without a stack trace.
        builder.Logging.ClearProviders().SetMinimumLevel(options.LogLevel).AddFilter("Microsoft", LogLevel.Warning)
            .AddFilter("Grpc", LogLevel.None)
            .AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", LogLevel.None)
            .AddFilter("Microsoft.Extensions.Hosting.Internal.Host", LogLevel.None);
        if (options.LogToConsole)
        {
            builder.Logging.AddSimpleConsole(c =>
            {
                c.SingleLine = true;
                c.UseUtcTimestamp = true;
                c.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
            });
            builder.Services.Configure<Microsoft.Extensions.Logging.Console.ConsoleLoggerOptions>(
                c => c.LogToStandardErrorThreshold = LogLevel.Trace);
        }

        var roleTls = RoleTls.Load(options, TimeProvider.System);
        var ports = new PortPolicy(options, roleTls);
        var tls = options.Security.TlsMode == 0
            ? null
            : new TlsPort(new ServerCertificate(options.Tls, options.Security.TlsMode == 2, TimeProvider.System), TimeProvider.System);
        var own = new OwnAddress(options);
        var api = new ApiPort(tls, new RestOrigins(options.RestOrigins, own), TimeProvider.System);
        api.AddServices(builder.Services);
        early.AddServices(builder.Services);
        if (options.Security.OwnerOnly)
        {
            await OwnerOnlyPorts.RequireSupportAsync("Turn off Common:Security:OwnerOnly.", ct);
            builder.WebHost.ConfigureKestrel(OwnerOnlyPorts.Use);
        }

        var memoryBytes = MemoryShares.BytesMax(options, ProcessMemory.AvailableBytes);
        var room = new MessageRoom(memoryBytes, TimeProvider.System)
        {
            RequestBytesMax = (int)Math.Min(TransportLimits.RequestBytesMax, ProcessMemory.AvailableBytes / 3),
        };
        if (options.Has(Roles.Proxy))
        {
            builder.Services.Configure<SocketTransportOptions>(StreamLimits.Set);
        }

        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(address, options.GrpcPort, api.Use);
            kestrel.Listen(address, options.HttpPort, l => l.Protocols = HttpProtocols.Http1);
            ports.Listen(kestrel);
            api.ListenToHttp1(kestrel);
            StreamLimits.Set(kestrel.Limits, servesClients: options.Has(Roles.Proxy), memoryBytes, room);
        });
        options = MemoryShares.Fit(options, memoryBytes);
        var process = new ProcessMemory(ProcessMemory.Measure, TimeProvider.System);
        var processBytes = MemoryShares.ProcessBytesMax(options, ProcessMemory.AvailableBytes);
        MemoryBudget? budget = null;
        budget = new MemoryBudget(processBytes, () => process.UsedBytes(budget!.ReservedBytes)) { Messages = room };
        var roles = new RoleHost(options, Platform.Real, own.IsLoopback, budget, builder.AddTelemetry(hooks.ExportsTelemetry), roleTls)
        {
            Hooks = hooks with
            {
                WarmUpStandby = hooks.WarmUpStandby ?? (StandbyWarmUp.IsEnabled ? StandbyWarmUp.RunAsync : null),
                StandingBy = early.Dispose + hooks.StandingBy,
            },
        };
        var grpc = builder.Services.AddGrpc(g =>
            (g.MaxReceiveMessageSize, g.MaxSendMessageSize) = (TransportLimits.RequestBytesMax, TransportLimits.ResponseBytesMax));
        builder.Services.RemoveAll(typeof(IServiceMethodProvider<>)).AddTransient(typeof(IServiceMethodProvider<>), typeof(GrpcMethods<>));
        DiscoveryServices.LimitRequests(grpc);
        if (options.Security.AuthorizationEnabled)
        {
            grpc.AddServiceOptions<MilvusGrpcService>(o => o.Interceptors.Add<AccessInterceptor>());
            grpc.AddServiceOptions<SubscriptionGrpcService>(o => o.Interceptors.Add<AccessInterceptor>());
        }

        var discovery = new DiscoveryServices();
        discovery.AddServices(builder.Services);
        roles.AddServices(builder.Services.AddSingleton<RoleStreams>());
        var app = builder.Build();
        var held = new HeldCalls(TimeProvider.System);
        try
        {
            app.Use(StreamReuseRepair.InvokeAsync);
            app.Use((context, next) =>
            {
                context.RequestServices = app.Services; // No service is scoped, so a request needs no scope of its own.
                return next(context);
            });
            app.Use(ports.InvokeAsync);
            app.Use((context, next) => roles.Version?.InvokeAsync(context, next) ?? next(context));
            app.Use(api.InvokeAsync);
            app.Use(held.InvokeAsync);
            if (options.Security.AuthorizationEnabled)
            {
                app.Use(new Login(roles).InvokeAsync);
            }

            app.Use(app.Services.GetRequiredService<RoleStreams>().InvokeAsync);
            app.Use(new MessageWaiting(room).InvokeAsync);
            app.Use(GrpcFailures.InvokeAsync);
            DiscoveryServices.Map(app);
            RoleEndpoints.Map(app, options);
            if (options.Has(Roles.Proxy))
            {
                RestEndpoint.Map(app, roles);
            }

            MapHttp(app, roles, failure => hooks.Candidate is not null && Outage.Explains(options, failure));
            app.MapTelemetry();
            app.MapGet(CacheMetrics.JsonPath, context => context.Response.WriteAsync(roles.Cluster.CacheJson, context.RequestAborted));
            app.MapGet(RecallReports.JsonPath, context => context.Response.WriteAsync(roles.Cluster.RecallJson, context.RequestAborted));
            app.MapGet(ProcessFaults.JsonPath, context => context.Response.WriteAsync(roles.Cluster.FaultsJson(), context.RequestAborted));
            var pages = new WebUi(own.Refuse, own.IsLoopback);
            pages.Map(app, roles.Events, roles.Cluster.ReadAsync);
            pages.MapCollections(app, roles.ReadCollectionsAsync, options.Security.AuthorizationEnabled);
            await roles.OpenAsync(app.Services.GetRequiredService<ILoggerFactory>(), ct);
            var logger = app.Services.GetRequiredService<ILogger<MiniMilvusServer>>();
            tls?.LogTo(logger);
            roleTls?.Logger = logger;
            await hooks.BeforeListening();
            await StartListeningAsync(app, options, ct);
            var server = new MiniMilvusServer(app, roles, discovery, ports.HasRolePort, logger);
            if (ports.HasRolePort)
            {
                Log.RolesListening(logger, server.RoleAddress);
            }

            await roles.StartRolesAsync(AdvertisedAddress.Of(options, server.RoleAddress), ct);
            held.Release();
            await roles.WaitForRecoveryAsync(ct);
            await warming;
            roles.ReadinessMayHaveChanged = () => discovery.SetServing(roles.Readiness.IsReady);
            roles.ReadinessMayHaveChanged();
            if (options.Has(Roles.QueryNode | Roles.DataNode))
            {
                Log.Instructions(logger, InstructionSets.Chosen);
            }

            Log.Listening(logger, server.GrpcAddress, server.HttpAddress, options.DataPlace, options.Roles);
            return server;
        }
        catch
        {
            held.Fail();
            await (app.Lifetime.ApplicationStarted.IsCancellationRequested ? DrainAsync(app, roles, discovery) : Task.CompletedTask);
            await roles.DisposeAsync();
            await app.DisposeAsync();
            throw;
        }
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => new(_stopping ??= StopAsync());

    private async Task StopAsync()
    {
        await _roles.HandOverAsync();
        await DrainAsync(_app, _roles, _discovery);
        await _roles.DisposeAsync();
        Log.Stopped(_logger);
        await _app.DisposeAsync();
    }

    /// <summary>Closes the ports, and lets running calls send their replies.</summary>
    private static async Task DrainAsync(WebApplication app, RoleHost roles, DiscoveryServices discovery)
    {
        using var drain = new CancellationTokenSource(roles.DrainTime, TimeProvider.System);
        discovery.Stop();
        await roles.StopServingAsync();
        app.Services.GetRequiredService<RoleStreams>().End();
        await app.StopAsync(drain.Token);
    }

    private static async Task StartListeningAsync(WebApplication app, HostOptions options, CancellationToken ct)
    {
        try
        {
            await app.StartAsync(ct);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new MiniMilvusException(
                ErrorKind.Conflict,
                ErrorReason.NotReady,
                $"cannot listen on {options.Listen}: expected free ports, found: {e.Message} "
                + "(use --grpc-port, --http-port and --rolePort to choose other ports; 0 selects any free port)",
                e);
        }
    }

    /// <param name="restartsAfter">Whether the process restarts its own roles after a failure, and so must not be killed for it.</param>
    private static void MapHttp(WebApplication app, RoleHost roles, Func<Exception, bool> restartsAfter)
    {
        // With a context: for any other handler ASP.NET compiles code while the first request of any kind waits.
        app.MapGet("/healthz", context => ReplyAsync(context, roles.Failed.IsCompleted ? new(false, "waiting") : roles.Readiness));
        app.MapGet("/livez", context => ReplyAsync(context, new(true)));

        async Task ReplyAsync(HttpContext context, Readiness state)
        {
            state = roles.Failed.IsCompleted && !restartsAfter(await roles.Failed) ? new(false, "failed") : state;
            await Results.Text(state.ToString(), statusCode: state.IsReady ? 200 : 503).ExecuteAsync(context);
        }
    }
}
