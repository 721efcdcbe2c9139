using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Host.Cluster;

/// <summary>
/// The links of a local cluster that are cut. A link is directed: it consists of the connections that a node opens to a peer. Each end of
/// a cut is a node, a role or <see cref="All"/>. Where cuts overlap, the latest applies.
/// </summary>
internal sealed class LinkCuts(IReadOnlyList<NodeSpec> nodes)
{
    public const string All = "all";
    private readonly Lock _lock = new();
    private volatile LinkCut[] _cuts = [];
    private volatile TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public IReadOnlyList<LinkCut> Current => _cuts;

    /// <summary>Errors: Invalid if the names do not describe a link.</summary>
    public LinkCut Cut(string node, string peer, bool isRefused)
    {
        Validate(node, peer);
        var cut = new LinkCut(node, peer, isRefused);
        lock (_lock)
        {
            Publish([.. _cuts.Except(Within(node, peer)), cut]);
        }

        return cut;
    }

    /// <summary>Removes and returns the cuts that the names cover. Errors: Invalid as above; Conflict if there are none.</summary>
    public IReadOnlyList<LinkCut> Repair(string node, string peer)
    {
        Validate(node, peer);
        lock (_lock)
        {
            var repaired = Within(node, peer);
            Publish([.. _cuts.Except(repaired)]);
            return repaired.Length > 0 ? repaired : throw MiniMilvusException.Conflict(ErrorReason.NotReady, _cuts.Length == 0
                ? "no link is cut"
                : $"there is no cut from {node} to {peer}; the cuts are: {string.Join(", ", Current)}");
        }
    }

    public void Clear()
    {
        lock (_lock)
        {
            Publish([]);
        }
    }

    /// <param name="peer">Null if it is not a node of the cluster. Such a link is never cut.</param>
    public LinkCut? Find(string node, string? peer) =>
        peer is null || peer == node ? null : Array.FindLast(_cuts, cut => Covers(cut.Node, node) && Covers(cut.Peer, peer));

    /// <summary>Waits until the link's cut, which is null while the link is intact, meets a condition.</summary>
    public async Task WaitAsync(string node, string? peer, Func<LinkCut?, bool> holds, CancellationToken ct)
    {
        for (var changed = _changed; !holds(Find(node, peer)); changed = _changed)
        {
            await changed.Task.WaitAsync(ct);
        }
    }

    private static bool Covers(string pattern, string name) => pattern == All || pattern == name || pattern == NodeSpec.RoleOf(name);

    private static void RequireAmong(string name, IEnumerable<NodeSpec> choices)
    {
        string[] names = [All, .. choices.SelectMany(n => new[] { NodeSpec.RoleOf(n.Name), n.Name }).Distinct()];
        if (!names.Contains(name))
        {
            throw Supervisor.UnknownNode(name, names);
        }
    }

    private void Validate(string node, string peer)
    {
        RequireAmong(node, nodes.Where(n => n.Stage != Stage.Storage)); // etcd and MinIO open no connections.
        RequireAmong(peer, nodes);
        if (node == peer && nodes.Any(n => n.Name == node))
        {
            throw MiniMilvusException.Invalid($"link: expected two different nodes, found {node} twice");
        }
    }

    private LinkCut[] Within(string node, string peer) => Array.FindAll(_cuts, cut => Covers(node, cut.Node) && Covers(peer, cut.Peer));

    private void Publish(LinkCut[] cuts)
    {
        var changed = _changed;
        _cuts = cuts;
        _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);
        changed.SetResult();
    }
}
