using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>A log store as the metadata records it.</summary>
public sealed record StoreStatus(string Id, string Address, bool HasSession, bool IsFull, bool IsDraining)
{
    /// <summary>The <see cref="ProtocolVersion"/> that the store last registered.</summary>
    public int Version { get; init; } = ProtocolVersion.Current;
}

/// <summary>Watches the records and sessions of the log stores, so that listing them needs no call to the metadata store.</summary>
/// <param name="sessionChanged">Called when a store's session begins or ends.</param>
public sealed class StoreWatch(IMetaStore meta, TimeProvider time, Action<StoreStatus> sessionChanged)
{
    /// <summary>Covers both <see cref="StoreJson.Stores"/> and <see cref="StoreJson.Sessions"/>.</summary>
    private const string Prefix = "woodpecker/store";

    private volatile ImmutableList<StoreStatus>? _current;

    /// <summary>The most recently observed status of each store.</summary>
    public IReadOnlyList<StoreStatus> Current => _current ?? [];

    /// <summary>Watches the stores' metadata until cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        var backoff = new Backoff(time, TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(2));
        while (true)
        {
            try
            {
                var listed = await meta.RangeAsync(Prefix, ct);
                var entries = new SortedDictionary<string, MetaEntry>(listed.Entries.ToDictionary(e => e.Key), StringComparer.Ordinal);
                Publish(entries);
                await foreach (var batch in meta.WatchAsync(Prefix, listed.Revision + 1, ct))
                {
                    backoff.Reset();
                    foreach (var change in batch.Events)
                    {
                        entries.Remove(change.Entry.Key);
                        if (!change.IsDelete)
                        {
                            entries.Add(change.Entry.Key, change.Entry);
                        }

                        Publish(entries);
                    }
                }
            }
            catch (MiniMilvusException e) when (e.IsRetriable || e.Kind is ErrorKind.Conflict or ErrorKind.Corrupted)
            {
                // Retry on a corrupt record too: it must not stop the coordinator that runs this watch. Log writers report the corruption.
                await backoff.WaitAsync(ct);
            }
        }
    }

    private void Publish(SortedDictionary<string, MetaEntry> entries)
    {
        var previous = _current;
        _current =
        [
            .. from entry in entries.Values
               where entry.Key.StartsWith(StoreJson.Stores, StringComparison.Ordinal)
               let store = StoreJson.ReadStore(entry.Key, entry.Value.Span)
               select new StoreStatus(
                   store.Id, store.Address, entries.ContainsKey(StoreJson.Sessions + store.Id), store.IsFull, store.IsDraining)
               {
                   Version = store.Protocol ?? ProtocolVersion.First,
               },
        ];
        foreach (var store in _current.Where(
            s => previous is not null && s.HasSession != previous.Exists(b => b.Id == s.Id && b.HasSession)))
        {
            sessionChanged(store);
        }
    }
}
