using System.Numerics;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;

namespace MiniMilvus.Index.Bitmaps;

/// <summary>
/// A bitmap over rows 0..Length−1, packed into 64-bit words. Bits past the length are always zero, so counts need no mask. Not
/// synchronized: one thread fills it, then any number may read it. Binary operations require equal lengths.
/// </summary>
public sealed class BitSet
{
    private readonly ulong[] _words;

    /// <summary>Creates a bitmap of the given length with every bit equal to <paramref name="value"/>.</summary>
    public BitSet(int length, bool value = false)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        Length = length;
        _words = new ulong[(length + 63L) >> 6];
        if (value) SetRange(0, length, true);
    }

    private BitSet(int length, ulong[] words)
    {
        Length = length;
        _words = words;
    }

    /// <summary>The number of bits.</summary>
    public int Length { get; }

    /// <summary>The underlying 64-bit words. Row r is bit r % 64 of word r / 64.</summary>
    public ReadOnlySpan<ulong> Words => _words;

    /// <summary>Creates a bitmap from words; bits past the length are dropped.</summary>
    public static BitSet FromWords(ReadOnlySpan<ulong> words, int length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        ArgumentOutOfRangeException.ThrowIfNotEqual(words.Length, (int)((length + 63L) >> 6), nameof(words));
        var set = new BitSet(length, words.ToArray());
        set.ClearUnusedBits();
        return set;
    }

    /// <summary>Reads or writes one bit.</summary>
    public bool this[int row]
    {
        get => Get(row);
        set => Set(row, value);
    }

    /// <summary>The bit of a row.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool Get(int row)
    {
        if ((uint)row >= (uint)Length) ThrowRowOutOfRange(row);
        return (_words[row >> 6] >> row & 1) != 0;
    }

    /// <summary>Sets or clears the bit of a row.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void Set(int row, bool value = true)
    {
        if ((uint)row >= (uint)Length) ThrowRowOutOfRange(row);
        if (value) _words[row >> 6] |= 1UL << row;
        else _words[row >> 6] &= ~(1UL << row);
    }

    /// <summary>Sets or clears the rows first..first+count−1.</summary>
    public void SetRange(int first, int count, bool value = true)
    {
        CheckRange(first, count);
        if (count == 0) return;
        int last = first + count - 1, firstWord = first >> 6, lastWord = last >> 6;
        ulong firstMask = ulong.MaxValue << first, lastMask = ulong.MaxValue >> (63 - (last & 63));
        if (firstWord == lastWord)
        {
            SetMaskedBits(firstWord, firstMask & lastMask, value);
            return;
        }

        SetMaskedBits(firstWord, firstMask, value);
        _words.AsSpan(firstWord + 1, lastWord - firstWord - 1).Fill(value ? ulong.MaxValue : 0);
        SetMaskedBits(lastWord, lastMask, value);
    }

    /// <summary>Intersects this bitmap with the other, in place.</summary>
    public BitSet And(BitSet other) { TensorPrimitives.BitwiseAnd(_words, CheckSameLength(other)._words, _words); return this; }

    /// <summary>Sets every bit that is set in the other bitmap.</summary>
    public BitSet Or(BitSet other) { TensorPrimitives.BitwiseOr(_words, CheckSameLength(other)._words, _words); return this; }

    /// <summary>Clears every bit that is set in the other bitmap.</summary>
    public BitSet AndNot(BitSet other)
    {
        ulong[] removed = CheckSameLength(other)._words;
        for (int i = 0; i < removed.Length; i++) _words[i] &= ~removed[i];
        return this;
    }

    /// <summary>Inverts every bit.</summary>
    public BitSet Not()
    {
        TensorPrimitives.OnesComplement<ulong>(_words, _words);
        ClearUnusedBits();
        return this;
    }

    /// <summary>Clears every bit.</summary>
    public void Clear() => Array.Clear(_words);

    /// <summary>A separate copy.</summary>
    public BitSet Clone() => new(Length, (ulong[])_words.Clone());

    /// <summary>Returns a longer copy whose new bits equal <paramref name="value"/>.</summary>
    public BitSet Extend(int length, bool value)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(length, Length);
        var extended = new BitSet(length);
        _words.CopyTo(extended._words, 0);
        extended.SetRange(Length, length - Length, value);
        return extended;
    }

    /// <summary>How many bits are set.</summary>
    public int Count() => CountOf(_words);

    /// <summary>How many bits are set in the rows first..first+count−1.</summary>
    public int Count(int first, int count)
    {
        CheckRange(first, count);
        if (count == 0) return 0;
        int end = first + count, firstWord = first >> 6, lastWord = (end - 1) >> 6;
        int total = BitOperations.PopCount(WordWithin(firstWord, first, end));
        if (firstWord == lastWord) return total;
        return total + CountOf(_words.AsSpan((firstWord + 1)..lastWord)) + BitOperations.PopCount(WordWithin(lastWord, first, end));
    }

    /// <summary>The first set row at or after <paramref name="row"/>, or −1.</summary>
    public int NextSet(int row)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(row);
        if (row >= Length) return -1;
        int index = row >> 6;
        ulong word = _words[index] & ulong.MaxValue << row;
        if (word == 0)
        {
            int skipped = _words.AsSpan(index + 1).IndexOfAnyExcept(0UL);
            if (skipped < 0) return -1;
            index += 1 + skipped;
            word = _words[index];
        }

        return (index << 6) + BitOperations.TrailingZeroCount(word);
    }

    /// <summary>Enumerates the set rows in ascending order without allocating.</summary>
    public Enumerator GetEnumerator() => new(_words);

    /// <summary>Intersects the rows first..first+count−1 with the first <paramref name="count"/> of the given bits.</summary>
    internal void AndAt(int first, int count, ReadOnlySpan<ulong> bits)
    {
        int shift = first & 63;
        Span<ulong> aligned = _words.AsSpan(first >> 6, shift == 0 ? count >> 6 : 0);
        TensorPrimitives.BitwiseAnd(aligned, bits[..aligned.Length], aligned);
        for (int i = aligned.Length, word = (first >> 6) + i; i << 6 < count; i++, word++)
        {
            ulong cleared = ~bits[i] & (ulong.MaxValue >> Math.Max(0, 64 - count + (i << 6)));
            _words[word] &= ~(cleared << shift);
            if (shift > 0 && word + 1 < _words.Length) _words[word + 1] &= ~(cleared >> (64 - shift));
        }
    }

    /// <summary>Returns word number <paramref name="index"/>, keeping only the bits of rows first..end−1.</summary>
    internal ulong WordWithin(int index, int first, int end) => _words[index] & RangeMask(index, first, end);

    /// <summary>Returns a mask of the bits in word number <paramref name="index"/> that belong to rows first..end−1.</summary>
    internal static ulong RangeMask(int index, int first, int end)
    {
        ulong word = ulong.MaxValue;
        int start = index << 6;
        if (start < first) word &= ulong.MaxValue << first;
        if (end - start < 64) word &= ulong.MaxValue >> (64 - (end - start));
        return word;
    }

    /// <summary>The rows of one document are adjacent, so a vectorized search skips most of their bitmap.</summary>
    private static int CountOf(ReadOnlySpan<ulong> words)
    {
        int first = words.IndexOfAnyExcept(0UL), count = 0;
        if (first < 0) return 0;
        foreach (ulong word in words[first..(words.LastIndexOfAnyExcept(0UL) + 1)]) count += BitOperations.PopCount(word);
        return count;
    }

    private void SetMaskedBits(int index, ulong mask, bool value) => _words[index] = value ? _words[index] | mask : _words[index] & ~mask;

    private void ClearUnusedBits()
    {
        if ((Length & 63) != 0) _words[^1] &= ulong.MaxValue >> (64 - (Length & 63));
    }

    private BitSet CheckSameLength(BitSet other) => other.Length == Length
        ? other
        : throw new ArgumentException($"expected a bitmap of {Length} rows, found {other.Length}", nameof(other));

    private void CheckRange(int first, int count)
    {
        if (first < 0 || count < 0 || first > Length - count)
            throw new ArgumentOutOfRangeException(nameof(first), $"expected a range within {Length} rows, found {first} + {count}");
    }

    private void ThrowRowOutOfRange(int row) =>
        throw new ArgumentOutOfRangeException(nameof(row), row, $"expected a row below {Length}");

    /// <summary>Walks set rows in ascending order.</summary>
    public ref struct Enumerator
    {
        private readonly ReadOnlySpan<ulong> _words;
        private int _index;
        private ulong _remainingBits;

        internal Enumerator(ReadOnlySpan<ulong> words)
        {
            _words = words;
            _index = -1;
        }

        /// <summary>The current row.</summary>
        public int Current { get; private set; }

        /// <summary>Moves to the next set row.</summary>
        public bool MoveNext()
        {
            while (_remainingBits == 0)
            {
                if (++_index >= _words.Length) return false;
                _remainingBits = _words[_index];
            }

            Current = (_index << 6) + BitOperations.TrailingZeroCount(_remainingBits);
            _remainingBits &= _remainingBits - 1;
            return true;
        }
    }
}
