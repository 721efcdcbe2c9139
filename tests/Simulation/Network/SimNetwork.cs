using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.Simulation.Network;

/// <summary>How the connections that a caller opens to a callee fail.</summary>
internal enum Cut
{
    /// <summary>Connections are reset and refused.</summary>
    Refused,

    /// <summary>All packets are dropped. TCP delivers them after the repair, unless the connection has timed out.</summary>
    Silent,

    /// <summary>Only the callee's packets are dropped, so it executes requests whose replies never arrive.</summary>
    OneWay,
}

internal readonly record struct Link(string Caller, string Callee)
{
    public Link Reverse => new(Callee, Caller);

    public (string Caller, string Callee) Roles => (Caller.Split('-')[0], Callee.Split('-')[0]);

    public override string ToString() => $"{Caller}>{Callee}";
}

/// <summary>A process that accepts connections.</summary>
/// <param name="FindService">Returns the gRPC service of the given name.</param>
internal sealed record Listener(SimProcess Process, Func<string, object> FindService);

/// <summary>The listening processes, the connections to them, and the state of every link. A process is addressed by its name.</summary>
internal sealed class SimNetwork(Random random, Action<string> reportBug)
{
    private readonly Dictionary<string, Listener> _listeners = [];
    private readonly Dictionary<Link, Cut> _cuts = [];
    private readonly List<SimConnection> _connections = [];

    /// <summary>The links on which a connection has been attempted.</summary>
    public HashSet<Link> Used { get; } = [];

    public Action<string> ReportBug => reportBug;

    public TimeSpan NextLatency() => TimeSpan.FromMicroseconds(random.Next(100, 1000));

    public Cut? CutOf(Link link) => _cuts.TryGetValue(link, out var cut) ? cut : null;

    public Listener? ListenerOf(string name) => _listeners.GetValueOrDefault(name) is { Process.IsDead: false } found ? found : null;

    public void Listen(Listener listener) => _listeners[listener.Process.Name] = listener;

    public void StopListening(SimProcess process) => _listeners.Remove(process.Name);

    public IEnumerable<SimConnection> ConnectionsTo(SimProcess process) => _connections.FindAll(c => c.Callee.Process == process);

    public void Add(SimConnection connection) => _connections.Add(connection);

    /// <param name="cut">Null repairs the link.</param>
    public void Set(Link link, Cut? cut)
    {
        _cuts.Remove(link);
        if (cut is { } kind)
        {
            _cuts[link] = kind;
        }

        Update();
    }

    /// <summary>Must be called after a process has been killed, paused or resumed.</summary>
    public void Update()
    {
        _connections.RemoveAll(c => c.IsFinished);
        _connections.ToList().ForEach(c => c.Update());
    }
}
