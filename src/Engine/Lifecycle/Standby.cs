using MiniMilvus.Engine.Ownership;
using MiniMilvus.Host;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>How a process waits for a role that another process holds.</summary>
/// <param name="Candidate">Null unless the process runs the <see cref="OutageLoop"/>.</param>
/// <param name="Began">Called when a coordinator begins to wait for the metadata.</param>
/// <param name="WarmUp">Runs meanwhile. Null if there is nothing to warm up.</param>
internal sealed record Standby(
    Candidate? Candidate, Action Began, Func<HostOptions, TimeProvider, ILogger, CancellationToken, Task>? WarmUp)
{
    /// <summary>For a command, which never waits.</summary>
    public static readonly Standby None = new(Candidate: null, Began: () => { }, WarmUp: null);

    /// <summary>Whether a start waits, instead of failing, while another server owns the metadata in the bucket.</summary>
    public bool WaitsForBucket => Candidate is not null;
}
