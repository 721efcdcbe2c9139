using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Storage.Catalog;

/// <summary>The unfinished work of a shard, as the catalog records it.</summary>
internal static class ShardStatus
{
    public const string RepairAdvice = "restore the file from a copy, or stop the server and run `minimilvus repair segments`";

    public static IEnumerable<SegmentRecord> DamagedSegmentsOf(this CatalogSnapshot catalog, VChannel shard) =>
        catalog.SegmentsOf(shard.Collection).Values.Where(s => s is { IsDamaged: true, State: SegmentState.Flushed } && s.Channel == shard);

    public static IEnumerable<DeleteFileRecord> DamagedDeletesOf(this CatalogSnapshot catalog, VChannel shard) =>
        catalog.DeleteFilesOf(shard).Values.Where(f => f.IsDamaged);

    public static bool HasDamage(this CatalogSnapshot catalog, VChannel shard) =>
        catalog.DamagedSegmentsOf(shard).Any() || catalog.DamagedDeletesOf(shard).Any();

    /// <summary>When each unfinished erasure was requested. A dropped partition needs one, because delete files hold its keys.</summary>
    /// <param name="requests">The collection's compactions.</param>
    public static IEnumerable<Timestamp> PendingErasuresOf(
        this CatalogSnapshot catalog, VChannel shard, IEnumerable<CompactionRecord> requests) =>
        requests.Where(r => r.IsErasure).Select(r => r.RequestedAt)
            .Concat((catalog.FindCollection(shard.Collection)?.DroppedPartitions ?? []).Select(p => p.DroppedAt))
            .Where(at => at > catalog.CheckpointOf(shard)?.ErasedUntil);

    /// <summary>The position below which consumers have persisted entries of a log, which proves that they were confirmed.</summary>
    public static LogPosition ConsumedOf(this CatalogSnapshot catalog, PChannel log) =>
        catalog.StoredCheckpoints.Values.Select(c => (c.Channel, Until: c.Position))
            .Concat(catalog.AllDeleteFiles.Select(f => (f.Channel, f.Until)))
            .Concat(catalog.AllSegments.Where(s => s.State == SegmentState.Flushed).Select(s => (s.Channel, Until: s.End.Next)))
            .Where(c => c.Channel.PChannel == log).Select(c => c.Until)
            .Append(catalog.LogCheckpoints.GetValueOrDefault(log)?.Position ?? default).Max();

    /// <summary>The faults in the catalog and those that processes report, with the names of their collections.</summary>
    public static List<FaultReport> Faults(this CatalogSnapshot catalog, IEnumerable<FaultReport> reported)
    {
        var requests = catalog.Compactions.Values.ToLookup(r => r.Collection);
        var shards = catalog.Collections.Values.Where(c => c.State == DdlState.Created).OrderBy(c => c.Id)
            .SelectMany(c => c.Channels, (c, shard) => (Shard: shard, Name: NameOf(c))).ToList();
        var names = shards.ToDictionary(s => s.Shard.Name, s => s.Name);
        return
        [
            .. shards.SelectMany(s => FaultsOf(catalog, s.Shard, requests[s.Shard.Collection])).Concat(reported.Distinct())
                .Select(fault => fault with { Collection = names.GetValueOrDefault(fault.Subject) }),
        ];
    }

    public static string NameOf(CollectionRecord collection) =>
        collection.Database == "default" ? collection.Name : $"{collection.Database}.{collection.Name}";

    private static IEnumerable<FaultReport> FaultsOf(CatalogSnapshot catalog, VChannel shard, IEnumerable<CompactionRecord> requests)
    {
        var checkpoint = catalog.CheckpointOf(shard);
        var advice = checkpoint?.FailureOf(ReportJob.Rebuild) is null ? $"unless the server rebuilds it, {RepairAdvice}" : RepairAdvice;
        var files = catalog.DamagedSegmentsOf(shard).Select(s => (Name: $"segment {s.Id} ({s.Rows} rows)", Path: s.ManifestPath))
            .Concat(catalog.DamagedDeletesOf(shard).Select(f => (Name: $"delete file {f.Id}", f.Path)));
        foreach (var (name, path) in files)
        {
            yield return new(FaultReport.DamagedFile, shard.Name, $"{name} is damaged", advice) { Error = $"see {path}" };
        }

        foreach (var (job, error) in checkpoint?.Failures?.Where(f => f.Key != ReportJob.Rebuild) ?? [])
        {
            yield return new(FaultReport.FailingJob, shard.Name, $"{job} is failing", "remove the cause; it is retried") { Error = error };
        }

        if (catalog.PendingErasuresOf(shard, requests).Order().ToList() is [var first, ..])
        {
            var requested = DateTimeOffset.FromUnixTimeMilliseconds(first.UnixMilliseconds);
            yield return new(FaultReport.PendingErasure, shard.Name, $"the erasure requested at {requested:u} is pending",
                "it waits for the retention period, a flush and any failing job");
        }
    }
}
