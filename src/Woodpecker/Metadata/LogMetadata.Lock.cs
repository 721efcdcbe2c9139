using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.Metadata;

/// <summary>
/// The lock that fences writers on object stores without conditional puts (docs/decisions/0008-etcd-lock.md). Every update is a
/// compare-and-set on the revision that the holder last saw, so acquiring the lock fences all earlier holders, including their requests in
/// flight.
/// </summary>
internal sealed partial class LogMetadata
{
    public async ValueTask<Versioned<LogLockRecord>?> FindLockAsync(string log, CancellationToken ct)
    {
        var key = LogKeys.Lock(log);
        var entry = await store.GetAsync(key, ct);
        return entry is null ? null : new(LockJson.Read(key, entry.Value.Span), entry.ModRevision);
    }

    /// <summary>
    /// Acquires the lock and preserves the confirmed position stored in it. The caller must already have raised the log's epoch to its
    /// term. The transaction requires an unchanged log record, so that it cannot recreate the lock of a concurrently deleted log.
    /// </summary>
    public ValueTask<Versioned<LogLockRecord>> AcquireLockAsync(string log, Term term, CancellationToken ct) =>
        RetryAsync($"lock of log '{log}' in term {term}", async _ =>
        {
            while (true)
            {
                var owned = await RequireOwnedAsync(log, term, ct);
                var current = await FindLockAsync(log, ct);
                if (current is { } held && held.Record.Epoch >= term.Value)
                {
                    return held.Record.Epoch == term.Value && held.Record.WriterId == writerId
                        ? held // Our own write, whose reply was lost (W9).
                        : throw LockLost(log, term, held.Record);
                }

                var key = LogKeys.Lock(log);
                var acquired = (current?.Record ?? LogLockRecord.Free) with
                {
                    Epoch = term.Value,
                    WriterId = writerId,
                    FencingToken = Math.Max(owned.ModRevision, (current?.Record.FencingToken ?? 0) + 1),
                };
                var result = await store.TransactAsync(
                    [new MetaCompare.ModRevision(LogKeys.Log(log), owned.ModRevision),
                        current is { } old ? new MetaCompare.ModRevision(key, old.ModRevision) : MetaCompare.IsAbsent(key)],
                    [new MetaOperation.Put(key, LockJson.Write(acquired))],
                    ct);
                if (result.Succeeded)
                {
                    return new(acquired, result.Revision);
                }
            }
        }, ct);

    /// <summary>Advances the confirmed position. Throws Fenced if another process has changed the lock.</summary>
    public ValueTask<Versioned<LogLockRecord>> ConfirmAsync(string log, Versioned<LogLockRecord> held, LogLockRecord next,
        CancellationToken ct) => RetryAsync($"confirmation of log '{log}' up to {next.Confirmed}", async _ =>
        {
            var key = LogKeys.Lock(log);
            var result = await store.TransactAsync(
                [new MetaCompare.ModRevision(key, held.ModRevision)], [new MetaOperation.Put(key, LockJson.Write(next))], ct);
            if (result.Succeeded)
            {
                return new(next, result.Revision);
            }

            return await FindLockAsync(log, ct) is var found && found is { } stored && stored.Record == next
                ? stored // Our own write, whose reply was lost: no other writer has this term (W9).
                : throw LockLost(log, new Term(next.Epoch), found?.Record);
        }, ct);

    private static MiniMilvusException LockLost(string log, Term term, LogLockRecord? found) => MiniMilvusException.Fenced(
        found is null ? $"log '{log}': expected its lock to be held in term {term}, found none: it is being deleted"
            : $"log '{log}': expected its lock to be ours in term {term}, found it held in term {found.Epoch} by writer "
                + $"'{found.WriterId}'");
}
