using System.Buffers;
using System.Collections.Immutable;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.Index.Filters;

/// <summary>Builds a segment's bitmap of matching rows, batch by batch. Single-use and not thread-safe.</summary>
/// <param name="seed">The seed for random_sample.</param>
/// <param name="find">The text index lookup, if any.</param>
public sealed class PredicateBitmap(ColumnPredicate predicate, int rowsMax, ulong seed = 0, FindWords? find = null)
{
    private readonly KnownWords? _textLookups = find is null ? null : new KnownWords(find);
    private readonly ulong[] _words = new ulong[ColumnPredicate.WordsFor(rowsMax)];

    /// <summary>Rows appended so far.</summary>
    public int Rows { get; private set; }

    /// <summary>Evaluates the predicate on the first <paramref name="rows"/> rows of a batch and appends one bit per row.</summary>
    public void Append(ImmutableArray<Column> columns, int rows, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(rows, rowsMax - Rows);
        int wordCount = ColumnPredicate.WordsFor(rows), shift = Rows & 63, firstWord = Rows >> 6;
        if (shift == 0)
        {
            predicate.Evaluate(columns, rows, _words.AsSpan(firstWord, wordCount), seed, Rows, _textLookups, default, cancellationToken);
        }
        else
        {
            ulong[] rented = ArrayPool<ulong>.Shared.Rent(wordCount);
            Span<ulong> bits = rented.AsSpan(0, wordCount);
            predicate.Evaluate(columns, rows, bits, seed, Rows, _textLookups, default, cancellationToken);
            for (int i = 0; i < bits.Length; i++)
            {
                _words[firstWord + i] |= bits[i] << shift;
                ulong carry = bits[i] >> (64 - shift);
                // Bits past the last row are zero, so nothing carries beyond the last word.
                if (carry != 0) _words[firstWord + i + 1] |= carry;
            }

            ArrayPool<ulong>.Shared.Return(rented);
        }

        Rows += rows;
    }

    /// <summary>The bitmap of the rows appended.</summary>
    public BitSet ToBitSet() => BitSet.FromWords(_words.AsSpan(0, ColumnPredicate.WordsFor(Rows)), Rows);
}
