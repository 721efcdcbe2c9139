using System.Diagnostics.Metrics;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Host;
using MiniMilvus.Proxy.Access;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>A process whose stores are open, and whose roles have not started yet.</summary>
/// <param name="Deployment">The id of the deployment that this process coordinates, or null.</param>
internal sealed record OpenProcess(ProcessContext Process, Stores Stores, AccessControl Access, string? Deployment)
{
    /// <summary>Joins the cluster or becomes its coordinator, and opens the stores.</summary>
    public static async Task<OpenProcess> OpenAsync(ProcessContext process, CancellationToken ct)
    {
        var options = process.Options;
        if (!options.Has(Roles.Coordinator))
        {
            process.Connections.Cluster = await ClusterJoin.RunAsync(process.ToCoordinator, process.Time, ct);
        }

        var stores = await Stores.OpenAsync(process, ct);
        var access = new AccessControl(stores.Catalog, RootLogin.PasswordOf(options.Security), process.Time)
        {
            Failures = options.Security.AuthorizationEnabled && options.Has(Roles.Proxy)
                ? new AccessFailures(process.Owned.Add(new Meter("MiniMilvus.Access")), process.Logger, process.Time)
                : null,
        };
        ObserveMemory(process);
        string? deployment = null;
        if (options.Has(Roles.Coordinator))
        {
            deployment = await ClusterVersion.RaiseAsync(stores.Meta, process.Logger, ct);
        }

        return process.Services.Publish(new OpenProcess(process, stores, access, deployment));
    }

    private static void ObserveMemory(ProcessContext process)
    {
        var memory = process.Memory;
        var meter = process.Owned.Add(new Meter("MiniMilvus.Memory"));
        meter.CreateObservableGauge(
            "minimilvus_memory_reserved_bytes", () => memory.ReservedBytes, "bytes", "Memory reserved for data, indexes, buffers and jobs");
        meter.CreateObservableGauge(
            "minimilvus_memory_client_bytes", () => memory.Messages.ReservedBytes, "bytes", "Memory reserved for calls and streams");
    }
}
