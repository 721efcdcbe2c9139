using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Cache;

/// <summary>Sends the cache's requests to the bucket, and bounds their number and the memory that downloads use.</summary>
internal sealed class BucketReader(IObjectStore bucket)
{
    public const int ChunkBytes = 4 << 20;
    private readonly MemoryQuota _chunks = new(4);
    private readonly MemoryQuota _inFlight = new(CachingObjectStore.RequestsMax);

    /// <summary>Leaves the other half of the requests to range reads.</summary>
    private readonly MemoryQuota _wholeObjects = new(CachingObjectStore.RequestsMax / 2);

    private long _requests, _bytes;

    public long Requests => Interlocked.Read(ref _requests);

    public long Bytes => Interlocked.Read(ref _bytes);

    public async ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct)
    {
        using var permit = await _wholeObjects.ReserveAsync(1, ct);
        return Count(await SendAsync(() => bucket.GetAsync(key, ct), ct));
    }

    public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        Count(await SendAsync(() => bucket.GetRangeAsync(key, offset, bytes, ct), ct));

    /// <summary>Asks for the object's size only if the first chunk is full, so a small object takes one round trip.</summary>
    public async ValueTask<CachedFile?> TryDownloadAsync(string key, DiskTier disk, CancellationToken ct)
    {
        using var permit = await _chunks.ReserveAsync(1, ct);
        var first = await GetRangeAsync(key, 0, ChunkBytes, ct);
        var bytes = first.Length < ChunkBytes
            ? first.Length
            : (await SendAsync(() => bucket.HeadAsync(key, ct), ct) ?? throw ObjectKeys.NotFound(key)).Bytes;
        return await disk.TryWriteAsync(key, bytes, async write =>
        {
            await write(RequireLength(key, first, bytes));
            first = default;
            permit.Dispose();
            await CopyRestAsync(key, bytes, write, ct);
        }, ct);
    }

    /// <summary>Fetches chunks in parallel and writes them in order. Permits are taken in that order too, which avoids deadlock.</summary>
    private async Task CopyRestAsync(string key, long bytes, ChunkWriter write, CancellationToken ct)
    {
        var (last, hasFailed) = (Task.CompletedTask, false);
        try
        {
            for (long offset = ChunkBytes; offset < bytes && !hasFailed; offset += ChunkBytes)
            {
                last = CopyAsync(offset, last, await _chunks.ReserveAsync(1, ct));
            }
        }
        finally
        {
            await last;
        }

        async Task CopyAsync(long offset, Task previous, Reservation permit)
        {
            try
            {
                var chunk = hasFailed ? default : await GetRangeAsync(key, offset, Math.Min(ChunkBytes, bytes - offset), ct);
                await previous;
                await write(RequireLength(key, chunk, bytes - offset));
            }
            catch
            {
                hasFailed = true;
                await previous; // No write may outlive the download.
                throw;
            }
            finally
            {
                permit.Dispose();
            }
        }
    }

    private static ReadOnlyMemory<byte> RequireLength(string key, ReadOnlyMemory<byte> chunk, long remainingBytes) =>
        chunk.Length == Math.Min(ChunkBytes, remainingBytes)
            ? chunk
            : throw MiniMilvusException.Unavailable(
                $"download of '{key}': expected a chunk of {Math.Min(ChunkBytes, remainingBytes)} bytes, found {chunk.Length}");

    private async ValueTask<T> SendAsync<T>(Func<ValueTask<T>> request, CancellationToken ct)
    {
        using var permit = await _inFlight.ReserveAsync(1, ct);
        Interlocked.Increment(ref _requests);
        return await request();
    }

    private ReadOnlyMemory<byte> Count(ReadOnlyMemory<byte> content)
    {
        Interlocked.Add(ref _bytes, content.Length);
        return content;
    }
}
