using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Ddl;
using Outcome = MiniMilvus.Proxy.Writes.ShardWriter.Outcome;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Runs a read-modify-write request (S13, decision 18). When a shard rejects an append because its read is out of date, the rows of that
/// shard are read and written again. A shard that accepted its append, or may have, is never written twice.
/// </summary>
internal sealed class OptimisticWriter(IStreamingClient streaming, ShardWriter writer, Catalog catalog, TimeProvider time)
{
    /// <summary>Reads rows and returns the conditional appends for the given shards.</summary>
    public delegate ValueTask<ImmutableArray<ShardWrite>> Plan(CollectionRecord collection, IReadOnlySet<VChannel> shards);

    /// <returns>The latest tick, which is zero if there was nothing to write, and the number of rows.</returns>
    public async ValueTask<(Timestamp Tick, int Rows)> WriteAsync(
        CollectionRecord collection, KeyedRequest? request, Plan plan, CancellationToken ct)
    {
        var canLookUp = request is { MayBeRepeat: true };
        var began = time.GetTimestamp();
        List<Outcome> settled = [], stale = [];
        for (var attempt = 1; ; attempt++)
        {
            ImmutableArray<ShardWrite> writes;
            var shards = collection.Channels.Except(settled.Select(o => o.Write.Channel)).ToList();
            try
            {
                collection = await RefreshAsync(collection, stale, ct);
                writes = await plan(collection, shards.ToHashSet());
            }
            catch (MiniMilvusException e) when (canLookUp && e.Kind != ErrorKind.Unavailable)
            {
                // The first attempt may be the cause, for example by filling an array. Shards without its receipt are planned again.
                (writes, canLookUp) = ([.. shards.Select(shard => request!.WithoutRows(shard) with { IsLookup = true })], false);
            }
            catch (MiniMilvusException e) when (settled.Count > 0)
            {
                return Conclude(e); // Reports that the request was partly applied.
            }

            var outcomes = await Task.WhenAll(writes.Select(write => AppendAsync(write, ct)));
            stale = [.. outcomes.Where(IsStale)];
            settled.AddRange(outcomes.Where(o => !IsStale(o)));
            if (stale.Exists(o => o.Failure!.Reason == ErrorReason.PartitionNotFound))
            {
                settled.Clear(); // What other shards accepted is dropped with the partition.
            }

            // A retry needs no pause: its Strong read waits until the conflicting write is durable.
            if (stale.Count == 0 || settled.Exists(o => o.Failure is not null) || writer.IsContended(attempt, began))
            {
                return Conclude(ShardWriter.Contention($"collection '{collection.Name}'", attempt));
            }
        }

        (Timestamp, int) Conclude(MiniMilvusException ofStale) =>
            (ShardWriter.Conclude([.. settled, .. stale.Select(o => o with { Failure = ofStale })]), settled.Sum(o => o.Write.Rows));
    }

    /// <summary>
    /// <see cref="ShardWriter"/> adapts rows to a new field or partition. Rows that were read cannot be adapted: they would lose the new
    /// field's value, or survive a truncation.
    /// </summary>
    private static bool IsStale(Outcome outcome) =>
        outcome.Failure?.Reason is ErrorReason.WriteConflict or ErrorReason.SchemaMismatch or ErrorReason.PartitionNotFound;

    private async ValueTask<CollectionRecord> RefreshAsync(CollectionRecord collection, List<Outcome> stale, CancellationToken ct)
    {
        if (stale.Exists(o => o.Failure!.Reason == ErrorReason.SchemaMismatch))
        {
            await catalog.SchemaAfterAsync(collection.Id, collection.Schema.Version, ct);
        }

        return stale.Count == 0 ? collection : Catalog.Require(await catalog.FreshAsync(ct), collection.Database, collection.Id);
    }

    private async Task<Outcome> AppendAsync(ShardWrite write, CancellationToken ct)
    {
        try
        {
            return new Outcome(write, (await write.AppendAsync(streaming, write.Messages, ct)).Tick, null);
        }
        catch (MiniMilvusException e)
        {
            return new Outcome(write, Timestamp.Zero, e);
        }
    }
}
