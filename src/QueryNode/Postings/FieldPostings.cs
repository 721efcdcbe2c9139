using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// The in-memory index of a text field's tokens and their positions. It serves text_match and phrase_match until the segment's
/// <see cref="TextPostings"/> are loaded.
/// </summary>
internal sealed class FieldPostings(FieldId indexedField, TextAnalyzer analyzer)
    : FieldIndex(indexedField, rowsPerStep: 4_096, TextBlock.EntriesMax)
{
    public override long Bytes => base.Bytes + (TokensOf(Blocks)?.Bytes ?? 0);

    /// <summary>Lower than for other indexes, because a filter must analyze every unindexed text.</summary>
    protected override int UnindexedRowsMax => 128;

    /// <summary>The indexed rows that match the query.</summary>
    public BitSet FindWords(TextQuery query, CancellationToken ct)
    {
        var blocks = Blocks;
        var found = new BitSet(EndOf(blocks));
        if (query.HasOrder)
        {
            PhraseSearch.Run(query, token => TokensOf(blocks)?.Find(token), TextsOf(blocks).Select(block => block.Positions), found, ct);
            return found;
        }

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
            foreach (var block in TextsOf(blocks))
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
        using var builder = new TextBlockBuilder(EndOf(before), analyzer);
        foreach (var (column, row) in rows.TakeWhile(_ => !builder.IsFull))
        {
            builder.Add(column as StringColumn, row);
        }

        var block = new IndexedTexts(builder.Build(tokens), tokens);
        if (tokens.IsFull)
        {
            Abandon();
        }

        return block;
    }

    protected override Block Merge(Block[] blocks, IEnumerable<Cell> rows) =>
        new IndexedTexts(TextBlock.Merge([.. TextsOf(blocks)]), TokensOf(blocks)!);

    private static IEnumerable<TextBlock> TextsOf(Block[] blocks) => blocks.Select(block => ((IndexedTexts)block).Texts);

    private static TokenNumbers? TokensOf(Block[] blocks) => blocks is [IndexedTexts first, ..] ? first.Tokens : null;

    /// <param name="Tokens">Shared by all blocks, and freed with them.</param>
    private sealed record IndexedTexts(TextBlock Texts, TokenNumbers Tokens)
        : Block(Texts.Postings.FirstRow, Texts.Postings.Rows, Texts.Entries, Texts.Bytes);
}
