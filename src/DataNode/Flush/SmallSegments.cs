using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Flush;

/// <summary>Decides which segments are written as one object and left without index files (<see cref="SegmentRecord.IsSmall"/>).</summary>
internal sealed class SmallSegments(CatalogView catalog, Retry retry, DataNodeOptions options)
{
    private volatile bool _isSupported;

    /// <summary>Whether a segment is small enough in rows. The writer also limits its bytes.</summary>
    public async ValueTask<bool> AllowsAsync(long rows, CancellationToken ct) => rows < options.SmallSegmentRows && (_isSupported
        || (_isSupported = await retry.RunAsync("reading the version", catalog.ReadClusterVersionAsync, ct) >= ProtocolVersion.Fifth));
}
