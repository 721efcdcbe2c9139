using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Objects;

/// <summary>
/// Tries each single call again while the store is unavailable, so that one lost reply does not repeat a whole segment. For segments,
/// indexes and graphs, whose puts are repeatable: each name belongs to one attempt. Not for the log, which decides by conditional puts.
/// </summary>
public sealed class RetryingObjectStore(IObjectStore store, Retry retry) : IObjectStore
{
    private const int AttemptsMax = 6;
    private static readonly TimeSpan s_pauseFirst = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan s_pauseMax = TimeSpan.FromSeconds(5);

    /// <summary>For whoever has to hear of an outage: it tries for some ten seconds.</summary>
    public static RetryingObjectStore ForReaders(IObjectStore store, TimeProvider time) =>
        new(store, new Retry(time, s_pauseFirst, s_pauseMax, AttemptsMax));

    public bool MapsViews => store.MapsViews;

    public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
        retry.RunAsync($"put {key}", token => store.PutAsync(key, content, condition, token), ct);

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        retry.RunAsync($"get {key}", token => store.GetAsync(key, token), ct);

    public ValueTask<FileView> ViewAsync(string key, CancellationToken ct) =>
        retry.RunAsync($"get {key}", token => store.ViewAsync(key, token), ct);

    ValueTask<FileView?> IObjectStore.TryMapUnverifiedAsync(string key, CancellationToken ct) =>
        retry.RunAsync($"get {key}", token => store.TryMapUnverifiedAsync(key, token), ct);

    public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        retry.RunAsync($"get {key}", token => store.GetRangeAsync(key, offset, bytes, token), ct);

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) =>
        retry.RunAsync($"head {key}", token => store.HeadAsync(key, token), ct);

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => ListAsync(prefix, "", ct);

    /// <summary>Goes on behind the last key that it gave.</summary>
    public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, string after, [EnumeratorCancellation] CancellationToken ct)
    {
        IAsyncEnumerator<ObjectInfo>? list = null;
        Func<CancellationToken, ValueTask<bool>> next = NextAsync;
        try
        {
            while (await retry.RunAsync($"list {prefix}", next, ct))
            {
                after = list!.Current.Key;
                yield return list.Current;
            }
        }
        finally
        {
            await EndAsync();
        }

        async ValueTask<bool> NextAsync(CancellationToken token)
        {
            list ??= store.ListAsync(prefix, after, ct).GetAsyncEnumerator(ct);
            try
            {
                return await list.MoveNextAsync();
            }
            catch
            {
                await EndAsync();
                throw;
            }
        }

        ValueTask EndAsync() => Interlocked.Exchange(ref list, null)?.DisposeAsync() ?? default;
    }

    public async ValueTask DeleteAsync(string key, CancellationToken ct) =>
        await retry.RunAsync($"delete {key}", async token =>
        {
            await store.DeleteAsync(key, token);
            return true;
        }, ct);
}
