using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator.Health;

/// <summary>One end of a link: a store, or a role at an address.</summary>
internal sealed record Peer(string Role, string Address = "")
{
    public const string ProxyRole = "proxy";

    public static readonly Peer Bucket = new("bucket"), Etcd = new("etcd"), Coordinator = new(NodeIdentity.Coordinator);

    public static Peer Of(NodeSession session) => new(session.Role, session.Address);

    /// <summary>Whether one role must reach another, or a store, to do its work. Every role also needs the coordinator.</summary>
    public static bool Needs(string caller, string callee) => callee switch
    {
        NodeSession.StreamingNode => caller != NodeSession.StreamingNode,
        NodeSession.QueryNode => caller == ProxyRole,
        NodeIdentity.LogStore => caller is not (ProxyRole or NodeIdentity.Coordinator),
        _ => callee == Bucket.Role && caller != ProxyRole,
    };

    public override string ToString() => Address.Length > 0 ? $"{Role} {Address}" : this == Etcd ? Role : $"the {Role}";
}

/// <param name="Silence">The caller's ticks since the peer last answered.</param>
internal sealed record Link(Peer To, int Silence)
{
    /// <summary>A peer is probed after this many ticks of silence, and then on every tick.</summary>
    public const int ProbeAfter = 2;

    public static readonly TimeSpan Tick = TimeSpan.FromSeconds(1);

    public bool IsLate => Silence > ProbeAfter;

    public bool IsBroken => Silence >= ProbeAfter + 3;
}

/// <summary>The stores that a role cannot use. A higher value is worse, because a quorum log accepts writes without the bucket.</summary>
[Flags]
internal enum LostStores
{
    None = 0,
    Bucket = 1,
    LogStores = 2,
}

/// <summary>The links of one process, which it sends to the coordinator on every tick.</summary>
/// <param name="Process">A random id. Proxies and data nodes on different machines may have the same address.</param>
/// <param name="Nodes">The ids of its sessions.</param>
/// <param name="Quorum">The number of log stores that it needs.</param>
internal sealed record LinkReport(
    long Process, string Address, IReadOnlyList<string> Roles, IReadOnlyList<long> Nodes, IReadOnlyList<Link> Links, int Quorum)
{
    public IEnumerable<Peer> UnreachableFor(string role) => Links.Where(l => l.IsBroken && Peer.Needs(role, l.To.Role)).Select(l => l.To);

    public LostStores StoresLostBy(string role)
    {
        var broken = UnreachableFor(role).Count(p => p.Role == NodeIdentity.LogStore);
        var lacksQuorum = broken > 0 && Links.Count(l => l.To.Role == NodeIdentity.LogStore) - broken < Quorum;
        return (lacksQuorum ? LostStores.LogStores : 0) | (UnreachableFor(role).Contains(Peer.Bucket) ? LostStores.Bucket : 0);
    }

    public static string? Describe(LostStores lost) =>
        lost == LostStores.None ? null : lost == LostStores.Bucket ? "cannot reach the bucket" : "cannot reach a quorum of log stores";
}

/// <summary>The coordinator's reply to a process that is outside the healthy set.</summary>
/// <param name="IsReplaceable">Whether another process can do its work.</param>
internal sealed record Verdict(string Problem, bool IsReplaceable);
