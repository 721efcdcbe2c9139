using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Subscriptions.Reading;

internal readonly record struct WrittenRows(Commit Commit, PartitionId Partition, RowBatch Rows);

/// <summary>Reads an earlier range of a collection's logs again. Unlike a query, it is unaffected by anything after the range.</summary>
/// <param name="open">Merges the commits above a tick, starting at the given positions.</param>
internal sealed class LogHistory(Func<Timestamp, ImmutableArray<LogPosition>, LogMerge> open, CallMemory memory)
{
    private const int DeletedKeysMax = 1 << 18;

    /// <summary>An entry of the table of deleted keys, with its share of the unused capacity.</summary>
    private const int DeletedKeyBytes = 72;

    /// <summary>
    /// The selected rows that were written in a range of ticks and not deleted within it. A first pass collects the deletes, and each
    /// enumeration of the result streams the rows in log order.
    /// </summary>
    /// <param name="from">Empty if unknown.</param>
    /// <returns>Null if the log no longer has the range, or the range deletes too many keys to hold in memory.</returns>
    public async ValueTask<IAsyncEnumerable<WrittenRows>?> FindRowsAsync(
        ImmutableArray<LogPosition> from, Timestamp after, Timestamp until, Func<PartitionId, PrimaryKey, bool> selects,
        CancellationToken ct)
    {
        if (from.IsEmpty)
        {
            return null;
        }

        var deletedBefore = new Dictionary<(PartitionId, PrimaryKey), Timestamp>();
        var hasRows = false;
        var reservedKeys = 0;
        try
        {
            await foreach (var message in ReadAsync(from, after, until, ct).SelectMany(commit => commit.Messages))
            {
                hasRows = hasRows || (message.Body is InsertBody insert && Alive(insert, message.CommitTick).Any());
                if (hasRows && message.Body is DeleteBody delete)
                {
                    for (var row = 0; row < delete.Keys.Count; row++)
                    {
                        var key = (delete.Partition, RowBatch.KeyOf(delete.Keys, row));
                        deletedBefore[key] = Timestamp.Later(deletedBefore.GetValueOrDefault(key), delete.BeforeIn(message));
                    }

                    await memory.ReserveAsync((long)(deletedBefore.Count - reservedKeys) * DeletedKeyBytes, presentBytes: 0, ct);
                    reservedKeys = deletedBefore.Count;
                }

                if (deletedBefore.Count > DeletedKeysMax || message.Body is TimeTickBody { ReplacesLostEntry: true })
                {
                    return null;
                }
            }
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.Truncated)
        {
            return null;
        }

        return hasRows ? ReadAsync(from, after, until, ct).SelectMany(RowsOf) : AsyncEnumerable.Empty<WrittenRows>();

        IEnumerable<WrittenRows> RowsOf(Commit commit) => commit.Messages.Select(message => message.Body).OfType<InsertBody>()
            .Select(insert => new WrittenRows(commit, insert.Partition, insert.Rows.Take([.. Alive(insert, commit.Tick)])))
            .Where(written => written.Rows.Count > 0);

        IEnumerable<int> Alive(InsertBody insert, Timestamp tick) => Enumerable.Range(0, insert.Rows.Count).Where(row =>
            insert.Rows.KeyAt(row) is var key && selects(insert.Partition, key)
            && tick >= deletedBefore.GetValueOrDefault((PartitionId.All, key))
            && tick >= deletedBefore.GetValueOrDefault((insert.Partition.Whole, key))); // S6
    }

    private async IAsyncEnumerable<Commit> ReadAsync(
        ImmutableArray<LogPosition> from, Timestamp after, Timestamp until, [EnumeratorCancellation] CancellationToken ct)
    {
        await using var merge = open(after, from);
        while (true)
        {
            ct.ThrowIfCancellationRequested();
            var changed = merge.Changed;
            var state = merge.Peek();
            if (state.Complete >= until)
            {
                yield break;
            }

            if (state.Next is { } commit)
            {
                yield return commit;
                merge.Take();
            }
            else
            {
                merge.Request(until);
                await changed.WaitAsync(ct);
            }
        }
    }
}
