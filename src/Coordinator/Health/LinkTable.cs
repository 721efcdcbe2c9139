using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator.Health;

/// <summary>The latest report of each process. Ages are counted in ticks, so a stall of the leader ages nothing. Thread-safe.</summary>
internal sealed class LinkTable
{
    private const int FreshTicks = 3, KeptTicks = 600;
    private readonly Lock _lock = new();
    private readonly SortedDictionary<long, (LinkReport Report, long At)> _reports = [];
    private long _now;

    public List<LinkReport> Fresh => Select(isFresh: true);

    /// <summary>The last reports of the processes that have exited or cannot reach this coordinator.</summary>
    public List<LinkReport> Silent => [.. Select(isFresh: false).ExceptBy(Fresh.Select(r => r.Address), r => r.Address)];

    public void Add(LinkReport report)
    {
        lock (_lock)
        {
            _reports[report.Process] = (report, _now);
        }
    }

    /// <summary>Adds a placeholder for a node of the previous leader, so that it counts as silent if it never reports.</summary>
    public void Expect(NodeSession node) => Add(new LinkReport(node.NodeId, node.Address, [node.Role], [], [], 0));

    public void Advance()
    {
        lock (_lock)
        {
            _now++;
            foreach (var (process, _) in _reports.Where(r => _now - r.Value.At > KeptTicks).ToList())
            {
                _reports.Remove(process);
            }
        }
    }

    /// <summary>Whether a streaming node is waiting for the bucket, or for too many log stores.</summary>
    public bool WaitsForStore(long node) => Fresh.Exists(r => r.Nodes.Contains(node)
        && (r.Links.Any(l => l.IsLate && l.To == Peer.Bucket) || r.StoresLostBy(NodeSession.StreamingNode) != LostStores.None));

    private List<LinkReport> Select(bool isFresh)
    {
        lock (_lock)
        {
            return [.. _reports.Values.Where(r => (_now - r.At <= FreshTicks) == isFresh).Select(r => r.Report)];
        }
    }
}
