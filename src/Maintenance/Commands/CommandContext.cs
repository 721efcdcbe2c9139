using MiniMilvus.Engine.Wiring;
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

    /// <param name="connections">Must outlive the result.</param>
    /// <param name="isDiagnosis">Whether to continue without metadata if it cannot be read.</param>
    public Task<Deployment> OpenAsync(ProcessConnections connections, CancellationToken ct, bool isDiagnosis = false) =>
        Deployment.OpenAsync(
            DeploymentSettings.Of(Options), new(Platform.Folders.Exists, Platform.Folders.Open, Hooks.Bucket, Hooks.SharedMeta),
            connections, isDiagnosis ? Output : null, Time, ct);
}
