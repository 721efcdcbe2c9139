using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Bitmaps;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// Finds the rows of a key in a sealed segment, whose keys need not be sorted yet. A search needs no key index, so a restart builds none.
/// The first lookups scan the keys' hashes. Once the scans have cost about as much as a sort, <see cref="SealedKeys"/> replaces them.
/// </summary>
internal sealed class KeyLookup
{
    internal const int ScansMax = 512;

    private readonly Column _column;
    private readonly ReadOnlyMemory<long>? _ticks;
    private readonly Lock _gate = new();
    private volatile SealedKeys? _sorted;
    private volatile Hashes? _hashes;
    private int _scans;

    /// <param name="ticks">The commit tick of each row, or null if the rows are in tick order.</param>
    public KeyLookup(Column column, ReadOnlyMemory<long>? ticks, bool defersSort)
    {
        (_column, _ticks) = (column, ticks);
        Bytes = defersSort ? SealedKeys.BytesOf(column) : Sorted.Bytes;
    }

    public long Bytes { get; }

    public bool IsSorted => _sorted is not null;

    public SealedKeys Sorted => _sorted ?? Sort();

    /// <inheritdoc cref="SealedKeys.Candidates"/>
    public int[]? Candidates(Column keys) => HashesIfUnsorted() is { } hashes ? hashes.Filter.Candidates(keys) : Sorted.Candidates(keys);

    /// <summary>The rows of a key, oldest first.</summary>
    public ReadOnlySpan<int> RowsOf(EncodedKey key)
    {
        if (HashesIfUnsorted() is { } hashes && Scan(hashes, key) is { } rows)
        {
            return rows;
        }

        var (first, end) = Sorted.Find(key);
        return Sorted.Order[first..end];
    }

    /// <summary>Sets the bits of all rows of the keys, in an empty bitmap of the whole segment.</summary>
    public void Mark(Column keys, BitSet rows, CancellationToken ct)
    {
        if (keys is ScalarColumn<long> numbers && (IsSorted || keys.Count > ScansMax))
        {
            Sorted.Mark(numbers.Values.Span, rows, ct);
            return;
        }

        for (var i = 0; i < keys.Count; i++)
        {
            ct.ThrowIfCancellationRequested();
            foreach (var row in RowsOf(EncodedKey.Of(keys, i)))
            {
                if (rows.Get(row))
                {
                    break; // The key is listed again.
                }

                rows.Set(row);
            }
        }
    }

    /// <returns>Null if it is time to sort.</returns>
    private int[]? Scan(Hashes hashes, EncodedKey key)
    {
        var hash = KeyBloomFilter.HashOf(key);
        if (!hashes.Filter.MayHave(hash))
        {
            return [];
        }

        if (Interlocked.Increment(ref _scans) > ScansMax)
        {
            return null;
        }

        var rows = new List<int>();
        for (var row = -1; (row = Array.IndexOf(hashes.OfRows, hash, row + 1)) >= 0;)
        {
            if (EncodedKey.Of(_column, row).CompareTo(key) == 0)
            {
                rows.Add(row);
            }
        }

        if (rows.Count > ScansMax)
        {
            return null; // Each lookup of this key would list its whole history.
        }

        return _ticks is { } ticks ? [.. rows.OrderBy(row => ticks.Span[row])] : [.. rows];
    }

    private Hashes? HashesIfUnsorted()
    {
        if (_sorted is null && _hashes is null)
        {
            lock (_gate)
            {
                _hashes ??= _sorted is null ? new Hashes(KeyBloomFilter.HashesOf(_column)) : null;
            }
        }

        return _hashes;
    }

    private SealedKeys Sort()
    {
        lock (_gate)
        {
            _sorted ??= new SealedKeys(_column, _ticks);
            _hashes = null;
            return _sorted;
        }
    }

    private sealed record Hashes(uint[] OfRows)
    {
        public KeyBloomFilter Filter { get; } = new(OfRows);
    }
}
