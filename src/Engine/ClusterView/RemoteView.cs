using MiniMilvus.Coordinator.History;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>
/// Fetches a snapshot from whichever coordinator leads. It outlives leaders: it keeps the last snapshot while there is none, and the events
/// that it has seen from earlier ones.
/// </summary>
/// <param name="coordinators">Returns the HOST:PORT of each one to ask, separated by commas.</param>
internal sealed class RemoteView(Func<string> coordinators, IClusterPeers peers, TimeProvider time)
{
    private ClusterSnapshot _last = ClusterSnapshot.Empty;

    /// <summary>Calls must not overlap. Errors: Invalid for a malformed address.</summary>
    public async Task<ClusterSnapshot> TakeAsync()
    {
        var addresses = coordinators().Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

        // In parallel, so that a frozen former leader does not hide its successor.
        var calls = addresses.Select(AskAsync).ToList();
        await foreach (var call in Task.WhenEach(calls))
        {
            if ((await call).Snapshot is { } snapshot)
            {
                var first = snapshot.Events is [var oldest, ..] ? oldest.Time : snapshot.Time;
                IEnumerable<ClusterEvent> events = [.. _last.Events.Where(e => e.Time < first), .. snapshot.Events];
                return _last = snapshot with { Events = [.. events.TakeLast(ClusterHistory.EventsMax)] };
            }
        }

        var errors = (await Task.WhenAll(calls)).Select(c => c.Error).DefaultIfEmpty("no coordinator is running");
        return _last.WithoutLeader(time.GetUtcNow(), string.Join("; ", errors));
    }

    private async Task<(ClusterSnapshot? Snapshot, string? Error)> AskAsync(string address)
    {
        try
        {
            return (await peers.DescribeAsync(address), null);
        }
        catch (MiniMilvusException e) when (e.Kind != ErrorKind.Invalid)
        {
            return (null, e.Message);
        }
    }
}
