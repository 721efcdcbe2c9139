namespace MiniMilvus.Course;

// Chapters 9 and 10. From here on, the cost of your code is the number of distances that it computes.

/// <summary>Stands for a vector whose coordinates are hidden. Only <see cref="Distance"/> can compare two of them.</summary>
public readonly record struct VectorHandle(int Id);

/// <summary>The Euclidean distance. The checker counts every call.</summary>
public delegate float Distance(VectorHandle a, VectorHandle b);

/// <summary>A node of a <see cref="Graph"/>, and its distance from the query.</summary>
public readonly record struct Neighbor(int Node, float Distance);

/// <summary>An insert or a delete from the log: a <see cref="Message"/> with its coordinates hidden.</summary>
public sealed record Change(Operation Operation, string Key, VectorHandle Vector, long Timestamp);

/// <summary>Builds and searches an HNSW graph. The graph holds all lasting state, and may already have nodes.</summary>
/// <remarks><see cref="Graph"/>, <see cref="Distance"/>, and a seeded <see cref="Random"/>.</remarks>
[Chapter(9)]
public interface IGraphIndex
{
    /// <summary>Adds one node to the graph and links it.</summary>
    void Insert(VectorHandle vector);

    /// <summary>
    /// Approximately the nearest nodes that <paramref name="accept"/> is true for, nearest first. Returns fewer than
    /// <paramref name="limit"/> only if it can reach no more of them. The limit is at least 1.
    /// </summary>
    IReadOnlyList<Neighbor> Search(VectorHandle query, int limit, Func<int, bool> accept);
}

/// <summary>
/// Rows in memory, with a graph that is built behind the log. Node i of the graph is the i-th insert, counting from 0. A graph that was
/// loaded from a file already has the first rows; their changes are applied again before any other call.
/// </summary>
/// <remarks><see cref="Graph"/>, the <see cref="IGraphIndex"/> of that graph, and <see cref="Distance"/>.</remarks>
[Chapter(10)]
public interface IIndexedSegment
{
    /// <summary>Takes inserts and deletes, in the order of their timestamps. Computes no distance.</summary>
    void Apply(Change change);

    /// <summary>
    /// Inserts at most 16 rows into the graph. After a write, the server calls it whenever it is idle, until it returns false to say that
    /// every row is in the graph.
    /// </summary>
    bool IndexSome();

    /// <summary>Approximately the nearest rows that existed at timestamp <paramref name="at"/>, indexed or not, nearest first.</summary>
    IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at);
}
