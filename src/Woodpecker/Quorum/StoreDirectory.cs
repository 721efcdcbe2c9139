using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Resolves log store ids to addresses from the metadata. A failed call triggers a background refresh of the addresses, because the store
/// may have moved. Refreshes are shared and rate-limited, because a dead store causes repeated failures in every log that uses it. A call
/// waits for a refresh only if no address is cached.
/// </summary>
/// <param name="range">Reads the metadata entries under a prefix.</param>
/// <param name="connect">Creates a client from an address and the expected store id.</param>
public sealed class StoreDirectory(
    Func<string, CancellationToken, ValueTask<MetaRange>> range, Func<string, string, ILogStore> connect, TimeProvider time) : ILogStores
{
    private static readonly TimeSpan s_refreshInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_refreshTimeout = TimeSpan.FromSeconds(5);
    private readonly Lock _lock = new();
    private readonly Dictionary<string, string> _addresses = new(StringComparer.Ordinal);
    private Task _refresh = Task.CompletedTask;
    private long? _refreshedAt;

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<LogStoreInfo>> ListAsync(CancellationToken ct)
    {
        var sessions = (await range(StoreJson.Sessions, ct)).Entries
            .ToDictionary(e => e.Key[StoreJson.Sessions.Length..], e => e.ModRevision, StringComparer.Ordinal);
        var stores = new List<LogStoreInfo>();
        foreach (var entry in (await range(StoreJson.Stores, ct)).Entries)
        {
            var record = StoreJson.ReadStore(entry.Key, entry.Value.Span);
            var (session, acceptsSegments) = (sessions.GetValueOrDefault(record.Id), record is { IsFull: false, IsDraining: false });
            stores.Add(new LogStoreInfo(record.Id, record.Zone, acceptsSegments && session != 0)
            {
                Session = session,
                LacksOnlySession = acceptsSegments && session == 0,
            });
            lock (_lock)
            {
                _addresses[record.Id] = record.Address;
            }
        }

        return stores;
    }

    /// <inheritdoc/>
    public ILogStore Connect(string id) => new ResolvingStore(this, id);

    private async ValueTask<string> ResolveAddressAsync(string id, CancellationToken ct)
    {
        if (FindCachedAddress(id) is { } cached)
        {
            return cached;
        }

        await RefreshIfStale().WaitAsync(ct);
        return FindCachedAddress(id) ?? throw MiniMilvusException.Unavailable($"log store {id}: not registered in the metadata");
    }

    private string? FindCachedAddress(string id)
    {
        lock (_lock)
        {
            return _addresses.GetValueOrDefault(id);
        }
    }

    /// <summary>Starts a refresh, or returns the running or recent one.</summary>
    private Task RefreshIfStale()
    {
        lock (_lock)
        {
            if (_refresh.IsCompleted && (_refreshedAt is not { } at || time.GetElapsedTime(at) >= s_refreshInterval))
            {
                (_refresh, _refreshedAt) = (RefreshAsync(), time.GetTimestamp());
                Replies.IgnoreFailure(_refresh);
            }

            return _refresh;
        }
    }

    private async Task RefreshAsync()
    {
        await Task.Yield(); // Continue outside the caller's lock.
        using var timeout = new CancellationTokenSource(s_refreshTimeout, time);
        await ListAsync(timeout.Token);
    }

    private ILogStore CreateClient(string address, string id) => connect(address, id);

    private sealed class ResolvingStore(StoreDirectory directory, string id) : ILogStore
    {
        public async ValueTask CreateAsync(ReplicaId replica, long epoch, CancellationToken ct) =>
            await CallAsync(s => s.CreateAsync(replica, epoch, ct), ct);

        public async ValueTask AppendAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
            await CallAsync(s => s.AppendAsync(replica, epoch, offset, blocks, ct), ct);

        public async ValueTask AppendBeginningAsync(
            ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
            await CallAsync(s => s.AppendBeginningAsync(replica, epoch, offset, blocks, ct), ct);

        public ValueTask<ReplicaEnd> FenceAsync(ReplicaId replica, long epoch, CancellationToken ct) =>
            CallAsync(s => s.FenceAsync(replica, epoch, ct), ct);

        public async ValueTask FinishAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct) =>
            await CallAsync(s => s.FinishAsync(replica, epoch, offset, footer, ct), ct);

        public ValueTask<ReplicaBytes> ReadAsync(ReplicaId replica, long offset, int bytesMax, CancellationToken ct) =>
            CallAsync(s => s.ReadAsync(replica, offset, bytesMax, ct), ct);

        public ValueTask<ReplicaEnd> LocateAsync(ReplicaId replica, long entry, CancellationToken ct) =>
            CallAsync(s => s.LocateAsync(replica, entry, ct), ct);

        public async ValueTask RemoveAsync(ReplicaId replica, CancellationToken ct) => await CallAsync(s => s.RemoveAsync(replica, ct), ct);

        public async ValueTask RemoveBelowAsync(string log, long segment, CancellationToken ct) =>
            await CallAsync(s => s.RemoveBelowAsync(log, segment, ct), ct);

        private async ValueTask CallAsync(Func<ILogStore, ValueTask> call, CancellationToken ct) => await CallAsync(async store =>
        {
            await call(store);
            return true;
        }, ct);

        private async ValueTask<T> CallAsync<T>(Func<ILogStore, ValueTask<T>> call, CancellationToken ct)
        {
            var address = await directory.ResolveAddressAsync(id, ct);
            try
            {
                return await call(directory.CreateClient(address, id));
            }
            catch (Exception e) when (e is MiniMilvusException { Kind: ErrorKind.Unavailable } or OperationCanceledException)
            {
                // Refresh on cancellation too: if the host is unreachable, the caller cancels before the connection attempt times out.
                _ = directory.RefreshIfStale();
                throw;
            }
        }
    }
}
