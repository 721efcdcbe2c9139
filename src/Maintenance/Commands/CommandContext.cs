using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host;
using MiniMilvus.Transport;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>The settings, output and surroundings of an operator's command. The simulation replaces the surroundings.</summary>
internal sealed record CommandContext(HostOptions Options, TextWriter Output)
{
    public Platform Platform { get; init; } = Platform.Real;

    public ServerHooks Hooks { get; init; } = ServerHooks.None;

    public IRoleTls? Tls { get; init; }

    public TimeProvider Time => Platform.Time;

    public ProcessConnections Connect() => new(Connections.ToRoles(Options.RoleSecret, Tls, Time, Platform.OpenChannel), Time);

    public StoreClients CreateClients() => new(Options, Platform, Hooks);

    /// <param name="lost">Called if another process takes a store that this command owns.</param>
    public StoreOpener OpenerOf(DeploymentPlan plan, StoreClients clients, OwnedResources resources, Action? lost = null) =>
        new(Options, plan, clients, Platform, Hooks, resources, failed: _ => lost?.Invoke());

    /// <summary>Opens the stores read-only.</summary>
    /// <param name="connections">Must outlive the result.</param>
    /// <param name="isDiagnosis">Whether to continue without metadata if it cannot be read.</param>
    public Task<Deployment> OpenAsync(IProcessConnections connections, CancellationToken ct, bool isDiagnosis = false) =>
        Deployment.OpenAsync(this, connections, isDiagnosis ? Output : null, ct);
}
