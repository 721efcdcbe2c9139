namespace MiniMilvus.Course.Replays;

// What a step draws. It is the true state of the simulation, not what a server believes, and it is a copy that no later step changes.

/// <summary>A place that holds data: a disk, a bucket, a log store, or the memory of a node.</summary>
/// <param name="Title">Unique within a step. A panel with the name of a node has that node's color, and is down when the node is.</param>
internal sealed record Panel(string Title, IReadOnlyList<Strip> Strips)
{
    /// <summary>A few words, such as "checkpoint t4" or "38 distance computations".</summary>
    public string? Status { get; init; }

    public GraphDrawing? Graph { get; init; }

    public IReadOnlyList<Meter>? Meters { get; init; }
}

/// <summary>A measurement, drawn as a bar that is full at <paramref name="Max"/>.</summary>
internal sealed record Meter(string Text, string Unit, double Value, double Max);

/// <summary>A named sequence of blocks: a file, a log segment, a replica, or a growing or sealed segment.</summary>
internal sealed record Strip(string Name, IReadOnlyList<Block> Blocks, StripKind Kind = StripKind.Plain)
{
    /// <summary>A few words, such as "not committed".</summary>
    public string? Status { get; init; }
}

/// <summary>A record, a row or a run of bytes. Many rows can be one block, such as "40 rows".</summary>
internal sealed record Block(string Text, BlockState State)
{
    /// <summary>A second, smaller line, such as "25 bytes".</summary>
    public string? Detail { get; init; }
}

internal enum StripKind
{
    Plain,

    /// <summary>Drawn with an open end: a growing segment or the open log segment.</summary>
    Growing,

    /// <summary>Drawn in a closed frame: a sealed segment or a closed log segment.</summary>
    Sealed,
}

internal enum BlockState
{
    Durable,

    /// <summary>In the page cache, not synced.</summary>
    Cached,

    /// <summary>In the memory of a process.</summary>
    Memory,

    /// <summary>Waiting to be written or indexed.</summary>
    Pending,

    /// <summary>Incomplete or damaged.</summary>
    Torn,

    /// <summary>The place of something that is not there.</summary>
    Missing,

    /// <summary>A row that a delete hides.</summary>
    Deleted,

    /// <summary>Stored, but not part of the database: a file that the catalog does not list, or a record beyond the decided end.</summary>
    Unused,
    Fence,
}

/// <summary>Rows in the plane, in any unit. Links, hops and results refer to them by their index in <paramref name="Points"/>.</summary>
internal sealed record GraphDrawing(IReadOnlyList<GraphPoint> Points)
{
    public int? Entry { get; init; }

    public GraphSearch? Search { get; init; }
}

/// <param name="Links">The neighbors in each layer of the point, from layer 0 up. A row of the unindexed tail has no layers.</param>
internal sealed record GraphPoint(string Label, float X, float Y, IReadOnlyList<IReadOnlyList<int>> Links, bool IsDeleted = false);

/// <summary>A search for the point (X, Y). The page can walk through the visits one at a time.</summary>
/// <param name="Visits">The distance computations, in order.</param>
internal sealed record GraphSearch(float X, float Y, IReadOnlyList<GraphVisit> Visits, IReadOnlyList<int> Results)
{
    /// <summary>The true nearest neighbors that the search did not return.</summary>
    public IReadOnlyList<int>? Missed { get; init; }
}

/// <param name="From">The point whose link the search followed. Null for the entry point and for a scan.</param>
internal sealed record GraphVisit(int Point, int Layer = 0, int? From = null);
