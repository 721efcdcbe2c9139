using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Host;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>What a program gives a <see cref="Server"/> besides its ports.</summary>
/// <param name="PlanMemory">Called once per start, because the reservations of a stopped server must not outlive it.</param>
internal sealed record ServerSetup(HostOptions Options, Platform Platform, ILoggerFactory Logs, Func<HostOptions, MemoryPlan> PlanMemory)
{
    public ServerHooks Hooks { get; init; } = ServerHooks.None;

    /// <summary>The time since the process started; zero if the process was not launched for this start.</summary>
    public Func<TimeSpan> ProcessAge { get; init; } = () => TimeSpan.Zero;

    /// <summary>Set by the <see cref="OutageLoop"/>, so that the coordinator remembers its leases from one start to the next.</summary>
    public Candidate? Candidate { get; init; }

    /// <summary>Tells the <see cref="OutageLoop"/> where the stores are, even if the start fails afterwards.</summary>
    public Action<DeploymentPlan> Resolved { get; init; } = _ => { };

    /// <summary>Whether the process starts its roles again after an outage, instead of exiting.</summary>
    public bool Restarts => Candidate is not null;
}
