using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// Gives damaged entries of logs up, so that their channels open again. No entry moves: positions are in checkpoints, segments and delete
/// files. Looking changes nothing; a repair needs a fenced log. Errors: Unavailable (disk or metadata did not answer).
/// </summary>
/// <param name="logs">Over the same place as <paramref name="disk"/>.</param>
/// <param name="metadata">Tells what is truncated, what is in files, and which segments grow; without it nothing can be repaired.</param>
/// <param name="disk">The data folder; null where the logs do not lie in one.</param>
public sealed class LogRepair(LogInspector logs, Func<CancellationToken, ValueTask<MetaRange?>> metadata, IDisk? disk)
{
    /// <summary>Whether to also give up all entries after the first loss that affects a collection, so that a prefix remains.</summary>
    internal bool Cuts { get; init; }

    /// <summary>Each log with damage that concerns a server.</summary>
    /// <param name="name">Null = all logs.</param>
    public async IAsyncEnumerable<LogLoss> FindAsync(string? name, [EnumeratorCancellation] CancellationToken ct)
    {
        var known = await metadata(ct)
            ?? throw MiniMilvusException.Unavailable("expected metadata to determine which log entries are still needed, found none");
        foreach (var each in name is null ? await logs.ListAsync(ct) : [name])
        {
            var log = await logs.InspectAsync(LogKeys.Check(each), known, ct);
            var damage = await RetainedLog.ReadAsync(logs, log, log.TruncatedUntil ?? default, ct)
                .Where(stretch => stretch.Kind is StretchKind.Lost or StretchKind.Malformed).ToListAsync(ct);
            if (damage.Count > 0)
            {
                yield return await AssessAsync(log, damage, CatalogSnapshot.Of(known), ct);
            }
        }
    }

    /// <summary>
    /// Writes the segments' files anew, a damaged one last: as long as one is there, another run finds the rest. A line for each file.
    /// </summary>
    public async IAsyncEnumerable<string> RepairAsync(LogLoss loss, [EnumeratorCancellation] CancellationToken ct)
    {
        if (loss.Refusal is { } refusal || disk is null)
        {
            throw MiniMilvusException.Invalid(loss.Refusal ?? "expected a data folder, found none");
        }

        var objects = await LocalObjectStore.OpenAsync(disk, "objects", ct);
        await RepairStep.ApplyAsync([new(Consent.Change, "") { Objects = await ForgetAsync(objects, loss, ct) }], null, objects, ct);
        var salvage = new SegmentSalvage(logs, disk);
        foreach (var segment in loss.Rewritten)
        {
            var kept = await salvage.RewriteAsync(loss.Log, segment, loss.Reconstruction.Replace, ct);
            yield return $"log '{loss.Log.Name}', segment {segment.Number}: rewritten"
                + (kept is null ? "" : $"; the original file is kept as {kept}");
        }
    }

    /// <summary>Plans the repair of segments in a bucket or on log stores: sealed copies replace them.</summary>
    internal static async Task<RepairStep> PlanAsync(RepairSource source, LogLoss loss, CancellationToken ct)
    {
        var copies = new SealedCopies(source.Logs, source.Metadata) { NumberMin = loss.Log.Epoch ?? 0 };
        var objects = await ForgetAsync(source.Objects, loss, ct);
        foreach (var segment in loss.Rewritten)
        {
            await foreach (var (key, content) in copies.EncodeAsync(loss.Log, segment, loss.Reconstruction.Replace, ct))
            {
                objects.Add((key, content.ToArray()));
            }
        }

        var text = $"log '{loss.Log.Name}', segment {string.Join(", ", loss.Rewritten.Select(s => s.Number))}: rewritten as a sealed copy";
        return new(Consent.DataLoss, text) { Objects = objects, Records = copies.Records };
    }

    /// <summary>A repair can move segment boundaries across the recovery checkpoint, so the next owner must replay the whole log.</summary>
    private static Task<List<(string Key, byte[]? Content)>> ForgetAsync(IObjectStore objects, LogLoss loss, CancellationToken ct) =>
        RepairStep.ForgetAfterAsync(objects, new PChannel(loss.Log.Name), loss.CutAfter, ct);

    private async ValueTask<LogLoss> AssessAsync(LogInspection log, List<LogStretch> damage, CatalogSnapshot catalog, CancellationToken ct)
    {
        var reconstruction = new LogReconstruction(new PChannel(log.Name), catalog);
        var openEnd = damage.Find(stretch => stretch.IsOpenEnded)?.End;
        var cut = Cuts ? damage.Find(s => s.IsOpenEnded || (s.IsGap && Losing(log, s.End, Timestamp.Max, catalog).Count > 0)) : null;
        var (needed, last) = (log.Segments.Where(s => s.State is not null && !(s.End <= log.TruncatedUntil)).ToList(), Timestamp.Zero);
        var ends = needed.ToDictionary(s => s.Number, s => new LogPosition(s.Number, 0));
        await foreach (var stretch in needed.ToAsyncEnumerable().SelectMany(s => SegmentSalvage.StretchesAsync(logs, log, s, ct)))
        {
            ends[stretch.First.Segment] = stretch.End;
            if (stretch.IsGap || stretch.First >= cut?.First)
            {
                reconstruction.Lose(stretch.First, stretch.Count);
                continue;
            }

            // An empty entry holds the position of one that was damaged after its truncation.
            foreach (var entry in stretch.Entries.Where(entry => !entry.Bytes.IsEmpty))
            {
                var message = MessageCodec.Decode(entry.Bytes, entry.Position);
                reconstruction.Take(message);
                last = message.TimeTick;
            }
        }

        reconstruction.Conclude();
        var damaged = damage.Select(stretch => stretch.First.Segment).ToHashSet();
        var rewritten = needed.Where(s => damaged.Contains(s.Number) || reconstruction.GivenUp.Any(g => g.From.Segment == s.Number))
            .OrderBy(s => damaged.Contains(s.Number)).ToList();
        var place = disk is null ? "in a bucket"
            : rewritten.Find(s => (s.Replicas ?? s.SealedAs) is not null) is not { } other ? null
            : other.SealedAs is null ? "on log stores" : "in the object store";
        if (place is not null)
        {
            // Damage can keep a takeover from ending a segment. A block that a fenced writer adds from now on is not part of this plan.
            rewritten = rewritten.ConvertAll(s => s with { End = s.End ?? ends[s.Number] });
        }

        return new LogLoss(
            log, [.. damage.SelectMany(stretch => stretch.Blocks).Select(block => $"{block.Where}: {block.Problem}")],
            Describe(log, reconstruction.GivenUp, openEnd, catalog),
            place is null ? null : $"it is stored {place}: restore the reported object, or use `minimilvus repair log`",
            rewritten, reconstruction)
        {
            CutAfter = cut is null ? Timestamp.Max : last,
        };
    }

    private static List<LostEntries> Describe(
        LogInspection log, IReadOnlyList<FreeEntries> givenUp, LogPosition? openEnd, CatalogSnapshot catalog)
    {
        var described = new List<LostEntries>();
        foreach (var free in givenUp)
        {
            var losing = Losing(log, free.Until == openEnd ? LogPosition.Max : free.Until, free.Before, catalog);
            var next = new LostEntries(free.From, free.Until, free.IsDamaged, losing) { IsOpenEnded = free.Until == openEnd };
            if (described is [.., var last] && last.Until == next.From && last.IsDamaged == next.IsDamaged
                && last.Collections.SequenceEqual(next.Collections))
            {
                described[^1] = next with { From = last.From };
            }
            else
            {
                described.Add(next);
            }
        }

        return described;
    }

    /// <summary>Collections that were there by then and have not all of it in files.</summary>
    private static List<string> Losing(LogInspection log, LogPosition until, Timestamp before, CatalogSnapshot catalog) =>
        until <= log.TruncatedUntil
            ? []
            : [.. catalog.Collections.Values
                .Where(c => c.State == DdlState.Created && c.CreatedAt < before && c.Channels.Any(channel =>
                    channel.PChannel.Name == log.Name
                        && !(catalog.CheckpointOf(channel)?.Position >= until)))
                .Select(c => c.Name).Order(StringComparer.Ordinal)];
}
