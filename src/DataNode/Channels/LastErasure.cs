using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Channels;

/// <summary>When rows of a log were last erased, by a drop or by the compaction of a whole collection (D4).</summary>
/// <param name="from">Where reading began.</param>
internal sealed class LastErasure(PChannel log, LogPosition from)
{
    private Timestamp _dropped;

    /// <summary>A drop may directly precede the first message.</summary>
    private bool _mayHaveMissedDrop = from != LogPosition.Beginning;

    public void Observe(LogMessage message)
    {
        if (_mayHaveMissedDrop || message.Body is DropCollectionBody or DropPartitionBody)
        {
            (_dropped, _mayHaveMissedDrop) = (message.CommitTick, false);
        }
    }

    /// <returns>Zero if there was none.</returns>
    public Timestamp In(CatalogSnapshot catalog) => catalog.Compactions.Values
        .Where(request => request.IsErasure && catalog.FindCollection(request.Collection)?.Channels.Any(c => c.PChannel == log) == true)
        .Aggregate(_dropped, (last, request) => Timestamp.Later(last, request.RequestedAt));
}
