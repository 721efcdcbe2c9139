using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// The in-memory index of a text field's tokens. It serves text_match and phrase_match until the segment's <see cref="TextPostings"/> are
/// loaded.
/// </summary>
internal sealed class FieldPostings(FieldId indexedField, TextAnalyzer analyzer)
    : FieldIndex(indexedField, rowsPerStep: 4_096, PostingBlockBuilder.PostingsMax)
{
    public override long Bytes => base.Bytes + (TokensOf(Blocks)?.Bytes ?? 0);

    /// <summary>The indexed rows that contain at least the query's minimum number of tokens.</summary>
    public BitSet FindWords(TextQuery query)
    {
        var blocks = Blocks;
        var found = new BitSet(EndOf(blocks));
        var tokens = new List<(uint Token, int Count)>();
        foreach (var (token, count) in query.Tokens)
        {
            if (TokensOf(blocks)?.Find(token) is { } number)
            {
                tokens.Add((number, count));
            }
        }

        if (tokens.Sum(t => (long)t.Count) >= query.Minimum)
        {
            foreach (var block in blocks.Cast<TextBlock>())
            {
                block.Postings.Match(CollectionsMarshal.AsSpan(tokens), query.Minimum, found);
            }
        }

        return found;
    }

    public override bool IsStored(Segment segment) => segment.StoredText(Field) is not null;

    protected override Block Build(Block[] before, IEnumerable<Cell> rows)
    {
        var tokens = TokensOf(before) ?? new TokenNumbers();
        var terms = new TextTerms(analyzer, tokens);
        using var builder = new PostingBlockBuilder(EndOf(before), hasSums: false);
        foreach (var (column, row) in rows.TakeWhile(_ => !builder.IsFull))
        {
            builder.Add(column is StringColumn texts ? terms.Of(texts, row) : []);
            if (tokens.IsFull)
            {
                Abandon();
                break;
            }
        }

        return new TextBlock(builder.Build(), tokens);
    }

    protected override Block Merge(Block[] blocks, IEnumerable<Cell> rows)
    {
        using var builder = new PostingBlockBuilder(blocks[0].FirstRow, hasSums: false);
        Array.ForEach(blocks, b => builder.Add(((TextBlock)b).Postings));
        return new TextBlock(builder.Build(), TokensOf(blocks)!);
    }

    private static TokenNumbers? TokensOf(Block[] blocks) => blocks is [TextBlock first, ..] ? first.Tokens : null;

    /// <param name="Tokens">Shared by all blocks, and freed with them.</param>
    private sealed record TextBlock(PostingBlock Postings, TokenNumbers Tokens)
        : Block(Postings.FirstRow, Postings.Rows, Postings.Count, Postings.Bytes);
}
