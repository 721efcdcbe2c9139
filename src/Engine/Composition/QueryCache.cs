using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Engine.Composition;

/// <summary>Opens a query node's cache. Processes that share a folder each lock the first free slot, so a restart reuses one.</summary>
internal sealed class QueryCache(HostOptions options, DeploymentPlan plan, Folders folders, OwnedResources owned, ILogger logger)
{
    private const int SlotsMax = 64;

    /// <summary>Returns null for local storage, whose files are mapped directly.</summary>
    public async Task<CachingObjectStore?> OpenAsync(
        IObjectStore bucket, IMetaStore meta, MemoryBudget memory, TimeProvider time, CancellationToken ct)
    {
        if (!plan.HasBucket)
        {
            return null;
        }

        var deployment = await DeploymentMark.FindIdAsync(meta, ct) ?? "";
        var cache = owned.Add(await CachingObjectStore.OpenAsync(bucket, deployment, OpenDisk(), options.Cache, time, logger, ct));
        owned.Add(CacheMetrics.Observe(cache, options.Tariff));
        memory.Include(cache.Memory);
        return cache;
    }

    /// <summary>The keys that no collection or snapshot uses, and that were not replaced after the given time.</summary>
    public static IEnumerable<string> FindObsolete(IReadOnlyList<string> keys, CatalogSnapshot catalog, DateTimeOffset replacedAfter)
    {
        var used = catalog.AllSegments
            .Where(s => s.State == SegmentState.Flushed || s.CompactedAt.UnixMilliseconds > replacedAfter.ToUnixTimeMilliseconds())
            .SelectMany(s => s.Indexes.Select(i => i.Path).Append(s.ManifestPath))
            .Concat(catalog.AllDeleteFiles.Select(f => f.Path)).ToHashSet();
        return keys.Where(key => !used.Contains(ObjectPaths.ManifestOf(ObjectPaths.IndexFileOf(key))));
    }

    /// <summary>Returns null if the cache is diskless. Only a coordinator without etcd creates a missing data folder.</summary>
    public IDisk? OpenDisk()
    {
        if (options.Cache.DiskBytesMax == 0)
        {
            return null;
        }

        var isDefault = options.Cache.Folder.Length == 0;
        if (isDefault && plan.HasMetadataService && !folders.Exists(options.DataFolder))
        {
            Log.NoCacheFolder(logger, options.DataFolder);
            return null;
        }

        var folder = isDefault ? Path.Combine(options.DataFolder, "cache") : options.Cache.Folder;
        try
        {
            // A mapped page that cannot be read kills the process.
            return folders.Open(folder).IsRemote ? throw new IOException("expected a local disk, found a network mount") : LockSlot(folder);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or MiniMilvusException)
        {
            Log.CacheFolderUnusable(logger, folder, e.Message);
            return null;
        }
    }

    private IDisk LockSlot(string folder)
    {
        for (var slot = 1; ; slot++)
        {
            var path = Path.Combine(folder, $"slot-{slot}");
            try
            {
                owned.Add(folders.Lock(path));
                return folders.Open(path);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Conflict && slot < SlotsMax)
            {
                // Another process owns this slot.
            }
        }
    }
}
