using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace MiniMilvus.Index.Postings;

/// <summary>
/// One bit for each position of a block. Bit b is set if every word of a phrase has an anchor from b − slop to b (see
/// <see cref="PhraseSearch"/>). Shifting and intersecting bitmaps has no unpredictable branches, so it beats cursors on frequent words.
/// </summary>
internal sealed class PhraseBitmap : IDisposable
{
    /// <summary>With a larger slop, most anchors reach into another row, and the cursors must check them anyway.</summary>
    private const int SlopMax = 24;

    /// <summary>Limits the memory of a search to two bitmaps of 512 KiB.</summary>
    private const int LengthMax = 2 * TextBlock.EntriesMax;

    /// <summary>In units of setting one bit: the cost of the cursors for each position of the rarest token.</summary>
    private const int CursorCost = 16;

    /// <summary>A pass over a bitmap handles this many bits in the time of setting one.</summary>
    private const int BitsPerCost = 256;

    /// <summary>The reach of a token is shifted by one word, so that it can begin before position 0.</summary>
    private const int Margin = 64;

    private readonly ulong[] _bits;

    private PhraseBitmap(int words) => _bits = ArrayPool<ulong>.Shared.Rent(words);

    /// <summary>False if the slop lets one position serve several words. A set bit is then only a candidate.</summary>
    public bool IsExact { get; private init; }

    /// <returns>Null if cursors alone are cheaper.</returns>
    public static PhraseBitmap? TryBuild(PhraseWord[] words, PositionBlock block, int lastOffset, int slop, CancellationToken ct)
    {
        var length = block.RowStarts[^1];
        var passes = (long)words.Length * (3 + BitOperations.Log2((uint)slop));
        var budget = ((long)CursorCost * (words[0].End - words[0].At)) - (passes * length / BitsPerCost);
        if (slop > SlopMax || length > LengthMax || budget <= 0 || words.Sum(CostOfMarking) >= budget)
        {
            return null;
        }

        var anchorWords = DensePositions.WordsFor(length);
        var reachWords = anchorWords + ((lastOffset + Margin) >> 6) + 2;
        var anchors = new PhraseBitmap(anchorWords) { IsExact = slop == 0 || !words.Any(word => word.IsRepeat) };
        using var scratch = new PhraseBitmap(reachWords);
        var reach = scratch._bits.AsSpan(0, reachWords);
        anchors._bits.AsSpan(0, anchorWords).Fill(ulong.MaxValue);
        for (var i = 0; i < words.Length; i++)
        {
            ct.ThrowIfCancellationRequested();
            var word = words[i];
            if (!word.IsRepeat)
            {
                reach.Clear();
                var positions = block.Positions[word.At..word.End];
                if (slop > 0 && i + 1 < words.Length && words[i + 1].IsRepeat)
                {
                    MarkNeighbors(reach[1..], positions, distanceMax: lastOffset + slop);
                }
                else if (block.FindBitmap(word.At) is { IsEmpty: false } bitmap)
                {
                    bitmap.CopyTo(reach[1..]);
                }
                else
                {
                    Mark(reach[1..], positions);
                }

                Widen(reach, slop);
            }

            Combine(anchors._bits.AsSpan(0, anchorWords), reach, Margin + word.Offset - slop, isUnion: false);
        }

        return anchors;

        long CostOfMarking(PhraseWord word) => word.IsRepeat || !block.FindBitmap(word.At).IsEmpty ? 0 : word.End - word.At;
    }

    /// <summary>The first set bit in start..end, or −1.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public int Next(int start, int end)
    {
        if (start >= end)
        {
            return -1;
        }

        var index = start >> 6;
        var word = _bits[index] & (ulong.MaxValue << start);
        while (word == 0 && index < end >> 6)
        {
            word = _bits[++index];
        }

        var bit = (index << 6) + BitOperations.TrailingZeroCount(word);
        return bit < end ? bit : -1;
    }

    public void Dispose() => ArrayPool<ulong>.Shared.Return(_bits);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Mark(Span<ulong> bits, ReadOnlySpan<int> positions)
    {
        // Neighbors in the list often share a word. Alternating between its halves lets two updates of memory overlap.
        var half = positions.Length / 2;
        for (var i = 0; i < positions.Length - half; i++)
        {
            var (low, high) = (positions[i], positions[half + i]);
            bits[low >> 6] |= 1UL << low;
            bits[high >> 6] |= 1UL << high;
        }
    }

    /// <summary>Marks the positions that are near another one, as those of a repeated token are in a match.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void MarkNeighbors(Span<ulong> bits, ReadOnlySpan<int> positions, int distanceMax)
    {
        var isNearPrevious = 0UL;
        for (var i = 0; i + 1 < positions.Length; i++)
        {
            var position = positions[i];
            var isNearNext = (ulong)((uint)(positions[i + 1] - position - distanceMax - 1) >> 31); // The sign bit, without a branch.
            bits[position >> 6] |= (isNearPrevious | isNearNext) << position;
            isNearPrevious = isNearNext;
        }

        bits[positions[^1] >> 6] |= isNearPrevious << positions[^1];
    }

    /// <summary>Also sets the bits up to the slop before each set bit.</summary>
    private static void Widen(Span<ulong> bits, int slop)
    {
        for (var width = 1; width <= slop; width *= 2)
        {
            Combine(bits[..^1], bits, Math.Min(width, slop + 1 - width), isUnion: true);
        }
    }

    /// <summary>Combines each bit b with the bit b + shift of the other bitmap, which may be the same memory.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Combine(Span<ulong> bits, ReadOnlySpan<ulong> other, int shift, bool isUnion)
    {
        other = other.Slice(shift >> 6, bits.Length + 1); // This checks the bounds of the loop.
        shift &= 63;
        ref var target = ref MemoryMarshal.GetReference(bits);
        ref var source = ref MemoryMarshal.GetReference(other);
        var i = 0;
        for (; i + Vector<ulong>.Count <= bits.Length; i += Vector<ulong>.Count)
        {
            var low = Vector.LoadUnsafe(ref source, (nuint)i) >>> shift;
            var high = Vector.LoadUnsafe(ref source, (nuint)i + 1) << 1 << (63 - shift); // A shift by 64 would be one by 0.
            var own = Vector.LoadUnsafe(ref target, (nuint)i);
            (isUnion ? own | low | high : own & (low | high)).StoreUnsafe(ref target, (nuint)i);
        }

        for (; i < bits.Length; i++)
        {
            var shifted = (other[i] >> shift) | (other[i + 1] << 1 << (63 - shift));
            bits[i] = isUnion ? bits[i] | shifted : bits[i] & shifted;
        }
    }
}
