namespace MiniMilvus.QueryNode.Tests.Differential;

/// <summary>The state of a collection's segments on a query node. From <see cref="Resident"/> on, the node reads a bucket.</summary>
public enum State
{
    Unindexed,
    GrowingGraph,

    /// <summary>Flushed, and still searched through the graphs of the growing segments.</summary>
    InterimGraph,
    Flushed,
    Graph,
    QuantizedGraph,
    Lists,

    /// <summary>The files are inherited from a loaded collection, and have rows and deletes from after the fork (F1).</summary>
    Forked,
    Resident,
    SkippedFields,
    Cold,
    ColdIndex,

    /// <summary>Cold, with the cold index of an IVF index.</summary>
    ColdLists,
    ColdFork,

    /// <summary>Segment 1 is cold with a cold index, 2 is resident, 3 is growing, and 4 is cold without an index.</summary>
    Mixed,
}

public enum Deletes
{
    None,
    Buffered,
    InFiles,
}
