using System.Buffers;
using System.Text;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Cache;

/// <summary>
/// A read-through cache of immutable objects, with a memory tier and a disk tier. A hit sends no request to the bucket, so callers verify
/// what they read against the catalog and call <see cref="Invalidate"/> on a mismatch. Returned bytes are shared and must not be modified.
/// </summary>
public sealed partial class CachingObjectStore : IObjectStore, IDisposable
{
    /// <summary>The most requests that the cache has in flight.</summary>
    public const int RequestsMax = 256;

    private static readonly TimeSpan s_trimInterval = TimeSpan.FromSeconds(5);
    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _closing = new();

    /// <summary>Serializes a whole read and a mapping of one object, so that the second finds the first one's file.</summary>
    private readonly KeyedGate _objects = new();

    private readonly BucketReader _reader;
    private readonly MemoryTier _memory;
    private readonly DiskTier? _disk;
    private long _hits, _misses;

    private CachingObjectStore(IObjectStore bucket, string deployment, IDisk? disk, CacheOptions options, TimeProvider time, ILogger logger)
    {
        Memory = new MemoryQuota(options.MemoryBytesMax);
        (Bucket, _reader, _memory) = (bucket, new BucketReader(bucket), new MemoryTier(Memory, time));
        _disk = disk is null || options.DiskBytesMax <= 0
            ? null
            : new DiskTier(disk, options.DiskBytesMax, Crc32C.Of(Encoding.UTF8.GetBytes(deployment)), _lock, time, logger);
    }

    /// <summary>The underlying store, for mutable objects.</summary>
    public IObjectStore Bucket { get; }

    /// <summary>The quota of the memory tier.</summary>
    public MemoryQuota Memory { get; }

    /// <summary>What the disk tier can hold now: 0 if it is absent or failing, and less than its limit if space is short.</summary>
    public long DiskBytesMax => _disk?.Capacity ?? 0;

    /// <summary>Like <see cref="DiskBytesMax"/>, but 0 if the disk's views have turned out to be heap copies.</summary>
    public long MappedBytesMax => _disk is { CanMap: true } ? _disk.Capacity : 0;

    public bool MapsViews => false;

    /// <summary>Selects the cached files to delete at each trim. Otherwise, deleted rows would stay until the cache is full.</summary>
    internal Func<IReadOnlyList<string>, IEnumerable<string>> FindObsolete { get; set; } = _ => [];

    public CacheStatistics Statistics
    {
        get
        {
            lock (_lock)
            {
                return (_disk?.Statistics ?? default) with
                {
                    Hits = _hits, Misses = _misses, Requests = _reader.Requests, FetchedBytes = _reader.Bytes, MemoryBytes = Memory.Used,
                };
            }
        }
    }

    /// <summary>
    /// Lists the cached files without reading them, and deletes those of any other deployment, where the same keys name different objects.
    /// A failing disk is not an error.
    /// </summary>
    /// <param name="disk">Null for a diskless cache. Only one cache at a time may use it.</param>
    public static async ValueTask<CachingObjectStore> OpenAsync(
        IObjectStore bucket, string deployment, IDisk? disk, CacheOptions options, TimeProvider time, ILogger logger, CancellationToken ct)
    {
        var cache = new CachingObjectStore(bucket, deployment, disk, options, time, logger);
        await cache.TrimAsync(ct);
        _ = cache.TrimPeriodicallyAsync(time, cache._closing.Token);
        return cache;
    }

    /// <summary>
    /// Returns a verified mapping of the object, downloading it if necessary, or null if the disk tier cannot take it. The file is pinned
    /// until the view is disposed.
    /// </summary>
    public ValueTask<FileView?> TryMapAsync(string key, CancellationToken ct) => _disk is null
        ? default
        : ShareAsync(CacheKey.Mapping(key), MapAsync, f => f.MappedFile is { } file ? Count(f.IsHit, _disk.View(file)) : null, ct);

    public async ValueTask<FileView> ViewAsync(string key, CancellationToken ct) =>
        await TryMapAsync(key, ct) ?? FileView.Of(await GetAsync(key, ct));

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        ShareAsync(CacheKey.Whole(key), ReadWholeAsync, f => Count(f.IsHit, f.Content), ct);

    /// <summary>The caller verifies the range. It never waits for a download of the whole object.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        ArgumentOutOfRangeException.ThrowIfNegative(bytes);
        return _disk is not null && await _disk.TryReadAsync(key, offset, bytes, ct) is { } content
            ? Count(isHit: true, content)
            : await ShareAsync(new CacheKey(key, offset, bytes), ReadRangeAsync, f => Count(f.IsHit, f.Content), ct);
    }

    public async ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
    {
        var info = await Bucket.PutAsync(key, content, condition, ct);
        Invalidate(key);
        return info;
    }

    public async ValueTask DeleteAsync(string key, CancellationToken ct)
    {
        await Bucket.DeleteAsync(key, ct);
        Invalidate(key);
    }

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => Bucket.HeadAsync(key, ct);

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => Bucket.ListAsync(prefix, ct);

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, string after, CancellationToken ct) => Bucket.ListAsync(prefix, after, ct);

    /// <summary>Cancels the fetches in flight. The files remain for the next start, and open views stay valid.</summary>
    public void Dispose()
    {
        _closing.Cancel();
        List<Fetch> running;
        lock (_lock)
        {
            running = [.. _fetches.Values];
            running.ForEach(Abandon);
        }

        running.ForEach(f => f.Cancellation.Cancel());
    }

    private async Task MapAsync(Fetch fetch, CancellationToken ct)
    {
        var (key, disk) = (fetch.Key.Object, _disk!);
        using var turn = await _objects.EnterAsync(key, ct);
        if (disk.TryPin(key) is { } cached && await disk.TryMapAsync(cached, ct))
        {
            (fetch.MappedFile, fetch.IsHit) = (cached, true);
        }
        else if (disk.MayAccept(key) && await _reader.TryDownloadAsync(key, disk, ct) is { } file)
        {
            UnlessStale(fetch, () => disk.Publish(file));
            fetch.MappedFile = await disk.TryMapAsync(file, ct) ? file : null;
        }
    }

    private async Task ReadWholeAsync(Fetch fetch, CancellationToken ct)
    {
        if (TryReadMemory(fetch))
        {
            return;
        }

        var key = fetch.Key.Object;
        using var turn = await _objects.EnterAsync(key, ct);
        if (_disk is not null && await _disk.TryReadAsync(key, 0, long.MaxValue, ct) is { } cached)
        {
            (fetch.Content, fetch.IsHit) = (cached, true);
        }
        else
        {
            fetch.Content = await _reader.GetAsync(key, ct);
            if (_disk is not null && await _disk.TryWriteAsync(key, fetch.Content.Length, write => write(fetch.Content), ct) is { } file)
            {
                UnlessStale(fetch, () => _disk.Publish(file));
                _disk.Unpin(file);
            }
        }

        UnlessStale(fetch, () => _memory.Add(fetch.Key, fetch.Content));
    }

    private async Task ReadRangeAsync(Fetch fetch, CancellationToken ct)
    {
        if (!TryReadMemory(fetch))
        {
            fetch.Content = await _reader.GetRangeAsync(fetch.Key.Object, fetch.Key.Offset, fetch.Key.Bytes, ct);
            UnlessStale(fetch, () => _memory.Add(fetch.Key, fetch.Content));
        }
    }

    private bool TryReadMemory(Fetch fetch)
    {
        lock (_lock)
        {
            fetch.IsHit = _memory.TryGet(fetch.Key, out var content);
            fetch.Content = content;
            return fetch.IsHit;
        }
    }

    private T Count<T>(bool isHit, T result)
    {
        Interlocked.Increment(ref isHit ? ref _hits : ref _misses);
        return result;
    }

    private async Task TrimPeriodicallyAsync(TimeProvider time, CancellationToken ct)
    {
        while (true)
        {
            await Task.Delay(s_trimInterval, time, ct);
            await TrimAsync(ct);
        }
    }

    private ValueTask TrimAsync(CancellationToken ct)
    {
        lock (_lock)
        {
            _memory.Trim();
        }

        _disk?.Discard(FindObsolete);
        return _disk?.TrimAsync(ct) ?? default;
    }
}
