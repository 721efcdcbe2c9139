using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>The state of chapters 1 to 8, as a replay shows it.</summary>
internal sealed class WorldDrawing(World world)
{
    public ReplayStep Draw(string node, string text) =>
        new(node, text, [.. world.Ledger.Entries.Select(CellOf)], [.. States()], [.. world.Trace.InFlight()]);

    private LogCell CellOf(Ledger.Entry entry) => new(
        $"t{entry.Message.Timestamp}",
        $"{entry.Message}".Split(' ', 2)[1],
        entry.Message.Operation switch { Operation.Insert => CellKind.Insert, Operation.Delete => CellKind.Delete, _ => CellKind.Tick },
        entry.State == CellState.Durable && entry.Message.Timestamp <= world.Ledger.Truncated ? CellState.Truncated : entry.State);

    private IEnumerable<NodeState> States()
    {
        foreach (var server in world.Servers)
        {
            var process = server.Process;
            var status = process.IsDead ? "dead" : process.IsPaused ? "paused" : server.HasLogFailed ? "failed" : $"epoch {process.Epoch}";
            var last = world.Ledger.Entries.LastOrDefault(e => e.State == CellState.Durable && (e.Server == server || !server.IsDeposed));
            var at = process.IsDead ? null : At(last?.Message.Timestamp ?? 0);
            yield return new(process.Name, status, at, process.IsDead || process.IsPaused);
        }

        var positions = world.Servers[^1].Positions;
        if (world.Chapter.Shown.Contains(Link.QueryTail))
        {
            var position = positions.GetValueOrDefault(Link.QueryTail);
            yield return new("query node", $"safe time t{position}", At(position), IsDown: false);
        }

        if (world.Chapter.Shown.Contains(Link.DataFiles))
        {
            yield return new("data node", $"checkpoint t{world.Ledger.Checkpoint}", At(world.Ledger.Checkpoint), IsDown: false);
        }

        foreach (var store in world.Chapter.Shown.Where(link => link is >= Link.Store1 and <= Link.Store3))
        {
            var held = world.Values.Where(v => v.Key.StartsWith($"{store}/", StringComparison.Ordinal)).Select(v => v.Value ?? "").ToList();
            var last = world.Ledger.Entries.LastOrDefault(e => held.Exists(text => text.Contains(Message.Encode([e.Message]))));
            var isDown = world.StoppedStores.Contains(store);
            yield return new(SimulatedServer.ServiceOf(store), isDown ? "down" : "up", last is null ? null : CellOf(last).Id, isDown);
        }
    }

    private string? At(long timestamp) =>
        world.Ledger.Entries.LastOrDefault(e => e.Message.Timestamp <= timestamp && e.State == CellState.Durable) is { } entry
            ? CellOf(entry).Id
            : null;
}
