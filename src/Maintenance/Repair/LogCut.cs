using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Verifying;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>
/// Plans <c>repair log --cut</c>, for logs that <see cref="LogRepair"/> cannot rewrite. It records that the log ends before its first lost
/// entry. Readers stop at a recorded end (W4), so no block has to change, but the intact entries after it are lost too.
/// </summary>
internal static class LogCut
{
    /// <param name="name">Null for all logs.</param>
    public static async Task<List<RepairStep>> PlanAsync(RepairSource source, string? name, CancellationToken ct)
    {
        var (steps, catalog) = (new List<RepairStep>(), CatalogSnapshot.Of(source.Metadata));
        foreach (var each in name is null ? await source.Logs.ListAsync(ct) : [name])
        {
            var log = await source.Logs.InspectAsync(each, ct);
            var (end, tick, damage) = (log.TruncatedUntil ?? default, Timestamp.Zero, default(string));
            try
            {
                await foreach (var (message, _, problem) in new LogReplay(source.Logs, log).ReadAsync(end, LogPosition.Max, ct))
                {
                    if ((damage = problem) is not null)
                    {
                        break;
                    }

                    // The last message of a transaction is followed by its Commit, which the replay does not deliver.
                    (end, tick) = message is null ? (end, tick)
                        : (message.Transaction == Timestamp.Zero ? message.Position.Next : Next(message.Position.Next), message.CommitTick);
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                damage = e.Message; // A log store serves no part of a damaged replica.
            }

            // The newest is ended first, so that the damage still shows after an interruption.
            var ends = LogRecords.Of(each, source.Metadata).Segments.Values.OrderByDescending(s => s.Number)
                .Where(s => s.Number >= end.Segment && (s.State == LogSegmentState.Active || (s.End > end && s.LastEntry >= 0)))
                .Select(s => new MetaOperation.Put(LogKeys.Segment(each, s.Number), RecordJson.Write(s with
                {
                    State = s.State == LogSegmentState.Active ? LogSegmentState.Completed : s.State,
                    LastEntry = s.Number == end.Segment ? end.Entry - 1 : -1,
                }))).ToList();
            if (damage is not null && ends.Count > 0)
            {
                var names = catalog.Collections.Values.Where(c => c.Channels.Any(shard => shard.PChannel.Name == each))
                    .Select(c => $"'{ShardStatus.NameOf(c)}'").Order(StringComparer.Ordinal);
                steps.Add(new(Consent.DataLoss, $"LOST {damage}; ending log '{each}' at {end} undoes the later inserts and deletes of "
                    + $"{string.Join(", ", names)}, unless they were flushed")
                {
                    Objects = await source.ForgetAfterAsync(new PChannel(each), tick, ct),
                    Records = ends,
                });
            }

            LogPosition Next(LogPosition commit) =>
                log.Segments.Any(s => s.End == commit) ? Next(new(commit.Segment + 1, 0)) : commit.Next;
        }

        return steps;
    }
}
