using Grpc.AspNetCore.Server;
using Grpc.Core;
using Grpc.Health.V1;
using Grpc.HealthCheck;
using Grpc.Reflection;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Host.Http;

/// <summary>
/// gRPC's own services: health tells whether the roles serve, reflection what a client may call. The descriptors are read when somebody
/// asks for them: that takes an eighth of a start's time.
/// </summary>
internal sealed class DiscoveryServices
{
    /// <summary>As its descriptor has it.</summary>
    internal const string MilvusServiceName = "milvus.proto.milvus.MilvusService";

    private readonly StoppableHealth _health = new();

    public DiscoveryServices() => SetServing(false);

    /// <summary>Reflection also under its first name, which older clients ask for.</summary>
    public void AddServices(IServiceCollection services) => services.AddSingleton(_health)
        .AddSingleton(_ => new ReflectionV1ServiceImpl(MilvusService.Descriptor, SubscriptionService.Descriptor, Health.Descriptor))
        .AddSingleton(_ => new ReflectionServiceImpl(MilvusService.Descriptor, SubscriptionService.Descriptor, Health.Descriptor));

    /// <summary>No memory is reserved for the requests of a duplex stream. Those of reflection hold only a name.</summary>
    public static void LimitRequests(IGrpcServerBuilder grpc)
    {
        const int requestBytesMax = 4 << 10;
        grpc.AddServiceOptions<ReflectionV1ServiceImpl>(o => o.MaxReceiveMessageSize = requestBytesMax);
        grpc.AddServiceOptions<ReflectionServiceImpl>(o => o.MaxReceiveMessageSize = requestBytesMax);
    }

    public static void Map(IEndpointRouteBuilder endpoints)
    {
        endpoints.MapGrpcService<StoppableHealth>();
        endpoints.MapGrpcService<ReflectionV1ServiceImpl>();
        endpoints.MapGrpcService<ReflectionServiceImpl>();
    }

    public void SetServing(bool isServing)
    {
        var status = isServing ? HealthCheckResponse.Types.ServingStatus.Serving : HealthCheckResponse.Types.ServingStatus.NotServing;
        _health.SetStatus("", status);
        _health.SetStatus(MilvusServiceName, status);
    }

    /// <summary>Ends the watches, too: a stop would wait for them.</summary>
    public void Stop()
    {
        SetServing(false);
        _health.Stopping.Cancel();
    }

    private sealed class StoppableHealth : HealthServiceImpl
    {
        /// <summary>Has neither a timer nor a handle to dispose of.</summary>
        public CancellationTokenSource Stopping { get; } = new();

        public override async Task Watch(
            HealthCheckRequest request, IServerStreamWriter<HealthCheckResponse> responseStream, ServerCallContext context)
        {
            using var stop = Stopping.Token.Register(context.GetHttpContext().Abort);
            await base.Watch(request, responseStream, context);
        }
    }
}
