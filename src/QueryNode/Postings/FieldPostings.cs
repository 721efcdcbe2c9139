using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// The in-memory index of a text field's tokens and their positions. It serves text_match and phrase_match until the segment's
/// <see cref="TextPostings"/> are loaded, and it is the source of that file if the data node asks in time.
/// </summary>
internal sealed class FieldPostings(FieldId indexedField, TextAnalyzer analyzer)
    : FieldIndex(indexedField, rowsPerStep: 4_096, TextBlock.EntriesMax)
{
    public PendingTokens Pending { get; } = new();

    public override long Bytes => base.Bytes + (TokensOf(Blocks)?.Bytes ?? 0) + Pending.Bytes;

    protected override bool HasContent => base.HasContent || Pending.Bytes > 0;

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

    public PhraseSearch OpenPhrase(TextQuery query)
    {
        var blocks = Blocks;
        return new PhraseSearch(query, token => TokensOf(blocks)?.Find(token), TextsOf(blocks).Select(block => block.Positions));
    }

    public override bool IsStored(Segment segment) => segment.StoredText(Field) is not null;

    public override void Clear()
    {
        base.Clear();
        Pending.RemoveBefore(int.MaxValue);
    }

    /// <summary>The content of the index file of a segment that has all its rows, or null if some are not indexed.</summary>
    public async ValueTask<GrowingGraph?> ExportAsync(Segment segment, IComputePool pool, CancellationToken ct)
    {
        var blocks = Blocks;
        if (EndOf(blocks) != segment.Rows || TokensOf(blocks) is not { } tokens
            || await TextPostingsWriter.EncodeAsync(tokens, [.. TextsOf(blocks)], pool, ct) is not { } content)
        {
            return null;
        }

        var texts = Read(segment, 0, segment.Rows, ct).Select(cell => (cell.Column, cell.Row));
        return new GrowingGraph(segment.Rows, await pool.RunAsync(() => TextPostingsWriter.ChecksumOf(texts, ct), ct), content);
    }

    protected override Block Build(Block[] before, IEnumerable<Cell> rows)
    {
        var tokens = TokensOf(before) ?? new TokenNumbers();
        var next = EndOf(before);
        using var builder = new TextBlockBuilder(next, analyzer);
        foreach (var (column, row) in rows.TakeWhile(_ => !builder.IsFull))
        {
            if (column?.IsNull(row) == false && Pending.Find(next) is { } pending)
            {
                builder.AddAnalyzed(pending.Texts, next - pending.FirstRow);
            }
            else
            {
                builder.Add(column as StringColumn, row);
            }

            Pending.RemoveBefore(++next);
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
