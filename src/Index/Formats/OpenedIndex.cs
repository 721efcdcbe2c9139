using System.Collections.Immutable;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;
using MiniMilvus.Index.Postings;
using MiniMilvus.Index.Quantized;
using MiniMilvus.Index.Quantized.Kernels;
using MiniMilvus.Index.Sealed;
using MiniMilvus.Index.Vectors;
using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index.Formats;

/// <summary>
/// An index file of any format, ready to be searched. Dispose it after the last search, and before releasing the memory that holds the
/// file's content.
/// </summary>
public sealed record OpenedIndex(VectorIndex? Dense = null, ImmutableArray<PackedPostings>? Sparse = null, TextPostings? Text = null)
    : IDisposable
{
    private const int HeaderBytesMax = 128;

    /// <summary>
    /// Whether searches read the file's content directly. False for the oldest graph format, which is copied to the heap, so that the
    /// content can be released immediately.
    /// </summary>
    public bool IsInPlace => Dense is not HnswGraph;

    /// <summary>The memory that the index needs in addition to its file.</summary>
    internal long DerivedBytes => (Dense as QuantizedGraph)?.DerivedBytes ?? 0;

    /// <summary>Whether <see cref="IndexFormat.OpenUnverified"/> can open the same file.</summary>
    internal bool CanVerifyOnUse => Dense is not (HnswGraph or QuantizedGraph { CanVerifyOnUse: false });

    /// <summary>The value for <see cref="UnverifiedIndex.Growth"/>.</summary>
    internal float Growth => (Dense as QuantizedGraph)?.Snapshot.Growth ?? 0;

    public void Dispose() => (Dense as IDisposable)?.Dispose();

    /// <summary>
    /// Detects the layout by its magic number. The index type is not enough: the layout also depends on the vectors and on the release that
    /// wrote the file.
    /// </summary>
    internal static OpenedIndex OfDense(ReadOnlyMemory<byte> content, int _, VectorSource? vectors, UnverifiedIndex? unverified)
    {
        ArgumentNullException.ThrowIfNull(vectors);
        BlockVerifier? blocks = unverified?.Blocks;
        blocks?.Verify(content.Span[..Math.Min(content.Length, HeaderBytesMax)]);
        if (QuantizedGraph.IsQuantizedGraph(content.Span))
            return new(QuantizedGraph.Open(InstructionSets.Chosen, content, vectors, unverified));
        if (SealedGraph.IsSealedGraph(content.Span)) return new(SealedGraph.Open(content, vectors, blocks));
        if (InvertedLists.IsInvertedLists(content.Span)) return new(InvertedLists.Open(content, vectors, blocks));
        blocks?.Verify(content.Span);
        return new(HnswGraph.Read(content.Span, vectors));
    }

    internal static OpenedIndex OfSparse(ReadOnlyMemory<byte> content, int rows, VectorSource? _, UnverifiedIndex? unverified) =>
        new(Sparse: PostingFile.Open(content, rows, unverified?.Blocks));

    internal static OpenedIndex OfText(ReadOnlyMemory<byte> content, int rows, VectorSource? _, UnverifiedIndex? unverified) =>
        new(Text: TextPostings.Open(content, rows, unverified?.Blocks));
}
