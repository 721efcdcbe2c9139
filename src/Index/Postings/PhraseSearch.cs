using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Postings;

// A word's *anchor* is its position minus its offset in the phrase: the position at which it would have the phrase begin. A row matches if
// it has a position for each word, and their anchors differ by at most the slop. For "red fox" in "fox and red":
//
//   red   position 2, offset 0, anchor  2
//   fox   position 0, offset 1, anchor −1     matches from a slop of 3
//
// Each word has a cursor in the list of its token. The highest anchor so far tells every other cursor how far it may skip, so a phrase
// costs about as much as its rarest word. If even that word is frequent, PhraseBitmap first finds the anchors that can match.

/// <summary>Finds the rows of a phrase by the positions of its tokens. <see cref="TextQuery.IsMatch"/> is its reference.</summary>
/// <remarks>Immutable and thread-safe.</remarks>
internal sealed class PhraseSearch
{
    private readonly List<Part> _parts = [];

    /// <param name="termOf">The id of a token in the blocks, or null if no row has it.</param>
    /// <param name="blocks">In the order of their rows.</param>
    public PhraseSearch(TextQuery query, Func<string, uint?> termOf, IEnumerable<PositionBlock> blocks)
    {
        End = blocks.LastOrDefault()?.End ?? 0;
        foreach (var phrase in query.Phrases)
        {
            uint[] terms = [.. phrase.Tokens.Select(token => termOf(token.Token)).Where(term => term.HasValue).Select(term => term!.Value)];
            if (terms.Length < phrase.Tokens.Length)
            {
                continue;
            }

            foreach (var block in blocks)
            {
                if (WordsOf(phrase, terms, block) is { } words)
                {
                    var slop = (int)Math.Min(phrase.Slop, block.RowStarts[^1] + phrase.LastOffset);
                    _parts.Add(new Part(block, words, phrase.LastOffset, slop));
                    Cost += words[0].End - words[0].At;
                }
            }
        }
    }

    /// <summary>The first row that the blocks lack.</summary>
    public int End { get; }

    /// <summary>The cost of <see cref="MarkAll"/>, in positions of the rarest token.</summary>
    public long Cost { get; }

    /// <summary>Sets the bit of each row of the blocks that has one of the query's phrases.</summary>
    public static void Run(
        TextQuery query, Func<string, uint?> termOf, IEnumerable<PositionBlock> blocks, BitSet into, CancellationToken ct) =>
        new PhraseSearch(query, termOf, blocks).MarkAll(into, ct);

    /// <summary>Whether a row below <see cref="End"/> has one of the query's phrases.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public bool IsIn(int row, CancellationToken ct)
    {
        foreach (var part in _parts)
        {
            var block = part.Block;
            if (row < block.FirstRow || row >= block.End)
            {
                continue;
            }

            // The cursors are confined to the row, so the search ends with it.
            var bounds = block.RowStarts.Slice(row - block.FirstRow, 2);
            PhraseWord[] words = [.. part.Words];
            foreach (ref var word in words.AsSpan())
            {
                word.At = Gallop(block.Positions, word.At, word.End, bounds[0]);
                word.End = Seek(block.Positions, word.At, word.End, bounds[1]);
            }

            if (Match(part, words, row - block.FirstRow, anchors: null, into: null, ct))
            {
                return true;
            }
        }

        return false;
    }

    private void MarkAll(BitSet into, CancellationToken ct)
    {
        foreach (var part in _parts)
        {
            using var anchors = PhraseBitmap.TryBuild(part.Words, part.Block, part.LastOffset, part.Slop, ct);
            Match(part, [.. part.Words], row: 0, anchors, into, ct);
        }
    }

    /// <returns>The words of the rarest token first, or null if the block has too few positions of a token.</returns>
    private static PhraseWord[]? WordsOf(Phrase phrase, uint[] terms, PositionBlock block)
    {
        var words = new List<PhraseWord>(terms.Length);
        for (var token = 0; token < terms.Length; token++)
        {
            var (start, end) = block.Find(terms[token]);
            var offsets = phrase.Tokens[token].Offsets;
            if (end - start < offsets.Length)
            {
                return null;
            }

            for (var i = 0; i < offsets.Length; i++)
            {
                words.Add(new PhraseWord(start, end, offsets[i], IsRepeat: i > 0));
            }
        }

        return [.. words.OrderBy(word => word.End - word.At)]; // Stable, so a token's words stay together.
    }

    /// <param name="words">The cursors, which are advanced.</param>
    /// <param name="into">Receives the matching rows. If null, the search stops at the first, and only then returns true.</param>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static bool Match(Part part, PhraseWord[] words, int row, PhraseBitmap? anchors, BitSet? into, CancellationToken ct)
    {
        var (block, _, lastOffset, slop) = part;
        var rowStarts = block.RowStarts;
        var positions = block.Positions;

        // Every match that is still to be found is in this row or a later one, and its highest anchor is at least this one.
        var highest = 0;
        while (true)
        {
            ct.ThrowIfCancellationRequested();
            highest = Math.Max(highest, rowStarts[row]);
            if (anchors is not null && into is not null)
            {
                highest = anchors.Next(highest, rowStarts[^1]);
                if (highest < 0)
                {
                    return false;
                }

                // The bitmap knows no rows, so it proves a match only if all positions in reach of an anchor are in this row.
                row = RowOf(rowStarts, row, highest);
                if (anchors.IsExact && anchors.Next(Math.Max(highest, rowStarts[row] + slop), rowStarts[row + 1] - lastOffset) >= 0)
                {
                    into.Set(block.FirstRow + row++);
                    continue;
                }
            }

            var lowest = int.MaxValue;
            var first = int.MaxValue;
            var last = 0;
            var position = 0;
            for (var i = 0; i < words.Length; i++)
            {
                ref var word = ref words[i];

                // Each repetition of a token needs its own position. Taking them in order loses no match.
                var earliest = word.IsRepeat ? position + 1 : rowStarts[row];
                word.At = Seek(positions, word.At, word.End, Math.Max(earliest, highest - slop + word.Offset));
                if (word.At == word.End)
                {
                    return false;
                }

                position = positions[word.At];
                highest = Math.Max(highest, position - word.Offset);
                lowest = Math.Min(lowest, position - word.Offset);
                first = Math.Min(first, position);
                last = Math.Max(last, position);
            }

            if (highest - lowest <= slop)
            {
                row = RowOf(rowStarts, row, last);
                if (first >= rowStarts[row])
                {
                    if (into is null)
                    {
                        return true;
                    }

                    into.Set(block.FirstRow + row++);
                }
            }
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int RowOf(ReadOnlySpan<int> rowStarts, int firstRow, int position) =>
        Seek(rowStarts, firstRow, rowStarts.Length, position + 1) - 1;

    /// <summary>The first index in at..end whose value is not below the target, or the end.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private static int Seek(ReadOnlySpan<int> values, int at, int end, int target)
    {
        // Most targets are near. Counting the smaller values finds them without an unpredictable branch.
        var lanes = Vector256<int>.Count;
        if (end - at >= lanes)
        {
            var smaller = Vector256.LessThan(Vector256.Create(values.Slice(at, lanes)), Vector256.Create(target));
            var skipped = BitOperations.PopCount(smaller.ExtractMostSignificantBits());
            if (skipped < lanes)
            {
                return at + skipped;
            }
        }

        return Gallop(values, at, end, target);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int Gallop(ReadOnlySpan<int> values, int at, int end, int target)
    {
        var count = 2 * Vector256<int>.Count;
        for (; count < end - at && values[at + count - 1] < target; count *= 2)
        {
            at += count;
        }

        for (count = Math.Min(count, end - at); count > 1; count -= count >> 1)
        {
            at += (count >> 1) & ((values[at + (count >> 1) - 1] - target) >> 31);
        }

        return at < end && values[at] < target ? at + 1 : at;
    }

    /// <summary>One phrase in one block.</summary>
    private readonly record struct Part(PositionBlock Block, PhraseWord[] Words, int LastOffset, int Slop);
}

/// <summary>A word of a phrase, with its cursor in <see cref="PositionBlock.Positions"/>.</summary>
/// <param name="IsRepeat">Whether the previous word has the same token, at a lower offset.</param>
internal record struct PhraseWord(int At, int End, int Offset, bool IsRepeat);
