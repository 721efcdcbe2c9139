using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// The inverted index of a sparse vector field, built in memory. It serves a segment until the postings of its index file are loaded.
/// </summary>
internal sealed class SparsePostings(FieldId indexedField)
    : FieldIndex(indexedField, rowsPerStep: 16_384, entriesMax: MergedPostingsMax)
{
    /// <summary>
    /// One below the builder's limit. <see cref="Pack"/> stops when the builder is full, so a merge that reached the limit would omit
    /// any empty rows after its last posting.
    /// </summary>
    private const int MergedPostingsMax = PostingBlockBuilder.PostingsMax - 1;

    /// <summary>The blocks that cover the first rows of a segment. The caller must hold a reference to the segment.</summary>
    public static ImmutableArray<PackedPostings> BlocksOf(Segment segment, FieldId field)
    {
        // Read the in-memory blocks first, because they are dropped once the stored postings are loaded.
        var built = segment.Postings.Find(field) is SparsePostings postings ? postings.Blocks : [];
        return segment.StoredPostings(field) ?? [.. built.Select(b => ((SparseBlock)b).Postings)];
    }

    public override bool IsStored(Segment segment) => segment.StoredPostings(Field) is not null;

    protected override Block Build(Block[] before, IEnumerable<Cell> rows) => Pack(EndOf(before), rows);

    /// <summary>
    /// Rebuilds the merged block from the original rows, because quantizing the weights a second time would loosen the score upper bounds.
    /// </summary>
    protected override Block Merge(Block[] blocks, IEnumerable<Cell> rows) => Pack(blocks[0].FirstRow, rows);

    private static SparseBlock Pack(int first, IEnumerable<Cell> rows)
    {
        using var builder = new PostingBlockBuilder(first);
        foreach (var (column, row) in rows.TakeWhile(_ => !builder.IsFull))
        {
            builder.Add(column is BytesColumn vectors ? SparseVector.Elements(vectors.At(row).Span) : []);
        }

        return new SparseBlock(PackedPostings.Of(builder.Build()));
    }

    private sealed record SparseBlock(PackedPostings Postings)
        : Block(Postings.FirstRow, Postings.Rows, Postings.Count, Postings.Bytes.Length);
}
