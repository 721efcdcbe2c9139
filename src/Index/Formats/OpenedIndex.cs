using System.Collections.Immutable;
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

    /// <summary>The value for <see cref="UnverifiedIndex.Growth"/>.</summary>
    internal float Growth => (Dense as QuantizedGraph)?.Snapshot.Growth ?? 0;

    public void Dispose() => (Dense as IDisposable)?.Dispose();

    /// <summary>Whether the content is an int8 HNSW graph or a quantized graph of version 2, which releases up to 0.4.0 wrote.</summary>
    internal static bool IsObsolete(ReadOnlySpan<byte> content) =>
        content.StartsWith("MMGRAPH1\u0001\0\0\0\u0001\0\0\0"u8) || content.StartsWith("MMGRAPH2\u0002\0\0\0"u8);

    /// <summary>Detects the layout by its magic number. The index type is not enough: the layout also depends on the vectors.</summary>
    internal static OpenedIndex OfDense(ReadOnlyMemory<byte> content, int _, VectorSource? vectors, UnverifiedIndex? unverified)
    {
        ArgumentNullException.ThrowIfNull(vectors);
        BlockVerifier? blocks = unverified?.Blocks;
        blocks?.Verify(content.Span[..Math.Min(content.Length, HeaderBytesMax)]);
        if (QuantizedGraph.IsQuantizedGraph(content.Span))
            return new(QuantizedGraph.Open(InstructionSets.Chosen, content, vectors, unverified));
        if (InvertedLists.IsInvertedLists(content.Span)) return new(InvertedLists.Open(content, vectors, blocks));
        return new(SealedGraph.Open(content, vectors, blocks));
    }

    internal static OpenedIndex OfSparse(ReadOnlyMemory<byte> content, int rows, VectorSource? _, UnverifiedIndex? unverified) =>
        new(Sparse: PostingFile.Open(content, rows, unverified?.Blocks));

    internal static OpenedIndex OfText(ReadOnlyMemory<byte> content, int rows, VectorSource? _, UnverifiedIndex? unverified) =>
        new(Text: TextPostings.Open(content, rows, unverified?.Blocks));
}
