using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Simulation.World;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Simulation.Golden;

/// <param name="Tick">The name of its tick, such as "t4".</param>
internal sealed record StoredEntry(PChannel Channel, LogMessage Message, string Tick);

/// <summary>
/// Reads what has come into the logs since the last look, as it lies there: Begin, Commit and Rollback too, which no consumer is shown.
/// </summary>
internal sealed class GoldenLog(SimWorld world, GoldenNames names, IReadOnlyList<PChannel> channels)
{
    private readonly SortedDictionary<string, LogPosition> _read = new(StringComparer.Ordinal);

    public IReadOnlyList<PChannel> Channels => channels;

    /// <summary>The entries that have been read so far.</summary>
    public List<StoredEntry> Stored { get; } = [];

    /// <summary>Where the log ends, which only its owner knows exactly. Null while it has no running owner.</summary>
    public async Task<LogPosition?> EndAsync(PChannel channel)
    {
        try
        {
            return await AskOwnerAsync(channel, async log => (await log.GetWatermarksAsync(channel.Name, default)).Confirmed);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Unavailable)
        {
            return null;
        }
    }

    /// <summary>Whether every log has a new log segment, as each life begins one, and nothing comes into it any more.</summary>
    public async Task<bool> IsAtRestAsync()
    {
        foreach (var channel in channels)
        {
            var before = await EndAsync(channel);
            await world.DelayAsync(TimeSpan.FromSeconds(1));
            if (before is not { } end || end.Segment <= _read.GetValueOrDefault(channel.Name).Segment
                || await EndAsync(channel) != before)
            {
                return false;
            }
        }

        return true;
    }

    public async Task<IReadOnlyList<string>> NewAsync()
    {
        var lines = new List<string>();
        foreach (var channel in channels)
        {
            var from = _read.GetValueOrDefault(channel.Name, LogPosition.Beginning);
            if (await EndAsync(channel) is not { } end || end <= from)
            {
                continue;
            }

            var messages = await AskOwnerAsync(channel, async log =>
            {
                var read = new List<LogMessage>();
                await foreach (var entry in log.ReadAsync(channel.Name, from, end, CancellationToken.None))
                {
                    read.Add(MessageCodec.Decode(entry.Bytes, entry.Position));
                }

                return read;
            });
            lines.AddRange(messages.Select(m => Line(channel, m)));
            _read[channel.Name] = end;
        }

        return lines;
    }

    /// <summary>A message as the proxy sends it, before it is assigned to a segment.</summary>
    public static string Request(MessageBody body) => body switch
    {
        InsertBody insert => $"insert {Rows(insert.Rows)}",
        DeleteBody delete => $"delete {string.Join(' ', ((ScalarColumn<long>)delete.Keys).Values.ToArray().Select(GoldenNames.Letter))}",
        ManualFlushBody => "flush",
        CreateCollectionBody => "create collection",
        _ => body.GetType().Name.Replace("Body", "", StringComparison.Ordinal),
    };

    public string Place(PChannel channel, LogPosition position) =>
        channels.Count > 1 ? $"{GoldenNames.Short(channel)} {position}" : position.ToString();

    public string Text(LogMessage message) => message.Body switch
    {
        TimeTickBody => $"first tick of term {message.Term}",
        InsertBody insert => $"{Request(insert)} into {names.Segment(insert.Segment)}",
        CreateSegmentBody create => $"create segment {names.Segment(create.Segment)}",
        FlushBody flush => $"seal segment {names.Segment(flush.Segment)}",
        BeginTransactionBody begin => $"begin, {begin.MessageCount} messages follow",
        CommitTransactionBody => "commit",
        RollbackTransactionBody =>
            $"roll back what was begun {names.At(message.Channel!.Value.PChannel, message.Transaction)}, in term {message.Term}",
        _ => Request(message.Body),
    };

    private Task<T> AskOwnerAsync<T>(PChannel channel, Func<IWoodpecker, Task<T>> ask) =>
        world.Nodes.Find(n => n.Process == world.Stations.OwnerOf(channel.Name)) is { Process.IsPaused: false, Host.Node: { } node } owner
            ? owner.CallAsync(_ => ask(node.Data.Log))
            : throw MiniMilvusException.Unavailable($"{channel} has no running owner");

    private string Line(PChannel channel, LogMessage message)
    {
        var tick = names.AddTick(channel, message.TimeTick);
        Stored.Add(new StoredEntry(channel, message, tick));
        return string.Create(CultureInfo.InvariantCulture, $"log {Place(channel, message.Position),-6} {tick,-4} {Text(message)}");
    }

    private static string Rows(RowBatch rows)
    {
        var keys = (ScalarColumn<long>)rows.PrimaryKeyColumn;
        var values = rows.Columns.OfType<ScalarColumn<long>>().Single(c => c != keys);
        return string.Join(' ', Enumerable.Range(0, rows.Count).Select(i => GoldenNames.Row(keys.Values.Span[i], values.Values.Span[i])));
    }
}
