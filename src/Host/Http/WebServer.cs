using System.Net.Sockets;
using Grpc.AspNetCore.Server.Model;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection.Extensions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Http;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Links;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Engine.Security;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host.Security;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Transport;
using Log = MiniMilvus.Engine.Log;

namespace MiniMilvus.Host.Http;

/// <summary>HOST:PORT of the Milvus API, of health checks and pages, and of the services between roles.</summary>
internal sealed record WebAddresses(string Grpc, string Http, string Role);

/// <summary>The ASP.NET Core application of one start. Its constructor needs no store, so it runs while they open.</summary>
internal sealed class WebServer : IAsyncDisposable
{
    private readonly ProcessContext _process;
    private readonly WebSettings _settings;
    private readonly WebApplication _app;
    private readonly DiscoveryServices _discovery = new();
    private readonly HeldCalls _held = new(TimeProvider.System);
    private readonly RoleStreams _streams = new();

    /// <summary>Null until the roles have started.</summary>
    private volatile RoleHost? _roles;

    private RestApi? _rest;

    public WebServer(ProcessContext process, WebSettings settings, EarlyPort early)
    {
        (_process, _settings) = (process, settings);
        settings.Telemetry.StartCounting();

        // The other builders watch the whole working folder for an appsettings.json of their own.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore();
        builder.Services.AddRoutingCore().AddSingleton(process.Logs);
        early.AddServices(builder.Services);
        AddPorts(builder);
        AddGrpc(builder.Services);
        settings.Telemetry.AddTracing(builder);
        _app = builder.Build();
        MapEndpoints();
    }

    /// <summary>Known once the ports are open, because the system chooses those that are set to 0.</summary>
    public WebAddresses Addresses
    {
        get
        {
            var bound = _app.Urls.Take(_settings.Policy.HasRolePort ? 3 : 2).Select(url => new Uri(url).Authority).ToArray();
            return new(Grpc: bound[0], Http: bound[1], Role: _settings.Policy.HasRolePort ? bound[2] : bound[0]);
        }
    }

    private HostOptions Options => _process.Options;

    private Readiness Readiness => _roles?.Readiness ?? new(false, "starting");

    /// <returns>The address to register for other roles.</returns>
    public async Task<string> ListenAsync(OpenProcess open, CancellationToken ct)
    {
        await LoginChoice.RequireAsync(open.Stores.Meta, Options.Security, ct);
        UseMiddleware(open);
        try
        {
            await _app.StartAsync(ct);
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            throw new MiniMilvusException(
                ErrorKind.Conflict,
                ErrorReason.NotReady,
                $"cannot listen on {Options.Listen}: expected free ports, found: {e.Message} "
                + "(use --grpc-port, --http-port and --rolePort to choose other ports; 0 selects any free port)",
                e);
        }

        var address = Addresses.Role;
        if (_settings.Policy.HasRolePort)
        {
            Log.RolesListening(_process.Logger, address);
        }

        return AdvertisedAddress.Of(Options, address);
    }

    public void Serve(RoleHost roles)
    {
        _roles = roles;
        _held.Release();
    }

    public void ReportReadiness() => _discovery.SetServing(Readiness.IsReady);

    public async Task DrainAsync(TimeSpan limit)
    {
        _held.Fail();
        _discovery.Stop();
        _streams.End();
        if (_app.Lifetime.ApplicationStarted.IsCancellationRequested)
        {
            using var drain = new CancellationTokenSource(limit, TimeProvider.System);
            await _app.StopAsync(drain.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _app.DisposeAsync();
        _streams.Dispose();
    }

    private void AddPorts(WebApplicationBuilder builder)
    {
        _settings.Api.AddServices(builder.Services);
        if (Options.Has(Roles.Proxy))
        {
            builder.Services.Configure<SocketTransportOptions>(StreamLimits.Set);
        }

        var memoryBytes = MemoryShares.BytesMax(Options, ProcessMemory.AvailableBytes);
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(new TransportBlocks(memoryBytes / 32));
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.Listen(_settings.Address, Options.GrpcPort, _settings.Api.Use);
            kestrel.Listen(_settings.Address, Options.HttpPort, l => l.Protocols = HttpProtocols.Http1);
            _settings.Policy.Listen(kestrel);
            _settings.Api.ListenToHttp1(kestrel);
            StreamLimits.Set(kestrel.Limits, servesClients: Options.Has(Roles.Proxy), memoryBytes, _process.Memory.Messages);
        });
    }

    private void AddGrpc(IServiceCollection services)
    {
        var grpc = services.AddGrpc(g =>
            (g.MaxReceiveMessageSize, g.MaxSendMessageSize) = (TransportLimits.RequestBytesMax, TransportLimits.ResponseBytesMax));
        services.RemoveAll(typeof(IServiceMethodProvider<>)).AddTransient(typeof(IServiceMethodProvider<>), typeof(GrpcMethods<>));
        DiscoveryServices.LimitRequests(grpc);
        if (Options.Security.AuthorizationEnabled)
        {
            grpc.AddServiceOptions<MilvusGrpcService>(o => o.Interceptors.Add<AccessInterceptor>());
            grpc.AddServiceOptions<SubscriptionGrpcService>(o => o.Interceptors.Add<AccessInterceptor>());
        }

        _discovery.AddServices(services);
        _process.Services.AddTo(services);
    }

    /// <summary>Every handler takes a context. For any other signature, ASP.NET compiles code while the first request waits.</summary>
    private void MapEndpoints()
    {
        DiscoveryServices.Map(_app);
        RoleEndpoints.Map(_app, Options);
        if (Options.Has(Roles.Proxy))
        {
            RestEndpoint.Map(_app, FindRestApi);
        }

        var view = _process.View;
        _app.MapGet("/healthz", context => ReplyAsync(context, _process.Runner.Failed.IsCompleted ? new(false, "waiting") : Readiness));
        _app.MapGet("/livez", context => ReplyAsync(context, new(true)));
        _settings.Telemetry.Map(_app);
        _app.MapGet(CacheMetrics.JsonPath, context => context.Response.WriteAsync(view.CacheJson, context.RequestAborted));
        _app.MapGet(RecallReports.JsonPath, context => context.Response.WriteAsync(view.RecallJson, context.RequestAborted));
        _app.MapGet(ProcessFaults.JsonPath, context => context.Response.WriteAsync(view.FaultsJson(), context.RequestAborted));
        var pages = new WebUi(_settings.Own.Refuse, _settings.Own.IsLoopback);
        pages.Map(_app, _process.Events, view.ReadAsync);
        pages.MapCollections(_app, ReadCollectionsAsync, Options.Security.AuthorizationEnabled);
    }

    private void UseMiddleware(OpenProcess open)
    {
        _app.Use(StreamReuseRepair.InvokeAsync);
        _app.Use((context, next) =>
        {
            context.RequestServices = _app.Services; // No service is scoped, so a request needs no scope of its own.
            return next(context);
        });
        _app.Use(_settings.Policy.InvokeAsync);
        if (Options.Security.ServesOnlyOwner)
        {
            _app.Use(new OwnerCheck { IsOpen = NeedsNoOwner }.InvokeAsync);
        }

        _app.Use(new CallerCheck(open.Deployment).InvokeAsync);
        _app.Use(_settings.Api.InvokeAsync);
        _app.Use(_held.InvokeAsync);
        if (Options.Security.AuthorizationEnabled)
        {
            _app.Use(new Login(open.Access).InvokeAsync);
        }

        _app.Use(_streams.InvokeAsync);
        _app.Use(new MessageWaiting(_process.Memory.Messages, _process.Time).InvokeAsync);
        _app.Use(GrpcFailures.InvokeAsync);
    }

    /// <summary>Probes and metrics show no rows, and the calls of other roles have already been checked for the secret.</summary>
    private bool NeedsNoOwner(HttpContext context) =>
        context.Request.Path.Value is "/healthz" or "/livez" or "/metrics"
        || context.Request.Path.StartsWithSegments("/grpc.health.v1.Health", StringComparison.Ordinal)
        || (Options.RoleSecret.Length > 0 && context.GetEndpoint()?.Metadata.GetMetadata<RoleService>() is not null);

    /// <summary>Created on first use, which keeps its routes out of the start.</summary>
    private RestApi? FindRestApi() => _roles is not { } roles ? null : LazyInitializer.EnsureInitialized(ref _rest, () => new RestApi(
        roles.Service, Options.Security.AuthorizationEnabled ? _app.Services.GetRequiredService<AccessInterceptor>() : null,
        _process.Memory.Messages, TransportLimits.RequestBytesMax, _process.Time, _process.Logs.CreateLogger<RestApi>()));

    private Task<CollectionFigures[]> ReadCollectionsAsync(CancellationToken ct) =>
        _roles?.ReadCollectionsAsync(ct) ?? throw MiniMilvusException.Unavailable("this process is starting, or is a log store");

    /// <summary>A process that will start its roles again is still alive, so that its supervisor does not kill it.</summary>
    private async Task ReplyAsync(HttpContext context, Readiness state)
    {
        var failed = _process.Runner.Failed;
        if (failed.IsCompleted && !(_process.Restarts && Outage.Explains(_process.Plan, await failed)))
        {
            state = new(false, "failed");
        }

        await Results.Text(state.ToString(), statusCode: state.IsReady ? 200 : 503).ExecuteAsync(context);
    }
}
