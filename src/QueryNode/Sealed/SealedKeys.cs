using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.QueryNode.Segments;
using System.Runtime.CompilerServices;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// The primary key index of a sealed segment: rows sorted by key, then oldest first, for binary search. A delete probes every segment of
/// its shard, so most lookups miss. A min/max check and a Bloom filter reject misses early. Dense integer keys need no Bloom filter.
/// </summary>
internal sealed class SealedKeys
{
    /// <summary>The number of binary searches that <see cref="Mark"/> runs side by side.</summary>
    private const int BatchKeys = 128;

    private readonly Column _column;
    private readonly long[] _numbers = [];
    private readonly int[] _order;
    private readonly KeyBloomFilter? _filter;

    /// <summary>Whether the keys are integers without gaps or duplicates. The position of a key then needs no search.</summary>
    private readonly bool _isConsecutive;
    private long _searches;

    /// <param name="ticks">The commit tick of each row, or null if the rows are in tick order.</param>
    public SealedKeys(Column column, ReadOnlyMemory<long>? ticks = null)
    {
        _column = column;
        _order = Enumerable.Range(0, column.Count).ToArray();
        if (ticks is { } unordered)
        {
            // The sort by key is stable, so it keeps this order among the rows of a key.
            KeySort.Sort(new ScalarColumn<long>(FieldId.Timestamp, DataType.Int64, unordered), _order);
        }

        switch (column)
        {
            case ScalarColumn<long> numbers:
                _numbers = numbers.Values.ToArray();
                if (ticks is not null || !IsSorted(_numbers))
                {
                    KeySort.Sort(column, _order);
                    var values = numbers.Values.Span;
                    for (var i = 0; i < _order.Length; i++)
                    {
                        _numbers[i] = values[_order[i]];
                    }
                }

                _isConsecutive = IsConsecutive(_numbers);

                // Build the Bloom filter only if the keys fill less than half of their range.
                if (_numbers.Length > 0 && unchecked((ulong)(_numbers[^1] - _numbers[0])) >= 2UL * (ulong)_numbers.Length)
                {
                    _filter = new KeyBloomFilter(KeyBloomFilter.HashesOf(column));
                }

                break;
            case StringColumn texts:
                _column = texts.Pack();
                KeySort.Sort(_column, _order);
                _filter = new KeyBloomFilter(KeyBloomFilter.HashesOf(_column));
                break;
            default:
                throw MiniMilvusException.Corrupted($"unsupported primary key type {column.Type}");
        }
    }

    /// <summary>Keys are usually ascending already. Checking avoids a sort that takes tens of milliseconds.</summary>
    private static bool IsSorted(ReadOnlySpan<long> numbers)
    {
        for (var i = 1; i < numbers.Length; i++)
        {
            if (numbers[i - 1] > numbers[i])
            {
                return false;
            }
        }

        return true;
    }

    private static bool IsConsecutive(ReadOnlySpan<long> sorted)
    {
        for (var i = 1; i < sorted.Length; i++)
        {
            if (sorted[i] - sorted[i - 1] != 1)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Rows in key order.</summary>
    public ReadOnlySpan<int> Order => _order;

    public ReadOnlyMemory<int> OrderMemory => _order;

    public long Bytes => (12L * _numbers.Length) + (_numbers.Length == 0 ? 4L * _order.Length : 0) + (_filter?.Bytes ?? 0);

    /// <summary>The number of lookups that needed a binary search, as a measure of the cost of deletes.</summary>
    public long Searches => Interlocked.Read(ref _searches);

    /// <summary>Computes <see cref="Bytes"/> without sorting.</summary>
    public static long BytesOf(Column column)
    {
        var filterBytes = KeyBloomFilter.BytesFor(column.Count);
        if (column is not ScalarColumn<long> numbers)
        {
            return (4L * column.Count) + filterBytes;
        }

        var (min, max) = (long.MaxValue, long.MinValue);
        foreach (var number in numbers.Values.Span)
        {
            (min, max) = (Math.Min(min, number), Math.Max(max, number));
        }

        return (12L * column.Count) + (column.Count > 0 && unchecked((ulong)(max - min)) >= 2UL * (ulong)column.Count ? filterBytes : 0);
    }

    /// <summary>The rows of a key column that may be in the segment, or null for all.</summary>
    public int[]? Candidates(Column keys) => _filter?.Candidates(keys);

    /// <summary>The range of <see cref="Order"/> that holds a key's rows.</summary>
    public (int First, int End) Find(EncodedKey key)
    {
        var hash = KeyBloomFilter.HashOf(key);
        if (_order.Length == 0 || _filter?.MayHave(hash) == false || Compare(0, key) > 0 || Compare(_order.Length - 1, key) < 0)
        {
            return (0, 0);
        }

        Interlocked.Increment(ref _searches);
        var first = FirstAtOrAbove(key, 0, skipEqual: false);
        if (Compare(first, key) != 0)
        {
            return (first, first);
        }

        var isUnique = first + 1 == _order.Length || Compare(first + 1, key) != 0;
        return (first, isUnique ? first + 1 : FirstAtOrAbove(key, first, skipEqual: true));
    }

    /// <summary>Sets the bits of all rows of integer keys, in an empty bitmap of the whole segment.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Mark(ReadOnlySpan<long> keys, BitSet rows, CancellationToken ct)
    {
        if (_numbers is not [.., var max])
        {
            return;
        }

        var min = _numbers[0];
        Span<long> batch = stackalloc long[BatchKeys];
        Span<int> positions = stackalloc int[BatchKeys];
        for (var next = 0; next < keys.Length;)
        {
            ct.ThrowIfCancellationRequested();
            var count = 0;
            for (; next < keys.Length && count < BatchKeys; next++)
            {
                batch[count] = keys[next];
                count += keys[next] >= min & keys[next] <= max ? 1 : 0;
            }

            FindPositions(batch[..count], positions[..count]);
            for (var i = 0; i < count; i++)
            {
                // A bit is already set if the key is listed again.
                for (var at = positions[i]; at < _numbers.Length && _numbers[at] == batch[i] && !rows.Get(_order[at]); at++)
                {
                    rows.Set(_order[at]);
                }
            }
        }
    }

    /// <summary>
    /// Finds the first position at or above each key, which must be within the range of keys. The binary searches take each step
    /// together and without a branch, so that the processor overlaps their cache misses.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void FindPositions(ReadOnlySpan<long> keys, Span<int> positions)
    {
        var numbers = _numbers;
        if (_isConsecutive)
        {
            for (var i = 0; i < keys.Length; i++)
            {
                positions[i] = (int)(keys[i] - numbers[0]);
            }

            return;
        }

        positions.Clear();
        for (var length = numbers.Length; length > 1; length -= length / 2)
        {
            var half = length / 2;
            for (var i = 0; i < keys.Length; i++)
            {
                positions[i] += half * (numbers[positions[i] + half - 1] < keys[i] ? 1 : 0);
            }
        }
    }

    private int FirstAtOrAbove(EncodedKey key, int low, bool skipEqual)
    {
        for (var high = _order.Length; low < high;)
        {
            var middle = (low + high) >>> 1;
            var compared = Compare(middle, key);
            (low, high) = compared < 0 || (skipEqual && compared == 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private int Compare(int position, EncodedKey key) =>
        _numbers.Length > 0
            ? _numbers[position].CompareTo(key.Number)
            : _column.BytesAt(_order[position]).Span.SequenceCompareTo(key.Utf8);
}
