using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Engine.Deployment;

internal static class LogConsumers
{
    /// <summary>
    /// How far the consumers of a log say that they have read: checkpoints, and the ends of segments and delete files that are committed
    /// before a checkpoint passes them.
    /// </summary>
    public static LogPosition ConsumedOf(MetaRange known, string log)
    {
        var (consumed, name) = (LogPosition.Beginning, Encoding.UTF8.GetBytes(log));
        foreach (var entry in known.Entries.Where(e => e.Value.Span.IndexOf(name) >= 0))
        {
            try
            {
                var (channel, until) = CatalogKeys.KindOf(entry.Key) switch
                {
                    CatalogKeyKind.Checkpoint when CatalogCodec.Checkpoint(entry) is var checkpoint =>
                        (checkpoint.Channel, checkpoint.Position),
                    CatalogKeyKind.LogCheckpoint when CatalogCodec.LogCheckpoint(entry) is var shared =>
                        (VChannel.Of(shared.Channel, default, 0), shared.Position),
                    CatalogKeyKind.DeleteFile when CatalogCodec.DeleteFile(entry) is var file => (file.Channel, file.Until),
                    CatalogKeyKind.Segment when CatalogCodec.Segment(entry) is { State: SegmentState.Flushed } segment =>
                        (segment.Channel, segment.End.Next),
                    _ => default,
                };
                consumed = until > consumed && channel.PChannel.Name == log ? until : consumed;
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                // It proves nothing of the log; who verifies reads every record and names it.
            }
        }

        return consumed;
    }
}
