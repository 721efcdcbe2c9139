using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Segments;

// Three commits of one log. Shard A has a growing segment that starts at 10, and B and C are idle:
//
//   commit                       stored                 checkpoints of A, B and C
//   log to 8                     log 8                  8    8    8
//   log to 20, hold A at 10      log 20, A 10           10   20   20
//   log to 30, release A         log 30                 30   30   30      (A has been flushed)
//
// Invariants:
//   - A shard is held no later than the log's checkpoint passes its data, and released no earlier (S16).
//   - No checkpoint moves backward, and a commit that arrives after a later one changes nothing.

/// <summary>Stores the checkpoints of logs and shards.</summary>
internal sealed class CheckpointCatalog(IMetaStore meta, TermFence fence)
{
    /// <summary>Each shard takes two of a transaction's comparisons.</summary>
    private const int ShardsPerTransaction = 60;

    /// <summary>Reads the checkpoint that is in effect for a shard.</summary>
    public static async ValueTask<ChannelCheckpoint?> FindAsync(IMetaStore meta, VChannel shard, CancellationToken ct)
    {
        // The log's record comes first. Read later, it could have passed a shard that was held in between.
        var log = await meta.GetAsync(CatalogKeys.LogCheckpoint(shard.PChannel), ct);
        return InEffect(
            shard, log is null ? null : CatalogCodec.LogCheckpoint(log), await meta.GetAsync(CatalogKeys.Checkpoint(shard), ct));
    }

    public async ValueTask AdvanceAsync(AdvanceLogCheckpoint commit, CancellationToken ct)
    {
        var term = await fence.OfAsync(commit, ct);
        var steps = commit.Held.Select(held => new Step(held.Channel, held)).Concat(commit.Released.Select(shard => new Step(shard, null)));
        var remaining = commit.Held.Length;
        foreach (var some in steps.Chunk(ShardsPerTransaction).DefaultIfEmpty([]))
        {
            remaining -= some.Length;
            while (!await TryApplyAsync(commit, some, advances: remaining <= 0, term, ct))
            {
                await fence.RequireAsync(term, ct);
            }
        }
    }

    /// <summary>Applies a report, or the checkpoint of a single shard.</summary>
    public async ValueTask ChangeAsync(SegmentCommit commit, CancellationToken ct)
    {
        var term = await fence.OfAsync(commit, ct);
        while (true)
        {
            var (log, unchanged) = await ReadLogAsync(commit.Channel.PChannel, ct);
            var shard = await ReadAsync(commit.Channel, ct);
            var known = InEffect(commit.Channel, log is null ? null : log with { ReplayFailure = null }, shard?.Entry);
            var change = shard is null ? null
                : log is not null && commit is ReportJob { Job: ReportJob.Replay } report ? Put(log with { ReplayFailure = report.Error })
                : SegmentSteps.Checkpoint(known, commit) is { } next ? Store(next)
                : null;

            // A report does not depend on the log's position, which moves too often to be compared.
            MetaCompare[] compares = commit is ReportJob { Job: ReportJob.Replay } ? [unchanged] : [];
            if (change is null || (await meta.TransactAsync([.. term, .. compares, .. shard!.Unchanged], [change], ct)).Succeeded)
            {
                return;
            }

            await fence.RequireAsync(term, ct);
        }
    }

    private static ChannelCheckpoint? InEffect(VChannel shard, LogCheckpoint? log, MetaEntry? stored) =>
        (stored is null ? null : CatalogCodec.Checkpoint(stored)) is var own && log is null ? own : log.Of(shard, own);

    private static MetaOperation.Put Put(LogCheckpoint log) => new(CatalogKeys.LogCheckpoint(log.Channel), CatalogCodec.Encode(log));

    private static MetaOperation Store(ChannelCheckpoint checkpoint) =>
        checkpoint is { FollowsLog: true, Failures: null, ErasedUntil.Value: 0 }
            ? new MetaOperation.Delete(CatalogKeys.Checkpoint(checkpoint.Channel))
            : new MetaOperation.Put(CatalogKeys.Checkpoint(checkpoint.Channel), CatalogCodec.Encode(checkpoint));

    /// <param name="advances">False while later transactions of the commit still have shards to hold.</param>
    /// <returns>False if a record was changed concurrently.</returns>
    private async ValueTask<bool> TryApplyAsync(
        AdvanceLogCheckpoint commit, Step[] steps, bool advances, ImmutableArray<MetaCompare> term, CancellationToken ct)
    {
        var (stored, unchanged) = await ReadLogAsync(commit.Channel.PChannel, ct);
        var live = steps.Zip(await Task.WhenAll(steps.Select(step => ReadAsync(step.Shard, ct))))
            .Where(pair => pair.Second is not null).Select(pair => (Step: pair.First, Record: pair.Second!)).ToList();

        // A log without shards is truncated freely, so only a live shard proves that the position still exists.
        if (stored is null ? live.Count == 0 : stored.DataNodeTerm == commit.Term && stored.Sequence > commit.Sequence)
        {
            return true;
        }

        var before = (stored ?? new(commit.Channel.PChannel, LogPosition.Beginning, default, commit.Term, 0)) with { ReplayFailure = null };
        var after = before with
        {
            Position = advances && commit.Position > before.Position ? commit.Position : before.Position,
            Tick = advances ? Timestamp.Later(before.Tick, commit.Tick) : before.Tick,
            DataNodeTerm = commit.Term,
            Sequence = commit.Sequence,
            Released = [.. live.Where(s => s.Step.Held is null).Select(s => s.Step.Shard.Collection)],
            ReplayFailure = commit.Position > before.Position ? null : stored?.ReplayFailure,
        };
        var changes = live.Select(s => Store(Next(s.Step, InEffect(s.Step.Shard, before, s.Record.Entry))));
        return (await meta.TransactAsync(
            [.. term, unchanged, .. live.SelectMany(s => s.Record.Unchanged)], [.. changes, Put(after)], ct)).Succeeded;

        ChannelCheckpoint Next(Step step, ChannelCheckpoint? known)
        {
            var to = step.Held ?? new AdvanceCheckpoint(step.Shard, commit.Term, after.Position, after.Tick);
            var next = (SegmentSteps.Checkpoint(known, to) ?? known!) with { FollowsLog = step.Held is null };
            return next.FollowsLog ? SegmentSteps.Checkpoint(next, new ReportJob(step.Shard, commit.Term, ReportJob.Flush, null))! : next;
        }
    }

    private async ValueTask<(LogCheckpoint? Log, MetaCompare Unchanged)> ReadLogAsync(PChannel channel, CancellationToken ct)
    {
        var key = CatalogKeys.LogCheckpoint(channel);
        var entry = await meta.GetAsync(key, ct);
        return (entry is null ? null : CatalogCodec.LogCheckpoint(entry), new MetaCompare.ModRevision(key, entry?.ModRevision ?? 0));
    }

    /// <returns>Null if the collection is dropped, and so keeps no checkpoints.</returns>
    private async Task<StoredShard?> ReadAsync(VChannel shard, CancellationToken ct)
    {
        var (key, owner) = (CatalogKeys.Checkpoint(shard), await meta.GetAsync(CatalogKeys.Collection(shard.Collection), ct));
        if (owner is null || CatalogCodec.Collection(owner).State == DdlState.Dropping)
        {
            return null;
        }

        // The owner is compared too, because a concurrent drop would miss this record.
        var entry = await meta.GetAsync(key, ct);
        return new(
            entry, [new MetaCompare.ModRevision(key, entry?.ModRevision ?? 0), new MetaCompare.ModRevision(owner.Key, owner.ModRevision)]);
    }

    /// <param name="Held">Null to release the shard.</param>
    private sealed record Step(VChannel Shard, AdvanceCheckpoint? Held);

    private sealed record StoredShard(MetaEntry? Entry, MetaCompare[] Unchanged);
}
