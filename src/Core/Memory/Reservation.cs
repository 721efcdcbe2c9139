namespace MiniMilvus.Core.Memory;

/// <summary>
/// Bytes of a <see cref="MemoryQuota"/>, held until disposal. It is thread-safe, and growing it takes no lock. Once disposed it stays
/// empty, so work that finishes late cannot leak bytes.
/// </summary>
public sealed class Reservation : IDisposable
{
    private const long Disposed = -1;
    private readonly MemoryQuota _quota;
    private long _bytes;

    /// <param name="bytes">Already added to the quota.</param>
    internal Reservation(MemoryQuota quota, long bytes)
    {
        (_quota, _bytes) = (quota, bytes);
        quota.CountReservations(1);
    }

    public long Bytes => Math.Max(0, Volatile.Read(ref _bytes));

    /// <summary>Sets the size, even beyond the quota's limit.</summary>
    public void Resize(long bytes) => _quota.Add(Update(bytes, isRelative: false));

    /// <summary>Like <see cref="Resize"/>, but by a difference, which may be negative.</summary>
    public void Add(long bytes) => _quota.Add(Update(bytes, isRelative: true));

    /// <summary>Adds the bytes if they fit in the quota.</summary>
    public bool TryAdd(long bytes)
    {
        if (!_quota.TryAdd(bytes))
        {
            return false;
        }

        Adopt(bytes);
        return true;
    }

    /// <summary>Like <see cref="TryAdd"/>, but limited to an equal share of the quota for each of its reservations.</summary>
    public bool TryAddWithinShare(long bytes) => Bytes + bytes <= _quota.EqualShare && TryAdd(bytes);

    /// <summary>Takes over the bytes of another reservation of the same quota, and disposes that one.</summary>
    public void Absorb(Reservation other) => Adopt(other._quota == _quota && other != this
        ? other.Close()
        : throw new ArgumentException("Expected another reservation of the same quota.", nameof(other)));

    public void Dispose() => _quota.Add(-Close());

    /// <summary>Takes bytes that the quota already counts. After disposal, it releases them.</summary>
    private void Adopt(long bytes) => _quota.Add(Update(bytes, isRelative: true) - bytes);

    /// <returns>The change in size.</returns>
    private long Update(long bytes, bool isRelative)
    {
        while (Volatile.Read(ref _bytes) is var before and not Disposed)
        {
            var after = isRelative ? before + bytes : bytes;
            ArgumentOutOfRangeException.ThrowIfNegative(after, nameof(bytes));
            if (Interlocked.CompareExchange(ref _bytes, after, before) == before)
            {
                return after - before;
            }
        }

        return 0;
    }

    private long Close()
    {
        var bytes = Interlocked.Exchange(ref _bytes, Disposed);
        _quota.CountReservations(bytes == Disposed ? 0 : -1);
        return Math.Max(0, bytes);
    }
}
