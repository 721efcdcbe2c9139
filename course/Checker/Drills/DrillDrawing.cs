using System.Text.Json;
using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>A drill stores arbitrary records and no messages, so its drawing shows sizes and raw values.</summary>
internal static class DrillDrawing
{
    public static ReplayStep Of(Simulation drill, SimulatedFiles disk, string node, string text)
    {
        var services =
            from item in drill.Values.OrderBy(item => item.Key, StringComparer.Ordinal)
            where item.Value is not null
            let path = item.Key.Split('/', 2)
            group new Strip(path[1], [.. Blocks(item.Key, item.Value!)]) by path[0] into strips
            select new Panel(Enum.TryParse<Link>(strips.Key, out var store) ? SimulatedServer.ServiceOf(store) : strips.Key, [.. strips]);
        var panels = services.Prepend(new("disk", [.. disk.Snapshot().Select(File)])).Where(panel => panel.Strips.Count > 0);
        var down = drill.StoppedStores.Select(link => new NodeState(SimulatedServer.ServiceOf(link), "down", null, IsDown: true));
        return new(node, text, [], [.. down], [.. drill.Trace.InFlight()]) { Panels = [.. panels] };
    }

    private static IEnumerable<Block> Blocks(string key, string value) =>
        key == "metadata/log" ? [new($"{JsonSerializer.Deserialize<LogState>(value)}", BlockState.Durable)]
        : key.EndsWith(".fence", StringComparison.Ordinal) ? [new("fence", BlockState.Fence)]
        : value.Split('\n').Select(record => new Block($"\"{(record.Length > 24 ? record[..23] + "…" : record)}\"", BlockState.Durable));

    private static Strip File(FileSnapshot file)
    {
        var synced = file.IsNameDurable ? file.Cached.AsSpan().CommonPrefixLength(file.Durable) : 0;
        (int Length, BlockState State)[] runs = [(synced, BlockState.Durable), (file.Cached.Length - synced, BlockState.Cached)];
        return new($"file {file.Name}", [.. runs.Where(run => run.Length > 0).Select(run => new Block($"{run.Length} bytes", run.State))])
        {
            Status = file.IsNameDurable ? null : "name not synced",
        };
    }
}
