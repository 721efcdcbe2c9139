using MiniMilvus.Course.Replays;

namespace MiniMilvus.Course.Checking;

/// <summary>The state of chapter 11, as a replay shows it.</summary>
internal sealed class LifecycleDrawing(LifecycleWorld world)
{
    private const int BlocksMax = 8;
    private readonly SealedState _state = world.State;

    public static string Describe(Change[] write) =>
        $"{write[0].Operation}".ToLowerInvariant() + (write.Length == 1 ? $" {write[0].Key}" : $" of {write.Length} rows");

    public ReplayStep Draw(string node, string text) => new(
        node, text, [.. world.Writes.Select(CellOf)], [StateOf("data node", world.Data), StateOf("query node", world.Query)],
        [.. world.Trace.InFlight()])
    {
        Panels = [Bucket(), Manifest(), QueryNode()],
    };

    /// <summary>One block for each row, or for each state if there are many rows.</summary>
    private static Block[] Blocks(IReadOnlyList<Change> rows, Func<int, BlockState> stateOf) => rows.Count <= BlocksMax
        ? [.. rows.Select((row, i) => new Block(row.Key, stateOf(i)) { Detail = $"t{row.Timestamp}" })]
        : [.. Enumerable.Range(0, rows.Count).CountBy(stateOf).Select(state => new Block($"{state.Value} rows", state.Key))];

    private LogCell CellOf(Change[] write) => new(
        $"t{write[^1].Timestamp}",
        Describe(write),
        write[0].Operation == Operation.Insert ? CellKind.Insert : CellKind.Delete,
        write[^1].Timestamp <= _state.Truncated ? CellState.Truncated : CellState.Durable)
    { IsAcknowledged = true };

    private NodeState StateOf(string node, NodeWatch watch) => world.Process.IsDead ? new(node, "dead", null, IsDown: true) : new(
        node,
        watch.Running.Count == 0 ? "idle" : string.Join(", ", watch.Running.Select(job => NodeWatch.NameOf(job)["the ".Length..])),
        watch.Position == 0 ? null : $"t{watch.Position}",
        IsDown: false);

    private Panel Bucket() => new("bucket",
    [
        .. from file in _state.Files
           let state = _state.Manifest.Files.Contains(file.Key) ? BlockState.Durable : BlockState.Unused
           select new Strip(file.Key, file.Value is StoredIndex index
               ? [new($"{index.Vectors.Length}-node graph", state)]
               : Blocks((Change[])file.Value, _ => state))
           { Status = state == BlockState.Unused ? "not in the manifest" : null },
        .. _state.Manifest.Files.Except(_state.Files.Keys).Select(file => new Strip(file, [new("missing", BlockState.Missing)])),
    ]);

    private Panel Manifest() => new("metadata",
    [
        .. from segment in _state.Segments
           let live = segment.Live.ToHashSet()
           let blocks = Blocks(segment.Rows, i => live.Contains(segment.Rows[i]) ? BlockState.Durable : BlockState.Deleted)
           select new Strip(segment.Entry.RowFile, blocks, StripKind.Sealed) { Status = segment.Entry.IndexFile ?? "no index" },
    ])
    { Status = $"manifest version {_state.Manifest.Version}, checkpoint t{_state.Manifest.Checkpoint}" };

    /// <summary>The graphs share the plane, but no link leads from one to another.</summary>
    private Panel QueryNode()
    {
        var (strips, points, path, results) = (new List<Strip>(), new List<GraphPoint>(), new List<GraphVisit>(), new List<int>());
        var (query, visited, hits) = world.Query.Shown ?? (default, [], []);
        foreach (var segment in world.Process.IsDead ? [] : world.Query.Served.Distinct())
        {
            var (graph, rows, first, file) = (segment.Graph, segment.Rows, points.Count, world.Query.FileOf(segment));
            var blocks = Blocks(
                rows, i => segment.IsDeleted(i) ? BlockState.Deleted : i < graph.Count ? BlockState.Memory : BlockState.Pending);
            strips.Add(new(file ?? "growing segment", blocks, file is null ? StripKind.Growing : StripKind.Sealed));

            var drawn = GraphPicture.Draw(graph, [.. rows.Select((row, i) => (row.Key, world.Space[row.Vector], segment.IsDeleted(i)))]);
            var computed = visited.Select(vector => rows.FindIndex(row => row.Vector == vector)).Where(i => i >= 0)
                .Select(i => new Neighbor(i, Vector2.Distance(query, world.Space[rows[i].Vector])));
            points.AddRange(drawn.Points.Select(point => point with { Links = [.. point.Links.Select(Shifted)] }));
            path.AddRange(GraphPicture.Path(graph, computed).Select(to => to with { Point = first + to.Point, From = first + to.From }));
            results.AddRange(Shifted(hits.Select(hit => rows.FindIndex(row => row.Timestamp == hit.Timestamp)).Where(i => i >= 0)));

            List<int> Shifted(IEnumerable<int> nodes) => [.. nodes.Select(node => first + node)];
        }

        var search = path.Count == 0 ? null : new GraphSearch(query.X, query.Y, path, results);
        return new("query node", strips) { Graph = points.Count == 0 ? null : new(points) { Search = search } };
    }
}
