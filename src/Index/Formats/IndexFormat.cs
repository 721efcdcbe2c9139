using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Formats;

/// <summary>The search options that only some indexes use. An index ignores those that its format does not list.</summary>
[Flags]
public enum TuningOptions
{
    None = 0,
    Ef = 1,
    Probes = 2,
}

/// <summary>
/// The table of index formats: how a data node builds each file, how a query node opens it, and which options tune a search of it.
/// <see cref="IndexKind"/> validates the index types that users name, and maps them to the few structures that are implemented.
/// </summary>
public sealed class IndexFormat
{
    public static readonly IndexFormat Graph = new(IndexBuild.GraphAsync, OpenedIndex.OfDense, TuningOptions.Ef)
    {
        GrowingGraph = HnswOptions.Of,
    };

    public static readonly IndexFormat Lists = new(IndexBuild.ListsAsync, OpenedIndex.OfDense, TuningOptions.Probes)
    {
        // This graph is used only until the IVF index is built, so half the default efConstruction is enough.
        GrowingGraph = _ => new HnswOptions { EfConstruction = 100 },
    };

    public static readonly IndexFormat Sparse = new(IndexBuild.SparseAsync, OpenedIndex.OfSparse, TuningOptions.None);

    public static readonly IndexFormat Text = new(IndexBuild.TextAsync, OpenedIndex.OfText, TuningOptions.None);

    private IndexFormat(Builder build, UnverifiedOpener open, TuningOptions options)
    {
        (BuildAsync, OpenUnverified, Options) = (build, open, options);
        Open = (content, rows, vectors) => open(content, rows, vectors, file: null);
    }

    /// <summary>Builds the content of an index file. The column is no longer read once the task completes.</summary>
    public delegate Task<BuiltIndex> Builder(IndexBuild build, CancellationToken ct);

    /// <param name="content">The content of the index file.</param>
    /// <param name="rows">The segment's row count.</param>
    /// <param name="vectors">The indexed column, if it holds dense vectors.</param>
    /// <exception cref="InvalidDataException">The content is not a valid index of these rows.</exception>
    public delegate OpenedIndex Opener(ReadOnlyMemory<byte> content, int rows, VectorSource? vectors);

    internal delegate OpenedIndex UnverifiedOpener(ReadOnlyMemory<byte> content, int rows, VectorSource? vectors, UnverifiedIndex? file);

    public Builder BuildAsync { get; }

    public Opener Open { get; }

    /// <summary>Reads little more than the headers. Searches then verify the parts that they use.</summary>
    internal UnverifiedOpener OpenUnverified { get; }

    public TuningOptions Options { get; }

    /// <summary>The options of the graph that serves a segment until its file is built. Null if the field has no dense vectors.</summary>
    public Func<IndexKind, HnswOptions>? GrowingGraph { get; private init; }

    /// <summary>
    /// Returns the file format of an index, or null if the index has no file. In that case, a query node scans the column or indexes it in
    /// memory.
    /// </summary>
    public static IndexFormat? Of(FieldSchema field, IndexRecord index) => field.Type switch
    {
        DataType.FloatVector => IndexKind.Of(field, index).Structure switch
        {
            IndexStructure.Graph => Graph,
            IndexStructure.Lists => Lists,
            _ => null,
        },
        DataType.SparseFloatVector => Sparse,
        _ => index.IndexType == MatchIndexes.IndexType ? Text : null,
    };
}
