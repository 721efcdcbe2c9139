using System.Threading.Channels;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Catalog;

/// <summary>One watch of a <see cref="CatalogRelay"/>: what is queued for it and what is held back. The relay serializes changes.</summary>
internal sealed class RelayedWatch(string prefix, string address, long fromRevision)
{
    private const int QueuedBatchesMax = 4096;

    private readonly Channel<MetaWatchBatch> _queue = Channel.CreateBounded<MetaWatchBatch>(QueuedBatchesMax);
    private readonly Dictionary<string, MetaEvent> _held = [];
    private long _completeAt;

    /// <param name="NeededBy">The addresses that need the change at once; null = all.</param>
    public readonly record struct Change(MetaEvent Event, CatalogKeyKind Kind, string?[]? NeededBy);

    public static MiniMilvusException ListAgain(string reason) =>
        MiniMilvusException.Conflict(ErrorReason.Unspecified, $"metadata watch: {reason}: list again, then watch");

    /// <summary>The queued batches. After the last one, waiting throws the reason given to <see cref="End"/>.</summary>
    public ChannelReader<MetaWatchBatch> Queue => _queue.Reader;

    public void Add(long revision, Change[] changes)
    {
        List<MetaEvent>? urgent = null;
        var needsHeld = false;
        foreach (var (change, kind, neededBy) in changes)
        {
            if (revision < fromRevision || !Matches(change.Entry.Key, kind))
            {
                continue;
            }

            if (prefix.Length == 0 && neededBy is not null && Array.IndexOf(neededBy, address) < 0)
            {
                _held[change.Entry.Key] = change;
                continue;
            }

            _held.Remove(change.Entry.Key);
            (urgent ??= []).Add(change);
            needsHeld |= kind is CatalogKeyKind.Session or CatalogKeyKind.Assignment or CatalogKeyKind.Replicas
                or CatalogKeyKind.LogCheckpoint; // It would otherwise apply to a shard whose own checkpoint is held back (S16).
        }

        if (urgent is not null)
        {
            Send(revision, urgent, includesHeld: needsHeld); // This process may now need a checkpoint that was held back.
        }
    }

    /// <param name="current">The latest revision that was added; at least <paramref name="awaited"/>.</param>
    public void Flush(long awaited, long current)
    {
        if (_completeAt < awaited)
        {
            Send(current, [], includesHeld: true);
        }
    }

    public void End(MiniMilvusException reason) => _queue.Writer.TryComplete(reason);

    private bool Matches(string key, CatalogKeyKind kind) => prefix.Length > 0
        ? key.StartsWith(prefix, StringComparison.Ordinal)
        : CatalogKeys.IsInSnapshot(kind);

    private void Send(long revision, List<MetaEvent> changes, bool includesHeld)
    {
        if (includesHeld)
        {
            changes.AddRange(_held.Values);
            _held.Clear();
        }

        _completeAt = _held.Count == 0 ? revision : _completeAt;
        if (!_queue.Writer.TryWrite(new MetaWatchBatch(revision, [.. changes]) { IsPartial = _held.Count > 0 }))
        {
            End(ListAgain($"more than {QueuedBatchesMax} batches behind"));
        }
    }
}
