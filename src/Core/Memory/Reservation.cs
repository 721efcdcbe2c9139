namespace MiniMilvus.Core.Memory;

/// <summary>Bytes of a <see cref="MemoryQuota"/>, held until disposal. It is thread-safe and may be disposed more than once.</summary>
public sealed class Reservation : IDisposable
{
    private readonly MemoryQuota _quota;
    private long _bytes;
    private bool _disposed;

    internal Reservation(MemoryQuota quota) => _quota = quota;

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Sets the size, even beyond the quota's limit. It does nothing after disposal, so late work cannot leak bytes.</summary>
    public void Resize(long bytes)
    {
        lock (_quota.Gate)
        {
            Add(bytes - _bytes);
        }
    }

    /// <summary>Like <see cref="Resize"/>, but by a difference, which may be negative.</summary>
    public void Add(long bytes)
    {
        lock (_quota.Gate)
        {
            if (!_disposed)
            {
                ArgumentOutOfRangeException.ThrowIfLessThan(bytes, -_bytes);
                Volatile.Write(ref _bytes, _bytes + bytes);
                _quota.Add(bytes);
            }
        }
    }

    /// <summary>Takes over the bytes of another reservation of the same quota, and disposes that one.</summary>
    public void Absorb(Reservation other)
    {
        if (other._quota != _quota || other == this)
        {
            throw new ArgumentException("Expected another reservation of the same quota.", nameof(other));
        }

        lock (_quota.Gate)
        {
            if (!_disposed)
            {
                Volatile.Write(ref _bytes, _bytes + Interlocked.Exchange(ref other._bytes, 0));
            }

            other.Dispose();
        }
    }

    public void Dispose()
    {
        lock (_quota.Gate)
        {
            Add(-_bytes);
            _disposed = true;
        }
    }
}
