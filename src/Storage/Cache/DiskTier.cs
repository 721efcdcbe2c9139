using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Cache;

/// <summary>
/// The index, space accounting and LRU eviction of cached files. A file counts against the limit from before its first byte is written
/// until it has been deleted. A pinned file is never deleted. A file that is not in the index is garbage once it is unpinned.
/// </summary>
/// <param name="source">Identifies the deployment whose objects are cached.</param>
/// <param name="sync">The cache's lock.</param>
internal sealed partial class DiskTier(IDisk disk, long bytesMax, uint source, Lock sync, TimeProvider time, ILogger logger)
{
    private static readonly TimeSpan s_retryAfter = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_spaceAgeMax = TimeSpan.FromSeconds(1);
    private readonly Dictionary<string, CachedFile> _index = new(StringComparer.Ordinal);

    /// <summary>In deletion order: garbage, then the least recently used.</summary>
    private readonly LinkedList<CachedFile> _unpinned = [];

    /// <summary>Serializes reservations, so that space goes to the download that freed it.</summary>
    private readonly AsyncGate _reserving = new();

    private long _capacity, _usedBytes, _pinnedBytes, _unwrittenBytes, _serial, _evictions, _damagedFiles;
    private long? _failedAt, _measuredAt;
    private bool _isListed, _wasInvalidated;

    public long Capacity
    {
        get
        {
            lock (sync)
            {
                return IsPaused ? 0 : _capacity;
            }
        }
    }

    /// <summary>The caller holds the lock.</summary>
    public CacheStatistics Statistics => new()
    {
        DiskBytes = _usedBytes, DiskBytesMax = Capacity, Evictions = _evictions, DamagedFiles = _damagedFiles,
        HasDisk = true, IsDiskFailing = IsPaused,
    };

    private bool IsPaused => _failedAt is { } at && time.GetElapsedTime(at) < s_retryAfter;

    /// <summary>Whether a download is worth starting, before the object's size is known.</summary>
    public bool MayAccept(string key) => Capacity > Volatile.Read(ref _pinnedBytes) && CachedFile.CanName(key);

    public CachedFile? TryPin(string key)
    {
        lock (sync)
        {
            return _index.TryGetValue(key, out var file) ? Pin(file) : null;
        }
    }

    public void Unpin(CachedFile file)
    {
        FileView? mapping;
        lock (sync)
        {
            if (--file.Pins > 0)
            {
                return;
            }

            (mapping, file.Mapping) = (file.Mapping, null);
            _pinnedBytes -= file.DiskBytes;
            if (IsIndexed(file))
            {
                _unpinned.AddLast(file.Node);
            }
            else
            {
                _unpinned.AddFirst(file.Node);
            }
        }

        mapping?.Dispose();
    }

    /// <summary>Makes a complete file visible, replacing any older one. The caller holds the lock.</summary>
    public void Publish(CachedFile file)
    {
        if (_index.TryGetValue(file.Key, out var older))
        {
            Drop(older);
        }

        _index[file.Key] = file;
    }

    /// <summary>The caller holds the lock.</summary>
    public void Invalidate(string prefix)
    {
        _wasInvalidated = true;
        _index.Values.Where(f => f.Key.StartsWith(prefix, StringComparison.Ordinal)).ToList().ForEach(f => Drop(f));
    }

    public void Discard(Func<IReadOnlyList<string>, IEnumerable<string>> findObsolete)
    {
        List<string> keys;
        lock (sync)
        {
            keys = [.. _index.Keys];
        }

        foreach (var key in findObsolete(keys))
        {
            lock (sync)
            {
                _ = _index.TryGetValue(key, out var file) && Drop(file);
            }
        }
    }

    /// <summary>Deletes garbage, and shrinks the cache if other files have filled the disk.</summary>
    public async ValueTask TrimAsync(CancellationToken ct) => await TryReserveAsync(0, ct);

    private async ValueTask<bool> TryReserveAsync(long bytes, CancellationToken ct)
    {
        using var turn = await _reserving.EnterAsync(ct);
        try
        {
            await ListOnceAsync(ct);
            await disk.CreateFolderAsync(CachedFile.Folder, ct); // The folder may be deleted at any time.
            MeasureSpace();
            while (NextVictim(bytes) is { } victim)
            {
                await DeleteAsync(victim, ct);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Pause(e);
            return false;
        }

        lock (sync)
        {
            var fits = _usedBytes + bytes <= Capacity;
            if (fits)
            {
                _usedBytes += bytes;
                _pinnedBytes += bytes;
                Interlocked.Add(ref _unwrittenBytes, bytes);
            }

            return fits;
        }
    }

    private async ValueTask ListOnceAsync(CancellationToken ct)
    {
        if (_isListed)
        {
            return;
        }

        var names = await disk.ListFilesAsync(CachedFile.Folder, ct);
        lock (sync)
        {
            foreach (var file in names.Select(CachedFile.Parse).OfType<CachedFile>().OrderBy(f => f.Serial))
            {
                _serial = file.Serial;
                _usedBytes += file.DiskBytes;

                // If the listing failed at startup, these files may have missed an invalidation.
                if (file.Checksum is not null && file.Source == source && !_wasInvalidated)
                {
                    Publish(file);
                    _unpinned.AddLast(file.Node);
                }
                else
                {
                    _unpinned.AddFirst(file.Node);
                }
            }
        }

        _isListed = true;
    }

    private void MeasureSpace()
    {
        if (_measuredAt is { } at && time.GetElapsedTime(at) < s_spaceAgeMax)
        {
            return;
        }

        var written = _usedBytes - Interlocked.Read(ref _unwrittenBytes);
        var (free, total) = disk.Space();

        // More than the threshold at which a log on the same disk applies backpressure.
        var headroom = Math.Min((2L << 30) + (total / 20), total / 2);
        lock (sync)
        {
            (_capacity, _measuredAt) = (Math.Clamp(written + free - headroom, 0, bytesMax), time.GetTimestamp());
        }
    }

    private CachedFile? NextVictim(long neededBytes)
    {
        lock (sync)
        {
            // Nothing is evicted for a file that would not fit anyway.
            var target = _pinnedBytes + neededBytes <= _capacity ? _capacity - neededBytes : _capacity;
            if (_unpinned.First?.Value is not { } file || (IsIndexed(file) && _usedBytes <= target))
            {
                return null;
            }

            _evictions += Drop(file) ? 1 : 0;
            _unpinned.Remove(file.Node);
            return file;
        }
    }

    private async ValueTask DeleteAsync(CachedFile file, CancellationToken ct)
    {
        try
        {
            await disk.DeleteFileAsync(file.PathWith(null), ct); // After a failed rename, either name may exist.
            await disk.DeleteFileAsync(file.Path, ct);
            lock (sync)
            {
                _usedBytes -= file.DiskBytes;
            }
        }
        catch
        {
            lock (sync)
            {
                _unpinned.AddLast(file.Node); // Last, so that it does not block other deletions.
            }

            throw;
        }
    }

    private CachedFile Pin(CachedFile file)
    {
        if (file.Pins++ == 0)
        {
            _unpinned.Remove(file.Node);
            _pinnedBytes += file.DiskBytes;
        }

        return file;
    }

    private bool IsIndexed(CachedFile file) => _index.GetValueOrDefault(file.Key) == file;

    private bool Drop(CachedFile file)
    {
        if (file.Pins == 0)
        {
            _unpinned.Remove(file.Node);
            _unpinned.AddFirst(file.Node);
        }

        return IsIndexed(file) && _index.Remove(file.Key);
    }

    /// <summary>Stops downloads for a while. Cached files are still read.</summary>
    private void Pause(Exception failure)
    {
        lock (sync)
        {
            if (_failedAt is null)
            {
                LogFailure(logger, s_retryAfter, failure.Message);
            }

            _failedAt = time.GetTimestamp();
        }
    }

    [LoggerMessage(8001, LogLevel.Warning, "cannot write to the disk cache; retrying every {Interval}, repeats are suppressed: {Reason}")]
    private static partial void LogFailure(ILogger logger, TimeSpan interval, string reason);
}
