using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Recovery;

/// <summary>A log as the source of a damaged file's contents.</summary>
internal sealed class StoredLog(LogInspector logs, LogInspection log)
{
    /// <summary>The truncation point.</summary>
    public LogPosition Start => log.TruncatedUntil ?? LogPosition.Beginning;

    /// <summary>Whether every entry between two positions is retained, intact, and not a repair's substitute.</summary>
    /// <remarks>Call it after a replay, which a running server's truncation can overtake.</remarks>
    public async Task<bool> HasAllAsync(LogPosition from, LogPosition until, CancellationToken ct)
    {
        if (from < Start)
        {
            return false;
        }

        await foreach (var stretch in RetainedLog.ReadAsync(logs, log, from, ct))
        {
            if (stretch.First < until && (stretch.IsGap || stretch.Entries.Any(IsReplaced)))
            {
                return false;
            }

            if (stretch.End >= until)
            {
                return !log.Segments.Any(segment => segment.Number == until.Segment && segment.End < until);
            }
        }

        return until.Entry == 0 && log.Segments.Any(segment => segment.Number + 1 >= until.Segment);

        bool IsReplaced(LogEntry entry) => entry.Position >= from && entry.Position < until
            && MessageCodec.Decode(entry.Bytes, entry.Position).Body is TimeTickBody { ReplacesLostEntry: true };
    }

    /// <summary>The committed messages of a shard that can be read, including truncated ones that have not been deleted yet.</summary>
    public IAsyncEnumerable<LogMessage> MessagesAsync(VChannel shard, LogPosition from, LogPosition until, CancellationToken ct) =>
        new LogReplay(logs, log).ReadAsync(from, until, ct).Select(replayed => replayed.Message).OfType<LogMessage>()
            .Where(message => message.Channel == shard && message.Position < until);
}
