using System.Buffers;
using System.Numerics;
using System.Runtime.CompilerServices;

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
    private const int BitsPerCost = 128;

    private readonly ulong[] _bits;

    private PhraseBitmap(int words) => _bits = ArrayPool<ulong>.Shared.Rent(words);

    /// <returns>Null if cursors are cheaper, or if the slop would let one position serve several words.</returns>
    public static PhraseBitmap? TryBuild(PhraseWord[] words, PositionBlock block, int lastOffset, int slop, CancellationToken ct)
    {
        var length = block.RowStarts[^1];
        if (slop > SlopMax || length > LengthMax || (slop > 0 && words.Any(word => word.IsRepeat)))
        {
            return null;
        }

        var passes = (long)words.Length * (3 + BitOperations.Log2((uint)slop));
        var cost = words.Sum(word => word.IsRepeat ? 0L : word.End - word.At) + (passes * length / BitsPerCost);
        if (cost >= (long)CursorCost * (words[0].End - words[0].At))
        {
            return null;
        }

        var anchorWords = (length >> 6) + 1;
        var reachWords = anchorWords + ((lastOffset + slop) >> 6) + 2;
        var anchors = new PhraseBitmap(anchorWords);
        using var reach = new PhraseBitmap(reachWords);
        anchors._bits.AsSpan(0, anchorWords).Fill(ulong.MaxValue);
        foreach (var word in words)
        {
            ct.ThrowIfCancellationRequested();
            if (!word.IsRepeat)
            {
                MarkReach(reach._bits.AsSpan(0, reachWords), block.Positions[word.At..word.End], slop);
            }

            Combine(anchors._bits.AsSpan(0, anchorWords), reach._bits, word.Offset, isUnion: false);
        }

        return anchors;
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

    /// <summary>Sets the bits from each position to the slop after it.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void MarkReach(Span<ulong> bits, ReadOnlySpan<int> positions, int slop)
    {
        bits.Clear();

        // Neighbors in the list often share a word. Alternating between its halves lets two updates of memory overlap.
        var half = positions.Length / 2;
        for (var i = 0; i < positions.Length - half; i++)
        {
            var (low, high) = (positions[i] + slop, positions[half + i] + slop);
            bits[low >> 6] |= 1UL << low;
            bits[high >> 6] |= 1UL << high;
        }

        for (var width = 1; width <= slop; width *= 2)
        {
            Combine(bits[..^1], bits, Math.Min(width, slop + 1 - width), isUnion: true);
        }
    }

    /// <summary>Combines each bit b with the bit b + shift of the other bitmap, which may be the same memory.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static void Combine(Span<ulong> bits, ReadOnlySpan<ulong> other, int shift, bool isUnion)
    {
        other = other[(shift >> 6)..];
        shift &= 63;
        var i = 0;
        for (; i + Vector<ulong>.Count <= bits.Length; i += Vector<ulong>.Count)
        {
            // Two shifts, because a shift by 64 would be one by 0.
            var shifted = (new Vector<ulong>(other[i..]) >>> shift) | (new Vector<ulong>(other[(i + 1)..]) << 1 << (63 - shift));
            var own = new Vector<ulong>(bits[i..]);
            (isUnion ? own | shifted : own & shifted).CopyTo(bits[i..]);
        }

        for (; i < bits.Length; i++)
        {
            var shifted = (other[i] >> shift) | (other[i + 1] << 1 << (63 - shift));
            bits[i] = isUnion ? bits[i] | shifted : bits[i] & shifted;
        }
    }
}
