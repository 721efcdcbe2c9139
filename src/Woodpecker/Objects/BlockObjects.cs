using System.Buffers;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Reads and writes block objects with retries. Only the first conditional put to a key succeeds, which both orders the blocks and fences
/// old writers. If the reply to a put is lost, its retry gets a conflict; comparing the stored bytes then shows whether the first attempt
/// succeeded (W14).
/// </summary>
internal sealed class BlockObjects(IObjectStore store, WoodpeckerOptions options, TimeProvider time)
{
    private const int ConcurrentDeletesMax = 16;

    private readonly Retry _retry = options.ObjectRetry(time);

    /// <summary>If set, a put waits for space while <see cref="IsOpen"/> holds.</summary>
    public SpaceWait? Space { get; init; }

    public Func<bool> IsOpen { get; set; } = () => false;

    /// <summary>Durably creates the object. Returns false if the key already holds different content.</summary>
    public async ValueTask<bool> TryPutAsync(string key, ReadOnlySequence<byte> bytes, CancellationToken ct)
    {
        try
        {
            await _retry.RunAsync(key, token => SendAsync(key, bytes, PutCondition.Absent, token), ct);
            return true;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict)
        {
            var found = await GetAsync(key, ct);
            return found is { } existing && existing.Span.SequenceEqual(bytes.ToArray());
        }
    }

    /// <summary>Writes durably and unconditionally. The key must be unique to the caller, so that retries are harmless (W14).</summary>
    public async ValueTask PutAsync(string key, ReadOnlySequence<byte> bytes, CancellationToken ct) =>
        await _retry.RunAsync(key, token => SendAsync(key, bytes, PutCondition.Always, token), ct);

    /// <summary>Returns null if the object is absent. A store failure is never reported as absence (W11).</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetAsync(string key, CancellationToken ct) =>
        GetOrNullAsync(key, token => store.GetAsync(key, token), ct);

    /// <summary>Gets a block's header, which may be incomplete; null if the object is absent.</summary>
    public ValueTask<ReadOnlyMemory<byte>?> GetHeaderAsync(string key, CancellationToken ct) =>
        GetRangeAsync(key, 0, BlockHeader.Bytes, ct);

    public ValueTask<ReadOnlyMemory<byte>?> GetRangeAsync(string key, long offset, int bytes, CancellationToken ct) =>
        GetOrNullAsync(key, token => store.GetRangeAsync(key, offset, bytes, token), ct);

    private async ValueTask<ReadOnlyMemory<byte>?> GetOrNullAsync(
        string key, Func<CancellationToken, ValueTask<ReadOnlyMemory<byte>>> get, CancellationToken ct)
    {
        try
        {
            return await _retry.RunAsync(key, get, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
    }

    /// <summary>Gets an object without retries. Returns its bytes only if it is smaller than <paramref name="bytesMax"/>.</summary>
    public async ValueTask<PrefetchResult> PrefetchAsync(string key, int bytesMax, CancellationToken ct)
    {
        var found = await PrefetchRangeAsync(key, 0, bytesMax, ct);
        return found.Bytes?.Length < bytesMax ? found : found with { Bytes = null };
    }

    /// <summary>Gets a range without retries.</summary>
    public async ValueTask<PrefetchResult> PrefetchRangeAsync(string key, long offset, int bytes, CancellationToken ct)
    {
        try
        {
            return new(true, await store.GetRangeAsync(key, offset, bytes, ct));
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return default;
        }
    }

    public async ValueTask<bool> ExistsAsync(string key, CancellationToken ct) =>
        await _retry.RunAsync(key, token => store.HeadAsync(key, token), ct) is not null;

    public ValueTask<List<(long Number, long Bytes)>> ListAsync(string log, long segment, CancellationToken ct)
    {
        var prefix = LogObjectKeys.Segment(log, segment);
        return _retry.RunAsync<List<(long, long)>>(prefix, async token =>
        {
            var blocks = new List<(long, long)>();
            await foreach (var info in store.ListAsync(prefix, token))
            {
                if (LogObjectKeys.ParseBlock(info.Key) is { } block)
                {
                    blocks.Add((block.Number, info.Bytes));
                }
            }

            blocks.Sort();
            return blocks;
        }, ct);
    }

    public async ValueTask DeleteAllAsync(string prefix, CancellationToken ct, Func<string, bool>? condition = null)
    {
        var keys = new List<string>();
        await foreach (var info in store.ListAsync(prefix, ct))
        {
            if (condition?.Invoke(info.Key) ?? true)
            {
                keys.Add(info.Key);
            }
        }

        foreach (var batch in keys.Chunk(ConcurrentDeletesMax))
        {
            await Task.WhenAll(batch.Select(key => store.DeleteAsync(key, ct).AsTask()));
        }
    }

    public static ReadOnlySequence<byte> Encode(EncodedBlock block, string log, long number)
    {
        var bytes = new byte[block.Bytes];
        block.Header.WriteTo(bytes, log, number);
        var at = BlockHeader.Bytes;
        foreach (var part in block.Payload)
        {
            part.Span.CopyTo(bytes.AsSpan(at));
            at += part.Length;
        }

        return new ReadOnlySequence<byte>(bytes);
    }

    public static ReadOnlySequence<byte> Encode(BlockHeader footer, string log, long number)
    {
        var bytes = new byte[BlockHeader.Bytes];
        footer.WriteTo(bytes, log, number);
        return new ReadOnlySequence<byte>(bytes);
    }

    private ValueTask<ObjectInfo> SendAsync(string key, ReadOnlySequence<byte> bytes, PutCondition condition, CancellationToken ct) =>
        Space?.RunAsync(() => store.PutAsync(key, bytes, condition, ct), IsOpen, ct) ?? store.PutAsync(key, bytes, condition, ct);
}
