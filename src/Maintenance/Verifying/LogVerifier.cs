using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Verifying;

/// <summary>
/// The log is the database: every sealed segment whose rows it still holds is made again from it and compared, and so are the delete files.
/// Changes nothing, and may run beside the owner: what the catalog no longer says when the log has been read is no difference. Holds the
/// columns of <c>batchBytes</c> of segments, or of one that is larger, and of the log one block and one transaction; each batch is one
/// reading of its part of the log, the first one of all that lies below the checkpoints. Left out: outputs of compactions whose inputs the
/// catalog has forgotten.
/// </summary>
public sealed class LogVerifier(LogInspector logs, IObjectStore store, Func<CancellationToken, ValueTask<MetaRange?>> metadata,
    long batchBytes = LogVerifier.BatchBytesMax)
{
    public const long BatchBytesMax = 256L << 20;

    /// <summary>Whether the catalog could be had; without it nothing tells what should be in the log.</summary>
    public bool HasCatalog { get; private set; }

    public long Segments { get; private set; }

    public long DeleteFiles { get; private set; }

    /// <summary>Segments that begin below what the log still holds.</summary>
    public long Older { get; private set; }

    /// <summary>Segments that a compaction made of others that the catalog no longer knows.</summary>
    public long Compacted { get; private set; }

    /// <summary>Segments of forks with rows that the log has under another collection.</summary>
    public long Inherited { get; private set; }

    /// <summary>Segments and delete files that damage kept from being compared.</summary>
    public long Obstructed { get; private set; }

    public long Differences { get; private set; }

    /// <summary>A line for each difference and each obstacle. Throws Unavailable when the place does not answer.</summary>
    public async IAsyncEnumerable<string> RunAsync([EnumeratorCancellation] CancellationToken ct)
    {
        if (await CatalogAsync(ct) is not { } catalog)
        {
            yield break;
        }

        HasCatalog = true;
        foreach (var channel in catalog.Collections.Values.SelectMany(c => c.Channels).Select(c => c.PChannel).Distinct()
            .OrderBy(c => c.Name, StringComparer.Ordinal))
        {
            await foreach (var line in CompareAsync(channel, catalog, ct))
            {
                yield return line;
            }
        }
    }

    private async IAsyncEnumerable<string> CompareAsync(
        PChannel channel, CatalogSnapshot catalog, [EnumeratorCancellation] CancellationToken ct)
    {
        var collections = catalog.Collections.Values.Where(c => c.State == DdlState.Created).ToList();
        var segments = collections.SelectMany(c => catalog.SegmentsOf(c.Id).Values.Where(s =>
            s.State == SegmentState.Flushed && s.Channel.PChannel == channel
                && c.Partitions.Any(p => p.Id == s.Partition && p.State == DdlState.Created))).ToList();
        var own = segments.Where(s => !HasInheritedRows(s, catalog)).ToList();
        var made = own.Select(s => VerifierOf(s, catalog)).OfType<SegmentFilesVerifier>().OrderBy(s => s.Start).ToList();
        Inherited += segments.Count - own.Count;
        Compacted += own.Count - made.Count;
        var log = await TryInspectAsync(channel, ct);
        if (log?.TruncatedUntil is not { } begin)
        {
            if (made.Count > 0)
            {
                Obstructed += made.Count;
                yield return $"NOT COMPARED log '{channel}': expected its start position in the metadata, "
                    + $"found {(log is null ? "no log" : "no record of it")}";
            }

            yield break;
        }

        Older += made.Count(s => s.Start < begin);
        var waiting = new Queue<SegmentFilesVerifier>(made.Where(s => s.Start >= begin));
        var deletes = new DeletesVerifier(
            store, catalog, segments, collections.SelectMany(c => c.Channels).Where(c => c.PChannel == channel));
        deletes.Miss(begin, null);
        await foreach (var line in CompareBatchAsync(log, begin, TakeBatch(waiting), deletes, ct))
        {
            yield return line;
        }

        while (waiting.TryPeek(out var first))
        {
            await foreach (var line in CompareBatchAsync(log, first.Start, TakeBatch(waiting), null, ct))
            {
                yield return line;
            }
        }
    }

    private static bool HasInheritedRows(SegmentRecord segment, CatalogSnapshot catalog) => segment.Inherited is not null
        || new Lineage(catalog.SegmentsOf(segment.Collection)).AncestorsOf(segment)
            .Any(id => catalog.FindSegment(segment.Collection, id)?.Inherited is not null);

    /// <summary>Null for what was made of segments that are forgotten: nobody can tell which rows of the log are in it.</summary>
    private static SegmentFilesVerifier? VerifierOf(SegmentRecord segment, CatalogSnapshot catalog)
    {
        var schema = catalog.Collections[segment.Collection].Schema;
        if (segment.CompactedFrom.IsEmpty)
        {
            return new SegmentVerifier(segment, schema);
        }

        var known = catalog.SegmentsOf(segment.Collection);
        var ancestors = new Lineage(known).AncestorsOf(segment);
        return ancestors.All(known.ContainsKey)
            ? new CompactionOutputVerifier(segment, schema, [.. ancestors.Select(id => known[id])])
            : null;
    }

    private List<SegmentFilesVerifier> TakeBatch(Queue<SegmentFilesVerifier> waiting)
    {
        var (batch, bytes) = (new List<SegmentFilesVerifier>(), 0L);
        while (waiting.TryPeek(out var next) && (batch.Count == 0 || bytes + next.Record.Bytes <= batchBytes))
        {
            bytes += next.Record.Bytes;
            batch.Add(waiting.Dequeue());
        }

        return batch;
    }

    private async IAsyncEnumerable<string> CompareBatchAsync(
        LogInspection log, LogPosition from, List<SegmentFilesVerifier> batch, DeletesVerifier? deletes,
        [EnumeratorCancellation] CancellationToken ct)
    {
        try
        {
            foreach (var segment in batch)
            {
                await segment.OpenAsync(store, ct);
            }

            var until = batch.Select(s => s.Until).Append(deletes?.Until ?? LogPosition.Beginning).Max();
            if (until > from)
            {
                await ReadAsync(new LogReplay(logs, log).ReadAsync(from, until, ct), batch, deletes, ct);
            }

            await (deletes?.EndAsync(ct) ?? default);

            await foreach (var line in ReportAsync(log, [.. batch, .. deletes?.All ?? []], ct))
            {
                yield return line;
            }
        }
        finally
        {
            batch.ForEach(s => s.Dispose());
        }
    }

    private static async ValueTask ReadAsync(
        IAsyncEnumerable<Replayed> replay, List<SegmentFilesVerifier> batch, DeletesVerifier? deletes, CancellationToken ct)
    {
        var segments = batch.SelectMany(files => files.Logged.Select(id => (id, files))).ToDictionary(s => s.id, s => s.files);
        await foreach (var (found, from, problem) in replay)
        {
            if (found is not { } message)
            {
                deletes?.Miss(from, problem);
                foreach (var segment in batch)
                {
                    segment.Miss(from, problem);
                }

                continue;
            }

            var of = message.Body switch { InsertBody insert => insert.Segment, FlushBody flush => flush.Segment, _ => SegmentId.None };
            if (segments.TryGetValue(of, out var concerned) && concerned.Record.Channel == message.Channel)
            {
                concerned.Take(message);
            }

            if (message.Body is DeleteBody delete)
            {
                batch.Where(s => s.Record.Channel == message.Channel).ToList().ForEach(s => s.TakeDeletes(message, delete));
                await (deletes?.TakeAsync(message, delete, ct) ?? default);
            }
        }
    }

    private async IAsyncEnumerable<string> ReportAsync(LogInspection log, List<Verifier> all, [EnumeratorCancellation] CancellationToken ct)
    {
        all.ForEach(c => c.Conclude());
        var isDoubtful = all.Exists(c => !c.IsOlder && (c.Difference ?? c.Obstacle) is not null);
        var (now, begin) = isDoubtful
            ? (await CatalogAsync(ct), (await TryInspectAsync(new PChannel(log.Name), ct))?.TruncatedUntil)
            : (null, null);
        foreach (var one in all)
        {
            if (one.IsOlder || ((one.Difference ?? one.Obstacle) is not null && one.Start < begin))
            {
                Older += one is SegmentFilesVerifier ? 1 : 0;
            }
            else if (one.Difference is { } difference && (now is null || one.IsStill(now)))
            {
                Count(one);
                Differences++;
                yield return $"DIFFERS {one.Name}: {difference}";
            }
            else if (one.Obstacle is { } obstacle && (now is null || one.IsStill(now)))
            {
                Obstructed++;
                yield return $"NOT COMPARED {one.Name}: {obstacle}";
            }
            else if ((one.Difference ?? one.Obstacle) is null)
            {
                Count(one);
            }
        }
    }

    private void Count(Verifier compared)
    {
        Segments += compared is SegmentFilesVerifier ? 1 : 0;
        DeleteFiles += compared is DeleteFileVerifier ? 1 : 0;
    }

    private async ValueTask<CatalogSnapshot?> CatalogAsync(CancellationToken ct)
    {
        try
        {
            return await metadata(ct) is { } known ? CatalogSnapshot.Of(known) : null;
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            return null; // named by who reads every record
        }
    }

    private async ValueTask<LogInspection?> TryInspectAsync(PChannel channel, CancellationToken ct)
    {
        try
        {
            return await logs.InspectAsync(channel.Name, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
    }
}
