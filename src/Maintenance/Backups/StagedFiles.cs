using System.Buffers;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Backups;

/// <summary>
/// Copies of a collection's files inside the backup's target, for a backup that garbage collection has overtaken. They outlive an attempt,
/// so each further one copies only what has changed. Reads of other files go to the source.
/// </summary>
internal sealed class StagedFiles(IObjectStore source) : IObjectStore
{
    private const string Prefix = "staged/";

    private readonly Dictionary<string, IObjectStore> _copies = [];

    public async Task UpdateAsync(CatalogSnapshot catalog, CollectionRecord collection, IObjectStore target, CancellationToken ct)
    {
        // Small segments are the first to be compacted, and so the first to be copied.
        var manifests = catalog.SegmentsOf(collection.Id).Values.Where(s => s.State == SegmentState.Flushed).OrderBy(s => s.Bytes)
            .Select(s => s.ManifestPath).ToList();
        await RetainAsync([.. manifests], ct);
        foreach (var manifest in manifests)
        {
            try
            {
                var columns = (await SegmentReader.OpenAsync(this, manifest, ct)).Manifest.Files
                    .Where(f => !collection.Schema.IsFunctionOutput(f.Field)).Select(f => f.Path);
                foreach (var key in columns.Prepend(manifest).Where(key => !_copies.ContainsKey(key)))
                {
                    await target.PutAsync(Prefix + key, new(await source.GetAsync(key, ct)), PutCondition.Always, ct);
                    _copies[key] = target;
                }
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Corrupted)
            {
                continue; // The backup meets this error again when it reads the segment. The next attempt needs the other copies too.
            }
        }
    }

    public async Task RetainAsync(HashSet<string> manifests, CancellationToken ct)
    {
        foreach (var (key, target) in _copies.Where(copy => !manifests.Contains(ObjectPaths.ManifestOf(copy.Key))).ToList())
        {
            _copies.Remove(key);
            await target.DeleteAsync(Prefix + key, ct);
        }
    }

    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
        _copies.TryGetValue(key, out var target) ? target.GetAsync(Prefix + key, ct) : source.GetAsync(key, ct);

    ValueTask<ReadOnlyMemory<byte>> IObjectStore.GetUnverifiedAsync(string key, CancellationToken ct) =>
        _copies.ContainsKey(key) ? GetAsync(key, ct) : source.GetUnverifiedAsync(key, ct);

    public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
        _copies.TryGetValue(key, out var target)
            ? target.GetRangeAsync(Prefix + key, offset, bytes, ct)
            : source.GetRangeAsync(key, offset, bytes, ct);

    public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => source.HeadAsync(key, ct);

    public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => source.ListAsync(prefix, ct);

    public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
        throw new NotSupportedException();

    public ValueTask DeleteAsync(string key, CancellationToken ct) => throw new NotSupportedException();
}
