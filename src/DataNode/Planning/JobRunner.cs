using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.DataNode.Channels;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Deletes;
using MiniMilvus.DataNode.Indexing;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Planning;

internal sealed record DueJob(ShardAgenda Shard, ShardView View, Job Job)
{
    public MissingIndex? Build { get; } = Job is Job.BuildIndex b ? new(Shard.Lease, View.Collection, b.Segment, b.Index) : null;

    /// <summary>Jobs with the same slot compete. All jobs that replace files share one, so none loses its inputs to another.</summary>
    public string Slot => Job switch
    {
        Job.BuildIndex => "index",
        Job.Count => "count",
        Job.FlushShard => View.Channel.Name,
        Job.Report => "report",
        _ => "rewrite",
    };
}

/// <summary>
/// Runs one job. Every job either changes the planner's input or suspends itself in <see cref="JobBackoff"/>, so a failure never blocks
/// other segments. Damaged files are reported for <see cref="Flush.FileRepair"/>.
/// </summary>
internal sealed class JobRunner(NodeContext context, IObjectStore objects, IComputePool compute, LoadGate gate, IndexBuildJob indexing,
    CompactionJob compaction, DeleteMerger merger)
{
    public async Task RunAsync(DueJob work, CancellationToken ct)
    {
        var (shard, view, job) = work;
        try
        {
            await (job switch
            {
                Job.Count count => CountAsync(shard, view, count, ct),
                Job.Compact compact => CompactAsync(shard, view, compact.Plan, request: 0, ct),
                Job.Manual manual => RunManualAsync(shard, view, manual, ct),
                Job.MergeDeleteFiles merge => MergeDeletesAsync(shard, view, merge, ct),
                Job.FlushShard flush => FlushAsync(shard, view, flush, ct),
                Job.Report report => ReportAsync(shard.Lease, view, report, ct),
                _ => BuildAsync(shard, work.Build!, ct),
            });
            await RefreshAsync(ct); // The next plan must see the result.
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            shard.Lease.MarkLost(); // The channel's worker logs this and exits.
        }
        catch (MiniMilvusException e) when (job is not (Job.Report or Job.FlushShard))
        {
            Postpone(shard, view, job.WorkIn(view), e.Message);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            // The job is no longer needed, or the next owner runs it.
        }
    }

    private void Postpone(ShardAgenda shard, ShardView view, IEnumerable<(string Manifest, long Work)> keys, string error)
    {
        var (pause, work) = keys.Select(k => (shard.Backoff.Postpone(k.Manifest, k.Work, error), k.Work)).DefaultIfEmpty().Max();
        shard.Lease.Abandoned[view.Collection.Id] = true;
        Log.JobFailed(context.Log, view.Channel, work == JobBackoff.Rewrite ? ReportJob.Compaction : ReportJob.IndexBuild, pause, error);
    }

    private async Task ReportAsync(ChannelLease lease, ShardView view, Job.Report report, CancellationToken ct)
    {
        var known = view.Catalog.CheckpointOf(view.Channel);
        var erasure = new ReportErasure(view.Channel, lease.Term, report.ErasedUntil);
        var isAccepted = await lease.ReportAsync(known, ReportJob.Compaction, report.CompactionError, ct)
            && await lease.ReportAsync(known, ReportJob.IndexBuild, report.IndexError, ct)
            && (erasure.Until <= known?.ErasedUntil || await lease.ReportAsync(erasure, ct));
        await Task.Delay(isAccepted ? TimeSpan.Zero : context.Options.RetryDelayMax, context.Time, ct);
    }

    private async Task CountAsync(ShardAgenda shard, ShardView view, Job.Count count, CancellationToken ct)
    {
        foreach (var segment in count.Segments)
        {
            await TryAsync(shard, view, [segment], async () =>
                shard.Dead[segment.ManifestPath] = await shard.DeadOf(segment).CountAsync(objects, compute, segment, view.Files, ct), ct);
        }
    }

    private async Task BuildAsync(ShardAgenda shard, MissingIndex missing, CancellationToken ct)
    {
        var (segment, index) = (missing.Segment, missing.Index.Id);
        try
        {
            await indexing.BuildAsync(missing, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            Log.IndexNotBuilt(context.Log, segment.Id, index, e.Message);
            await ReportDamageAsync(shard, segment, index, ct);
        }
        catch (OutOfMemoryException)
        {
            var pause = shard.Backoff.Postpone(segment.ManifestPath, index, $"segment {segment.Id}: not enough memory");
            Log.IndexPostponed(context.Log, segment.Id, index, segment.Rows, pause);
        }
        catch (Exception e) when (e is not (MiniMilvusException or OperationCanceledException))
        {
            // The index is too large for a file, or this is a bug. Failing the node would only repeat the error after a restart.
            shard.Backoff.GiveUp(segment.ManifestPath, index, $"segment {segment.Id}: {e.Message}");
            Log.IndexGivenUp(context.Log, segment.Id, index, e);
        }
    }

    private async Task<bool> CompactAsync(ShardAgenda shard, ShardView view, PlannedCompaction plan, long request, CancellationToken ct)
    {
        await gate.WaitAsync(ct);
        var importedUntil = view.Collection.Partitions.Where(p => p.Id != plan.Partition && plan.Inputs.Any(s => s.Partition == p.Id))
            .Select(p => p.CreatedAt).DefaultIfEmpty().Max();
        return await TryAsync(shard, view, plan.Inputs,
            () => compaction.RunAsync(shard.Lease, plan, view.PurgeableFiles, view.Expiry, importedUntil, request, ct), ct);
    }

    private async Task RunManualAsync(ShardAgenda shard, ShardView view, Job.Manual manual, CancellationToken ct)
    {
        var (request, plan) = manual;
        var inputs = view.InputsOf(plan);
        var isDamaged = inputs.Any(s => s.IsDamaged) || view.Catalog.DamagedDeletesOf(view.Channel).Any();
        if (!isDamaged && !inputs.IsEmpty && view.StateOf(plan.Partition) == DdlState.Created
            && (!await CompactAsync(shard, view, new(plan.Channel, plan.Partition, inputs), request, ct)
                || inputs.Length == plan.Inputs.Length))
        {
            return; // The plan is retried after a delay, or the commit recorded the result.
        }

        var state = isDamaged ? CompactionPlanState.Failed : CompactionPlanState.Completed;
        var end = new EndCompactionPlan(plan.Channel, shard.Lease.Term, view.Collection.Id, request, plan.Inputs, state);
        await shard.Lease.CommitAsync(end, ct);
    }

    private async Task MergeDeletesAsync(ShardAgenda shard, ShardView view, Job.MergeDeleteFiles merge, CancellationToken ct)
    {
        var isChanged = await merger.RunAsync(shard.Lease, view, merge.ErasesUntil is not null, ct);
        if (isChanged is not null && merge.ErasesUntil is { } until)
        {
            shard.ErasedUntil = until;
        }
        else if (isChanged != true)
        {
            shard.Backoff.Postpone("", JobBackoff.Rewrite);
            return;
        }

        shard.Backoff.Reset("", JobBackoff.Rewrite);
    }

    private async Task FlushAsync(ShardAgenda shard, ShardView view, Job.FlushShard flush, CancellationToken ct)
    {
        await context.TryRequestSealAsync(view.Channel, view.Collection.Id, ct);
        shard.Backoff.Postpone("", flush.Request); // Also after a success, because the checkpoint follows later.
    }

    /// <summary>Runs a step that reads segments. A failure suspends the damaged ones or, if there are none, all of them.</summary>
    private async Task<bool> TryAsync(
        ShardAgenda shard, ShardView view, ImmutableArray<SegmentRecord> segments, Func<Task> step, CancellationToken ct)
    {
        string? error = null;
        try
        {
            try
            {
                await step();
                return true;
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Conflict or ErrorKind.NotFound or ErrorKind.Corrupted)
            {
                var isDamaged = e.Kind != ErrorKind.Conflict && await FindDamageAsync(shard, view, segments, ct);
                if (isDamaged || e.Kind == ErrorKind.Corrupted)
                {
                    Log.NotCompacted(context.Log, segments[0].Channel, error = e.Message);
                }
                else
                {
                    Log.CompactionUnwanted(context.Log, segments[0].Channel, e.Message); // An input or a delete file is gone.
                }

                segments = isDamaged ? [] : segments;
            }
        }
        catch (OutOfMemoryException)
        {
            Log.CompactionPostponed(context.Log, shard.Lease.Channel);
            error = "not enough memory";
        }

        shard.Lease.Abandoned[view.Collection.Id] = true;
        segments.ToList().ForEach(s => shard.Backoff.Postpone(s.ManifestPath, JobBackoff.Rewrite, error));
        return false;
    }

    private async Task<bool> FindDamageAsync(
        ShardAgenda shard, ShardView view, ImmutableArray<SegmentRecord> segments, CancellationToken ct)
    {
        var snapshot = await RefreshAsync(ct);
        var isFound = false;
        foreach (var segment in segments.Where(s =>
            snapshot.FindCollection(s.Collection) is { State: DdlState.Created }
            && snapshot.FindSegment(s.Collection, s.Id) is { State: SegmentState.Flushed } current
            && current.ManifestPath == s.ManifestPath))
        {
            if (!await compaction.IsIntactAsync(segment, ct))
            {
                isFound = true;
                await ReportDamageAsync(shard, segment, JobBackoff.Rewrite, ct);
            }
        }

        foreach (var file in view.Files.Where(f => !isFound && segments.Any(s => CompactionPlanner.Concerns(f, s))))
        {
            try
            {
                await DeleteFile.ReadAsync(objects, file, ct);
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.NotFound)
            {
                await shard.Lease.CommitAsync(
                    new ReportDamagedDeletes(file.Channel, shard.Lease.Term, file.Collection, file.Id, file.Path), ct);
            }
        }

        return isFound;
    }

    private static ValueTask ReportDamageAsync(ShardAgenda shard, SegmentRecord segment, long work, CancellationToken ct)
    {
        shard.Backoff.Postpone(segment.ManifestPath, work);
        return shard.Lease.CommitAsync(
            new ReportDamage(segment.Channel, shard.Lease.Term, segment.Id, segment.Collection, segment.ManifestPath), ct);
    }

    private ValueTask<CatalogSnapshot> RefreshAsync(CancellationToken ct) =>
        context.Retry.RunAsync("reading the catalog", context.Catalog.RefreshAsync, ct);
}
