using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Lifecycle;

/// <summary>What the stores and roles need to know about the ports.</summary>
internal sealed record PreparedPorts
{
    /// <summary>Whether the event stream may include the names of collections.</summary>
    public bool ShowsNames { get; init; } = true;

    /// <summary>Null if calls between roles are not encrypted.</summary>
    public IRoleTls? Tls { get; init; }

    /// <summary>Null if traces are not collected.</summary>
    public StationTraces? Traces { get; init; }

    /// <summary>Runs while a node stands by. Null if there is nothing to warm up.</summary>
    public Func<HostOptions, TimeProvider, ILogger, CancellationToken, Task>? WarmUpStandby { get; init; }
}
