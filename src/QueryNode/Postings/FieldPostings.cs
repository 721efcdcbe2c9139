using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// The in-memory index of a text field's tokens. It serves text_match and phrase_match until the segment's <see cref="TextPostings"/> are
/// loaded.
/// </summary>
internal sealed class FieldPostings(FieldId indexedField, TextAnalyzer analyzer) : FieldIndex(indexedField)
{
    /// <summary>Limits a step to some hundredths of a second.</summary>
    private const int TextsOfStep = 4_096;

    private State _state = new([], new TokenNumbers());

    public override int Rows => Volatile.Read(ref _state).Rows;

    public override long Bytes => Volatile.Read(ref _state) is { Rows: > 0 } state
        ? state.Blocks.Sum(b => b.Bytes) + state.Tokens.Bytes
        : 0;

    public override void Clear() => Volatile.Write(ref _state, new State([], new TokenNumbers()));

    /// <summary>If the segment has stored postings, the only remaining work is to free the blocks in memory.</summary>
    public override bool HasWork(Segment segment) => segment.StoredText(Field) is null ? base.HasWork(segment) : Rows > 0;

    /// <summary>The indexed rows whose texts have enough of the words.</summary>
    public BitSet FindWords(TextQuery query)
    {
        var state = Volatile.Read(ref _state);
        var found = new BitSet(state.Rows);
        var tokens = new List<(uint, int)>();
        foreach (var (token, count) in query.Tokens)
        {
            if (state.Tokens.Find(token) is { } number)
            {
                tokens.Add((number, count));
            }
        }

        if (tokens.Sum(t => (long)t.Item2) >= query.Minimum)
        {
            foreach (var block in state.Blocks)
            {
                block.Match(CollectionsMarshal.AsSpan(tokens), query.Minimum, found);
            }
        }

        return found;
    }

    private protected override void AddNext(Segment segment, CancellationToken ct)
    {
        if (segment.StoredText(Field) is not null)
        {
            Clear();
            return;
        }

        var before = _state;
        if (Next(segment, before, ct) is { } next)
        {
            Interlocked.CompareExchange(ref _state, before with { Blocks = Merge(before.Blocks.Add(next)) }, before);
        }
    }

    private PostingBlock? Next(Segment segment, State state, CancellationToken ct)
    {
        var (first, tokens) = (state.Rows, state.Tokens);
        using var builder = new PostingBlockBuilder(first, hasSums: false);
        var end = (int)Math.Min(segment.Rows, first + (long)TextsOfStep);
        var terms = new TextTerms(analyzer, tokens);
        for (var row = first; row < end && !builder.IsFull;)
        {
            ct.ThrowIfCancellationRequested();
            var run = segment.RunOf(row);
            var column = HitColumnGather.Find(run.Columns, Field);
            if (tokens.IsFull)
            {
                GiveUp(); // The rest is scanned.
                break;
            }

            for (var runEnd = Math.Min(end, run.FirstRow + run.Rows); row < runEnd && !builder.IsFull; row++)
            {
                builder.Add(column is StringColumn texts ? terms.Of(texts, row - run.FirstRow) : []);
            }
        }

        return builder.Rows > 0 ? builder.Build() : null;
    }

    private static ImmutableArray<PostingBlock> Merge(ImmutableArray<PostingBlock> blocks)
    {
        while (blocks.Length >= Merged && blocks[^Merged..] is var last
            && AreMerged([.. last.Select(b => b.Rows)], PostingBlock.RowsMax)
            && last.Sum(b => (long)b.Count) <= PostingBlockBuilder.PostingsMax)
        {
            using var builder = new PostingBlockBuilder(last[0].FirstRow, hasSums: false);
            foreach (var block in last)
            {
                builder.Add(block);
            }

            blocks = blocks[..^Merged].Add(builder.Build());
        }

        return blocks;
    }

    /// <param name="Tokens">Has every token of the blocks, and perhaps more.</param>
    private sealed record State(ImmutableArray<PostingBlock> Blocks, TokenNumbers Tokens)
    {
        public int Rows => Blocks is [.., var last] ? last.End : 0;
    }
}
