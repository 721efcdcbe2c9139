using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Appends to several shards at once and waits for all. Atomicity is per shard (S10): when some shards have it and others do not, the error
/// says which.
/// </summary>
internal sealed class ShardWriter(IStreamingClient streaming, Catalog catalog, ProxyOptions options, TimeProvider time)
{
    private const int AttemptsMax = 100;

    /// <param name="collection">As the writes were made for it.</param>
    /// <param name="isSchemaBound">If true, a field added before the request fails it with SchemaMismatch.</param>
    /// <returns>The latest tick: a reader that waits for it sees every row.</returns>
    public async ValueTask<Timestamp> WriteAsync(
        CollectionRecord collection, ImmutableArray<ShardWrite> writes, bool isSchemaBound, CancellationToken ct) =>
        Conclude(await AppendAsync(collection, writes, isSchemaBound, ct));

    /// <summary>Like <see cref="WriteAsync"/>, but returns the outcome of each write that was sent.</summary>
    public async ValueTask<Outcome[]> AppendAsync(
        CollectionRecord collection, ImmutableArray<ShardWrite> writes, bool isSchemaBound, CancellationToken ct)
    {
        var outcomes = await Task.WhenAll(writes.Where(w => !w.IsLast).Select(write => AppendAsync(write, adapts: !isSchemaBound, ct)));
        if (writes is [.., { IsLast: true } last] && outcomes.All(o => o.Failure is null && !IsRepeat(o)))
        {
            outcomes = [.. outcomes, await AppendAsync(last, adapts: !isSchemaBound, ct)];
        }

        if (outcomes.Any(IsMismatch))
        {
            outcomes = await ResolveMismatchAsync(collection, outcomes, ct);
        }

        if (outcomes.Any(o => o.Failure?.Reason == ErrorReason.PartitionNotFound)
            && await FollowAsync(collection, writes, ct) is (var current, var moved))
        {
            // Whole: what some shards took goes with the old partition. Each turn has a newer one.
            return await AppendAsync(current, outcomes.Any(HasNewReceipt) ? Discard(writes) : moved, isSchemaBound, ct);
        }

        return outcomes;
    }

    /// <summary>Whether to give up on a conditional write that has conflicted in each attempt since it began.</summary>
    public bool IsContended(int attempts, long began) => attempts == AttemptsMax || time.GetElapsedTime(began) > options.ReadTimeout;

    public static MiniMilvusException Contention(string subject, int attempts) => MiniMilvusException.Unavailable(
        ErrorReason.RateLimited, $"{subject}: the rows were changed concurrently in each of {attempts} attempts; try again");

    /// <summary>Returns the latest tick if every shard accepted its append, and otherwise throws the error of the whole request.</summary>
    public static Timestamp Conclude(Outcome[] outcomes)
    {
        var failed = outcomes.Where(o => o.Failure is not null).ToList();
        if (failed.Count == 0)
        {
            return outcomes.Aggregate(Timestamp.Zero, (latest, o) => Timestamp.Later(latest, o.Tick));
        }

        var first = failed[0].Failure!;
        outcomes = [.. outcomes.Where(o => o.Failure is not null || o.HasWritten)];
        if (outcomes.Length == 1 || (first.Kind == ErrorKind.Invalid && outcomes.All(o => o.Failure?.Message == first.Message)))
        {
            throw first;
        }

        if (failed.FirstOrDefault(o => o.Failure!.Kind == ErrorKind.OutcomeUnknown).Failure is { } unknown)
        {
            first = unknown;
        }

        if (failed.Count == outcomes.Length)
        {
            throw new MiniMilvusException(first.Kind, first.Reason, $"no shard confirmed the request: {Reasons(failed)}", first);
        }

        var written = outcomes.Where(o => o.Failure is null).ToList();
        // Repeated, it would write again what is written: never "nothing happened".
        var kind = first.Kind == ErrorKind.Unavailable ? ErrorKind.OutcomeUnknown : first.Kind;
        throw new MiniMilvusException(kind, ErrorReason.PartlyApplied,
            $"the request was partly applied: {written.Sum(o => o.Write.Rows)} rows on "
            + $"{string.Join(", ", written.Select(o => o.Write.Channel))} are written; {Reasons(failed)}", first);
    }

    private static string Reasons(List<Outcome> failed) =>
        string.Join("; ", failed.Select(o => $"{o.Write.Rows} rows on {o.Write.Channel} failed: {o.Failure!.Message}"));

    private static bool IsRepeat(Outcome outcome) => outcome.Write.Request?.TryGetEarlier(outcome.Write.Channel, out _) == true;

    private static bool HasNewReceipt(Outcome outcome) => outcome is { HasWritten: true, Write.Request: not null } && !IsRepeat(outcome);

    /// <summary>
    /// A shard does not apply a key twice, so the request cannot be written again after a truncation. It is ordered before the truncation
    /// instead, which would have removed its other rows too.
    /// </summary>
    private static ImmutableArray<ShardWrite> Discard(ImmutableArray<ShardWrite> writes) =>
        [.. writes.Select(w => w with { Messages = [] })];

    private static bool IsMismatch(Outcome outcome) => outcome.Failure?.Reason == ErrorReason.SchemaMismatch;

    /// <summary>
    /// If a shard accepted the old schema, the change is concurrent with the request, so the remaining rows may be adapted to it (S11).
    /// </summary>
    private async ValueTask<Outcome[]> ResolveMismatchAsync(CollectionRecord collection, Outcome[] outcomes, CancellationToken ct)
    {
        if (outcomes.Any(o => o.HasWritten))
        {
            return await Task.WhenAll(outcomes.Select(o => IsMismatch(o) ? AppendAsync(o.Write, adapts: true, ct) : Task.FromResult(o)));
        }

        if (outcomes.All(o => o.Failure is null || IsMismatch(o)))
        {
            await catalog.SchemaAfterAsync(collection.Id, collection.Schema.Version, ct); // The caller's retry must find the new schema.
        }

        return outcomes;
    }

    private async Task<Outcome> AppendAsync(ShardWrite write, bool adapts, CancellationToken ct)
    {
        try
        {
            var began = time.GetTimestamp();
            for (var attempt = 1; ; attempt++)
            {
                try
                {
                    var tick = adapts ? await AppendOneAsync(write, ct) : (await write.AppendAsync(streaming, write.Messages, ct)).Tick;
                    return new Outcome(write, tick, null);
                }
                catch (MiniMilvusException e) when (e.Reason == ErrorReason.WriteConflict && write.Recheck is { } recheck)
                {
                    write = IsContended(attempt, began)
                        ? throw Contention($"channel {write.Channel}", attempt)
                        : write.IfUnchangedSince(await recheck(ct));
                }
            }
        }
        catch (MiniMilvusException e)
        {
            return new Outcome(write, Timestamp.Zero, e);
        }
    }

    /// <summary>Appends to one shard, all or nothing. Unavailable: nothing was written.</summary>
    public async ValueTask<Timestamp> AppendOneAsync(ShardWrite write, CancellationToken ct)
    {
        for (var messages = write.Messages; ;)
        {
            try
            {
                return (await write.AppendAsync(streaming, messages, ct)).Tick;
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.SchemaMismatch)
            {
                // Refused whole, so nothing is written twice. Each turn has a newer schema than the one before.
                messages = await FollowAsync(messages, ct);
            }
        }
    }

    /// <summary>
    /// The same for the partition that has the name now: the collection was truncated, or the partition dropped and made anew. Null when
    /// there is none.
    /// </summary>
    private async ValueTask<(CollectionRecord, ImmutableArray<ShardWrite>)?> FollowAsync(
        CollectionRecord collection, ImmutableArray<ShardWrite> writes, CancellationToken ct)
    {
        var current = (await catalog.FreshAsync(ct)).FindCollection(collection.Id);
        var moves = Catalog.PartitionsOf(collection)
            .Select(p => (Old: p.Id, New: current?.FindPartition(p.Name)?.Id))
            .Where(m => m.New is not null && m.New != m.Old)
            .ToDictionary(m => m.Old, m => m.New!.Value);
        if (current is null || moves.Count == 0)
        {
            return null;
        }

        return (current, [.. writes.Select(w => w with { Messages = [.. w.Messages.Select(Move)] })]);

        MessageBody Move(MessageBody message) => message switch
        {
            InsertBody insert when moves.TryGetValue(insert.Partition, out var to) => insert with { Partition = to },
            DeleteBody delete when moves.TryGetValue(delete.Partition, out var to) => delete with { Partition = to },
            _ => message,
        };
    }

    /// <summary>The same rows as the next schema has them: with nothing in the fields that were added.</summary>
    private async ValueTask<ImmutableArray<MessageBody>> FollowAsync(ImmutableArray<MessageBody> messages, CancellationToken ct)
    {
        var first = messages.OfType<InsertBody>().First();
        var schema = await catalog.SchemaAfterAsync(first.Collection, first.SchemaVersion, ct);
        return [.. messages.Select(m => m is InsertBody insert ? Follow(insert, schema) : m)];
    }

    private static InsertBody Follow(InsertBody insert, CollectionSchema schema)
    {
        var added = schema.Fields.Where(f => insert.Rows.Find(f.Id) is null)
            .Select(f => ColumnTypes.Of(f).NewDefault(f, insert.Rows.Count));
        return insert with
        {
            SchemaVersion = schema.Version,
            Rows = new RowBatch(insert.Rows.PrimaryKeyColumn.Field, [.. insert.Rows.Columns, .. added]),
        };
    }

    public readonly record struct Outcome(ShardWrite Write, Timestamp Tick, MiniMilvusException? Failure)
    {
        /// <summary>A receipt or a condition without rows does not count.</summary>
        public bool HasWritten => Failure is null && !Write.Messages.IsEmpty && Write.Rows > 0;
    }
}
