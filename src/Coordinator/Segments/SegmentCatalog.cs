using System.Collections.Immutable;
using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.Replicas;
using MiniMilvus.Coordinator.Snapshots;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Segments;

/// <summary>
/// Station 17: records the life cycle of segments in the catalog. A segment changes from growing to flushed exactly once, by
/// compare-and-set. Commits are idempotent, and those of a data node compare its term in the same transaction, so a deposed node that
/// resumes after a pause commits nothing (S9).
/// </summary>
internal sealed class SegmentCatalog(IMetaStore meta, Action<PChannel, Term> requireStreamingTerm, SegmentCopies copies, ILogger logger)
{
    private readonly TermFence _fence = new(meta);
    private readonly CompactionCatalog _compactions = new(meta, new TermFence(meta), logger);
    private readonly DeleteFileCatalog _deletes = new(meta, new TermFence(meta));
    private readonly CheckpointCatalog _checkpoints = new(meta, new TermFence(meta));
    private readonly SegmentRegistrar _registrar = new(meta);
    private readonly ReplicaReports _replicas = new(meta);
    private readonly InheritedFiles _inherited = new(meta, new TermFence(meta), copies);

    /// <summary>Makes the caller the only data node of a pchannel, in a new term.</summary>
    public async ValueTask<Term> AcquireDataChannelAsync(PChannel channel, CancellationToken ct)
    {
        var key = CatalogKeys.Term("data", channel.Name);
        while (true)
        {
            var stored = await meta.GetAsync(key, ct);
            var term = new Term((stored is null ? 0 : new Term(CatalogCodec.Number(stored)).Value) + 1);
            var result = await meta.TransactAsync(
                [new MetaCompare.ModRevision(key, stored?.ModRevision ?? 0)], [
                    new MetaOperation.Put(key, CatalogCodec.Encode(term.Value))], ct);
            if (result.Succeeded)
            {
                return term;
            }
        }
    }

    public async ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
    {
        commit = await _inherited.PrepareAsync(commit, ct);
        switch (commit)
        {
            case RegisterGrowing register:
                requireStreamingTerm(register.Channel.PChannel, register.Term);
                await _registrar.RegisterAsync(register, ct);
                break;
            case CommitFlush flush:
                await UpdateSegmentAsync(flush.Segment.Collection, flush.Segment.Id, await _fence.OfAsync(commit, ct),
                    stored => SegmentSteps.Flush(stored, flush.Segment, flush.IsRestored), ct);
                Log.SegmentCommitted(logger, flush.Segment.Id, "flush");
                break;
            case CommitIndex index:
                await CommitIndexAsync(index, ct);
                Log.SegmentCommitted(logger, index.Segment, "index");
                break;
            case ConfirmTerm:
                await _fence.OfAsync(commit, ct);
                break;
            case DiscardIndex discard:
                await UpdateSegmentAsync(discard.Collection, discard.Segment, [], stored =>
                    stored?.Indexes.FirstOrDefault(i => i.IndexId == discard.IndexId && i.Path == discard.Path) is { } named
                        ? stored with { Indexes = stored.Indexes.Remove(named) }
                        : stored, ct);
                Log.SegmentCommitted(logger, discard.Segment, "an index discarded");
                break;
            case ReportDamage report:
                await UpdateSegmentAsync(
                    report.Collection, report.Segment, [], stored => SegmentSteps.Damage(stored, report.ManifestPath), ct);
                Log.SegmentCommitted(logger, report.Segment, "damage");
                break;
            case ReportDamagedDeletes report:
                await PutAsync(report.Channel, CatalogKeys.DeleteFile(report.Collection, report.Channel, report.File), [],
                    stored => SegmentSteps.DamageDeletes(stored, report.Path), ct);
                break;
            case CommitDeletes deletes:
                await PutAsync(deletes.Channel, CatalogKeys.DeleteFile(deletes.File.Collection, deletes.Channel, deletes.File.Id),
                    await _fence.OfAsync(commit, ct),
                        stored => SegmentSteps.Deletes(stored, deletes.File), ct);
                break;
            case AdvanceCheckpoint or ReportJob or ReportErasure:
                await _checkpoints.ChangeAsync(commit, ct);
                break;
            case AdvanceLogCheckpoint advance:
                await _checkpoints.AdvanceAsync(advance, ct);
                break;
            case BeginCompaction begin:
                await _compactions.BeginAsync(begin, ct);
                break;
            case CommitCompaction compaction:
                await _compactions.CommitAsync(compaction, ct);
                break;
            case EndCompactionPlan end:
                await _compactions.EndPlanAsync(end, ct);
                break;
            case DropSegments drop:
                await _compactions.DropAsync(drop, ct);
                break;
            case ForgetSegments forget:
                await _compactions.ForgetAsync(forget, ct);
                break;
            case DiscardDeletes discard:
                await _deletes.DiscardAsync(discard, ct);
                break;
            case MergeDeletes merge:
                await _deletes.MergeAsync(merge, ct);
                break;
            case ReportReplica report:
                await _replicas.ApplyAsync(report, ct);
                break;
            default:
                throw MiniMilvusException.Internal($"no commit for {commit.GetType().Name}");
        }
    }

    private async ValueTask CommitIndexAsync(CommitIndex commit, CancellationToken ct) =>
        await UpdateSegmentAsync(commit.Channel.Collection, commit.Segment, await _fence.OfAsync(commit, ct), stored =>
            stored is not { State: SegmentState.Flushed } ? stored
            : stored.Indexes.FirstOrDefault(i => i.IndexId == commit.Index.IndexId) switch
            {
                null => stored with { Indexes = stored.Indexes.Add(commit.Index) },
                { AwaitsCold: true } moved => stored with { Indexes = stored.Indexes.Replace(moved, commit.Index) },
                _ => stored,
            }, ct);

    private async ValueTask UpdateSegmentAsync(
        CollectionId collection, SegmentId segment, ImmutableArray<MetaCompare> fence, Func<SegmentRecord?, SegmentRecord?> change,
        CancellationToken ct)
    {
        var key = CatalogKeys.Segment(collection, segment);
        var parent = CatalogKeys.Collection(collection);
        while (true)
        {
            var owner = await meta.GetAsync(parent, ct);
            if (owner is null || CatalogCodec.Collection(owner).State == DdlState.Dropping)
            {
                return; // A dropped collection has no segments to commit (S5).
            }

            var stored = await meta.GetAsync(key, ct);
            var old = stored is null ? null : CatalogCodec.Segment(stored);
            var changed = change(old);
            if (changed is null || ReferenceEquals(changed, old))
            {
                return;
            }

            var result = await meta.TransactAsync(
                fence.Add(new MetaCompare.ModRevision(key, stored?.ModRevision ?? 0))
                    .Add(new MetaCompare.ModRevision(parent, owner.ModRevision)), // A concurrent drop would miss this record.
                [new MetaOperation.Put(key, CatalogCodec.Encode(changed))],
                ct);
            if (result.Succeeded)
            {
                return;
            }

            await _fence.RequireAsync(fence, ct);
        }
    }

    private async ValueTask PutAsync(VChannel channel, string key, ImmutableArray<MetaCompare> fence,
        Func<MetaEntry?, ReadOnlyMemory<byte>?> change, CancellationToken ct)
    {
        var parent = CatalogKeys.Collection(channel.Collection);
        while (true)
        {
            var owner = await meta.GetAsync(parent, ct);
            if (owner is null || CatalogCodec.Collection(owner).State == DdlState.Dropping)
            {
                return; // A dropped collection keeps no delete files.
            }

            var stored = await meta.GetAsync(key, ct);
            if (change(stored) is not { } value)
            {
                return;
            }

            var result = await meta.TransactAsync(
                fence.Add(new MetaCompare.ModRevision(key, stored?.ModRevision ?? 0))
                    .Add(new MetaCompare.ModRevision(parent, owner.ModRevision)), // A concurrent drop would miss this record.
                [new MetaOperation.Put(key, value)],
                ct);
            if (result.Succeeded)
            {
                return;
            }

            await _fence.RequireAsync(fence, ct);
        }
    }
}
