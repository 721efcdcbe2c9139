using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>The state of chapter 13, as a replay shows it.</summary>
internal sealed class BufferDrawing(BufferWorld world)
{
    private const int ServersMax = 3, BlocksMax = 6, DollarsMax = 520, MeanMsMax = 1_100;

    public ReplayStep Draw(string node, string text)
    {
        if (world.IsMeasuring)
        {
            var latest = world.Prices.GroupBy(price => price.Load.IsQuorum, (_, prices) => PanelOf(prices.Last()));
            return new(node, text, [], [], []) { Panels = [.. latest] };
        }

        var durable = world.Durable();
        Link[] places = world.Segments[^1].Load.IsQuorum ? [Link.Store1, Link.Store2, Link.Store3, Link.Bucket] : [Link.Bucket];
        return new(
            node, text, [.. world.Segments.SelectMany(segment => segment.Sent.Select((_, i) => CellOf(segment, i, durable)))],
            [.. world.Servers.TakeLast(ServersMax).Select(StateOf)], [.. world.Trace.InFlight()])
        {
            Panels = [.. places.Select(PanelOf)],
        };
    }

    private static LogCell CellOf(BufferWatch segment, int index, HashSet<long> durable)
    {
        var timestamp = segment.Sent[index].Timestamp;
        var state = index >= segment.End ? CellState.Lost : durable.Contains(timestamp) ? CellState.Durable : CellState.Pending;
        return new($"t{timestamp}", "insert", CellKind.Insert, state) { IsAcknowledged = segment.IsAcknowledged(index) };
    }

    private static NodeState StateOf(SimulatedServer server) =>
        new(server.Name, server.IsDead ? "destroyed" : server.IsPaused ? "paused" : "running", null, server.IsDead)
        {
            IsPaused = server is { IsPaused: true, IsDead: false },
        };

    private static Panel PanelOf(Price price) => new(price.Load.Buffer,
    [
        new("messages in each block", [.. price.Blocks.Take(BlocksMax).Select(n => new Block($"{n}", BlockState.Durable))]),
    ])
    {
        Status = $"{price.Load.Rate:N0} messages/s, interval {price.Load.Policy.IntervalMs:N0} ms",
        Meters =
        [
            new($"${price.Dollars:N0}", $"a month for {price.PutsPerSecond:N1} puts/s{(price.Load.IsQuorum ? ", plus three servers" : "")}",
                price.Dollars, DollarsMax),
            new($"{price.MeanMs:N0} ms", $"until the acknowledgment; at most {price.MaxMs:N0}", price.MeanMs, MeanMsMax),
        ],
    };

    private Panel PanelOf(Link place) => new(SimulatedServer.ServiceOf(place),
    [
        .. from segment in world.Segments
           let stored = world.Stored(place).Where(item => item.Name.Split('/', '.')[0] == segment.Name)
               .OrderBy(item => item.Name.Count(char.IsDigit)).ThenBy(item => item.Name, StringComparer.Ordinal)
           where stored.Any()
           select new Strip(segment.Name, [.. stored.Select(item => BlockOf(segment, item.Name, item.Timestamps))]),
    ]);

    private static Block BlockOf(BufferWatch segment, string name, long[] timestamps)
    {
        var state = timestamps is not [var first, ..] ? BlockState.Fence
            : segment.Sent.FindIndex(message => message.Timestamp == first) >= segment.End ? BlockState.Unused
            : BlockState.Durable;
        return new(state == BlockState.Fence ? "fence" : BufferWatch.Show(timestamps), state) { Detail = name };
    }
}
