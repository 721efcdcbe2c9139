using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Loading;

/// <summary>Tracks the damaged files that a node has found, and asks the data node to write them again.</summary>
internal sealed class DamageReports(SegmentStore store, ICoordinator coordinator, ILogger logger)
{
    // The reported index and delete files. A repaired file has a new path. A fork has its own record of a file that it shares.
    private readonly ConcurrentDictionary<(CollectionId Collection, string Path), bool> _reported = [];

    /// <summary>Segments whose columns or delete files were unreadable. They are verified when their shard reloads.</summary>
    public ConcurrentDictionary<SegmentId, bool> Suspects { get; } = [];

    public bool IsSuspect(SegmentRecord record) => record.IsDamaged || Suspects.ContainsKey(record.Id);

    public bool IsReported(CollectionId collection, string path) => _reported.ContainsKey((collection, path));

    public ValueTask ReportAsync(SegmentRecord record, CancellationToken ct) =>
        coordinator.CommitAsync(new ReportDamage(record.Channel, default, record.Id, record.Collection, record.ManifestPath), ct);

    public async ValueTask ReportAsync(SegmentRecord record, SegmentIndexRecord file, string problem, CancellationToken ct)
    {
        await DiscardAsync(record, file, ct);
        Log.IndexRefused(logger, record.Channel, record.Id, problem);
    }

    public async ValueTask ReportObsoleteAsync(SegmentRecord record, SegmentIndexRecord file, CancellationToken ct)
    {
        await DiscardAsync(record, file, ct);
        Log.IndexObsolete(logger, record.Channel, record.Id);
    }

    public async ValueTask ReportAsync(IEnumerable<DamagedDeletes> damaged, CancellationToken ct)
    {
        foreach (var file in damaged.Select(d => d.Record).Where(f => !IsReported(f.Collection, f.Path)))
        {
            await coordinator.CommitAsync(new ReportDamagedDeletes(file.Channel, default, file.Collection, file.Id, file.Path), ct);
            _reported.TryAdd((file.Collection, file.Path), true);
        }
    }

    /// <summary>Reads delete files, bypassing the cache, and returns the unusable ones.</summary>
    public async Task<List<DamagedDeletes>> FindAsync(IEnumerable<DeleteFileRecord> files, CancellationToken ct)
    {
        var damaged = new List<DamagedDeletes>();
        foreach (var file in files)
        {
            try
            {
                await DeleteFile.ReadAsync(store.Origin, file, ct);
            }
            catch (MiniMilvusException e) when (SegmentStore.IsDamage(e))
            {
                damaged.Add(new DamagedDeletes(file, e));
            }
        }

        return damaged;
    }

    private async ValueTask DiscardAsync(SegmentRecord record, SegmentIndexRecord file, CancellationToken ct)
    {
        await coordinator.CommitAsync(new DiscardIndex(record.Channel, default, record.Id, record.Collection, file.IndexId, file.Path), ct);
        _reported.TryAdd((record.Collection, file.Path), true);
    }
}
