using System.Text.Json;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>Questions about the server itself.</summary>
internal sealed class SystemHandler(
    ICoordinator coordinator, Catalog catalog, ProxyOptions options, Func<ProcessStatus>? measure, Func<string?> findProblem)
{
    private const string Component = "proxy";

    public async ValueTask<ConnectResponse> ConnectAsync(string database, CancellationToken ct)
    {
        Catalog.RequireDatabase(await catalog.FreshAsync(ct), database);
        return new ConnectResponse
        {
            Status = StatusMapper.Success(),
            Identifier = await coordinator.AllocateIdsAsync(1, ct),
            ServerInfo = new ServerInfo
            {
                BuildTags = options.Version,
                BuildTime = "unknown",
                GitCommit = "unknown",
                GoVersion = $"dotnet {Environment.Version}",
                DeployMode = "STANDALONE",
            },
        };
    }

    public ValueTask<GetVersionResponse> VersionAsync(CancellationToken ct) =>
        ValueTask.FromResult(new GetVersionResponse { Status = StatusMapper.Success(), Version = options.Version });

    /// <summary>Healthy if no link is broken, the coordinator grants timestamps and the catalog is readable.</summary>
    public async ValueTask<CheckHealthResponse> HealthAsync(CancellationToken ct)
    {
        if (findProblem() is { } problem)
        {
            return new CheckHealthResponse { Status = StatusMapper.Success(), Reasons = { problem } };
        }

        var answer = new CheckHealthResponse { Status = StatusMapper.Success(), IsHealthy = true };
        try
        {
            await coordinator.AllocateTimestampsAsync(1, ct);
            await catalog.FreshAsync(ct);
        }
        catch (MiniMilvusException e) when (e.IsRetriable)
        {
            answer.IsHealthy = false;
            answer.Reasons.Add(e.Message);
        }

        return answer;
    }

    public async ValueTask<AllocTimestampResponse> TimestampAsync(CancellationToken ct)
    {
        var status = StatusMapper.Success();
        status.ExtraInfo[IdempotencyHeaders.Supported] = "1";
        return new AllocTimestampResponse { Status = status, Timestamp = (await coordinator.AllocateTimestampsAsync(1, ct)).First.Value };
    }

    public async ValueTask<ComponentStates> ComponentsAsync(CancellationToken ct)
    {
        var health = await HealthAsync(ct);
        return new ComponentStates
        {
            Status = StatusMapper.Success(),
            State = new ComponentInfo { Role = Component, StateCode = health.IsHealthy ? StateCode.Healthy : StateCode.Abnormal },
        };
    }

    /// <summary>metric_type system_info: the nodes with their roles and addresses.</summary>
    public async ValueTask<GetMetricsResponse> MetricsAsync(GetMetricsRequest request, CancellationToken ct)
    {
        if (MetricType(request.Request) is not "system_info" and var type)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported, $"metric_type '{type}' is not supported by this server; expected system_info");
        }

        var snapshot = await catalog.FreshAsync(ct);
        var topology = new SystemTopology(options.Version, measure?.Invoke()).ToJson([.. snapshot.Sessions.Values.OrderBy(s => s.NodeId)]);
        return new GetMetricsResponse { Status = StatusMapper.Success(), ComponentName = Component, Response = topology };
    }

    private static string MetricType(string request)
    {
        try
        {
            using var document = JsonDocument.Parse(request);
            return document.RootElement.ValueKind == JsonValueKind.Object
                && document.RootElement.TryGetProperty("metric_type", out var type)
                ? type.ToString()
                : "";
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException) // The latter for a lone surrogate.
        {
            throw MiniMilvusException.Invalid($"metrics request: expected a JSON object with metric_type, found '{request}': {e.Message}");
        }
    }
}
