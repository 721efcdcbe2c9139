using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// The primary key index of a sealed segment: rows sorted by key, then oldest first, for binary search. A delete probes every segment of
/// its shard, so most lookups miss. A min/max check and a Bloom filter reject misses early. Dense integer keys need no Bloom filter.
/// </summary>
internal sealed class SealedKeys
{
    private readonly Column _column;
    private readonly long[] _numbers = [];
    private readonly int[] _order;
    private readonly KeyBloomFilter? _filter;
    private long _searches;

    /// <param name="ticks">The commit tick of each row, or null if the rows are in tick order.</param>
    public SealedKeys(Column column, ReadOnlyMemory<long>? ticks = null)
    {
        _column = column;
        var byAge = Comparer<int>.Create(
            (a, b) => ticks is { } t && t.Span[a] != t.Span[b] ? ((ulong)t.Span[a]).CompareTo((ulong)t.Span[b]) : a.CompareTo(b));
        _order = new int[column.Count];
        for (var i = 0; i < _order.Length; i++)
        {
            _order[i] = i;
        }

        switch (column)
        {
            case ScalarColumn<long> numbers:
                _numbers = numbers.Values.ToArray();
                if (!IsSorted(_numbers))
                {
                    Array.Sort(_numbers, _order);
                }

                SortTies(byAge);

                // Build the Bloom filter only if the keys fill less than half of their range.
                if (_numbers.Length > 0 && unchecked((ulong)(_numbers[^1] - _numbers[0])) >= 2UL * (ulong)_numbers.Length)
                {
                    _filter = new KeyBloomFilter(KeyBloomFilter.HashesOf(column));
                }

                break;
            case StringColumn texts:
                _column = texts.Pack();
                var values = _column.Packed!;
                Array.Sort(_order, (a, b) =>
                {
                    var byKey = values[a].Span.SequenceCompareTo(values[b].Span);
                    return byKey != 0 ? byKey : byAge.Compare(a, b);
                });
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

    /// <summary>Rows in key order.</summary>
    public ReadOnlySpan<int> Order => _order;

    public long Bytes => (12L * _numbers.Length) + (_numbers.Length == 0 ? 4L * _order.Length : 0) + (_filter?.Bytes ?? 0);

    /// <summary>The number of lookups that needed a binary search, as a measure of the cost of deletes.</summary>
    public long Searches => Interlocked.Read(ref _searches);

    /// <summary>The rows of a key column that may be in the segment, or null for all.</summary>
    public int[]? Candidates(Column keys) => _filter?.Candidates(keys);

    /// <summary>The range of <see cref="Order"/> that holds a key's rows.</summary>
    public (int First, int End) Find(PrimaryKey primaryKey)
    {
        var key = new Key(primaryKey.Number, primaryKey.Text is { } text ? Encoding.UTF8.GetBytes(text) : []);
        var hash = primaryKey.Text is null ? KeyBloomFilter.HashOf(key.Number) : KeyBloomFilter.HashOf(key.Utf8);
        if (_order.Length == 0 || _filter?.MayHave(hash) == false || Compare(0, key) > 0 || Compare(_order.Length - 1, key) < 0)
        {
            return (0, 0);
        }

        Interlocked.Increment(ref _searches);
        var first = FirstAtOrAbove(key, 0, skipEqual: false);
        return first == _order.Length || Compare(first, key) != 0 ? (first, first) : (first, FirstAtOrAbove(key, first, skipEqual: true));
    }

    private int FirstAtOrAbove(Key key, int low, bool skipEqual)
    {
        for (var high = _order.Length; low < high;)
        {
            var middle = (low + high) >>> 1;
            var compared = Compare(middle, key);
            (low, high) = compared < 0 || (skipEqual && compared == 0) ? (middle + 1, high) : (low, middle);
        }

        return low;
    }

    private int Compare(int position, Key key) =>
        _numbers.Length > 0
            ? _numbers[position].CompareTo(key.Number)
            : _column.BytesAt(_order[position]).Span.SequenceCompareTo(key.Utf8);

    // Orders the rows of each key oldest first, because Array.Sort is not stable.
    private void SortTies(IComparer<int> byAge)
    {
        for (var first = 0; first < _numbers.Length;)
        {
            var end = first + 1;
            while (end < _numbers.Length && _numbers[end] == _numbers[first])
            {
                end++;
            }

            if (end - first > 1)
            {
                Array.Sort(_order, first, end - first, byAge);
            }

            first = end;
        }
    }

    private readonly record struct Key(long Number, byte[] Utf8);
}
