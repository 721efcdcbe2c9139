using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>The state of chapter 13, as a replay shows it.</summary>
internal sealed class BufferDrawing(BufferWorld world)
{
    private const int ServersMax = 3, BlocksMax = 12;

    public ReplayStep Draw(string node, string text)
    {
        var segments = world.Segments.FindAll(segment => segment.Sent.Count > 0);
        if (world.Prices is [.., var price] && segments.Count == 0)
        {
            return new(node, text, [], [], []) { Panels = [PanelOf(price)] };
        }

        var durable = world.Durable();
        Link[] places = world.Segments[^1].Load.IsQuorum ? [Link.Store1, Link.Store2, Link.Store3, Link.Bucket] : [Link.Bucket];
        return new(
            node, text, [.. segments.SelectMany(segment => segment.Sent.Select((_, i) => CellOf(segment, i, durable)))],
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
        new("blocks in the bucket", [.. price.Blocks.Take(BlocksMax).Select(n => new Block($"{n}", BlockState.Durable))])
        {
            Status = $"messages in each; {price.PutsPerSecond:N1} puts/s",
        },
    ]);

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
