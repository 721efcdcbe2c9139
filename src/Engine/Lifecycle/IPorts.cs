using MiniMilvus.Engine.Composition;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>
/// How calls reach a <see cref="Server"/>: through Kestrel, a method call or a simulated network. The server calls these methods in the
/// order of their declaration, and begins again with the first after an outage. Ports with nothing to do in a step omit it.
/// </summary>
internal interface IPorts
{
    /// <summary>Checks the settings of the ports. They may already queue connections, and answer health checks.</summary>
    Task<PreparedPorts> PrepareAsync(ServerSetup setup, CancellationToken ct) => Task.FromResult(new PreparedPorts());

    /// <summary>Does the slow part of the preparation, while the stores open. Must not block the caller.</summary>
    Task BuildAsync(ProcessContext process) => Task.CompletedTask;

    /// <summary>Called if the stores cannot open until another process gives up the metadata.</summary>
    void StandBy()
    {
    }

    /// <summary>Accepts calls. Those that need a role wait for <see cref="Serve"/>, or are told to retry.</summary>
    /// <returns>The address at which other processes reach this one.</returns>
    Task<string> ListenAsync(OpenProcess open, CancellationToken ct);

    /// <summary>Passes the calls of clients to the roles, which may still be recovering.</summary>
    void Serve(RoleHost roles)
    {
    }

    /// <summary>Called after the recovery, and whenever <see cref="RoleHost.Readiness"/> may have changed.</summary>
    void ReportReadiness()
    {
    }

    /// <summary>Closes the ports, and lets running calls finish. Also called if <see cref="ListenAsync"/> has failed.</summary>
    Task DrainAsync(TimeSpan limit) => Task.CompletedTask;

    /// <summary>Frees what was prepared and built, also after a failure of either step.</summary>
    Task ReleaseAsync() => Task.CompletedTask;
}
