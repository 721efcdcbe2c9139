using System.Collections.Immutable;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;

namespace MiniMilvus.Index.Formats;

/// <summary>
/// An index file of any format, ready to be searched. Dispose it after the last search, and before releasing the memory that holds the
/// file's content.
/// </summary>
public sealed record OpenedIndex(VectorIndex? Dense = null, ImmutableArray<PackedPostings>? Sparse = null, TextPostings? Text = null)
    : IDisposable
{
    /// <summary>
    /// Whether searches read the file's content directly. False for the oldest graph format, which is copied to the heap, so that the
    /// content can be released immediately.
    /// </summary>
    public bool IsInPlace => Dense is not HnswGraph;

    /// <summary>The memory that the index needs in addition to its file.</summary>
    internal long DerivedBytes => (Dense as QuantizedGraph)?.Snapshot.Memory?.Bytes ?? 0;

    public void Dispose() => (Dense as IDisposable)?.Dispose();

    /// <summary>
    /// Detects the layout by its magic number. The index type is not enough: the layout also depends on the vectors and on the release that
    /// wrote the file.
    /// </summary>
    internal static OpenedIndex OfDense(ReadOnlyMemory<byte> content, int _, VectorSource? vectors)
    {
        ArgumentNullException.ThrowIfNull(vectors);
        if (QuantizedGraph.IsQuantizedGraph(content.Span)) return new(QuantizedGraph.Open(content, vectors));
        if (SealedGraph.IsSealedGraph(content.Span)) return new(SealedGraph.Open(content, vectors));
        if (InvertedLists.IsInvertedLists(content.Span)) return new(InvertedLists.Open(content, vectors));
        return new(HnswGraph.Read(content.Span, vectors));
    }

    internal static OpenedIndex OfSparse(ReadOnlyMemory<byte> content, int rows, VectorSource? _) =>
        new(Sparse: PostingFile.Open(content, rows));

    internal static OpenedIndex OfText(ReadOnlyMemory<byte> content, int rows, VectorSource? _) =>
        new(Text: TextPostings.Open(content, rows));
}
