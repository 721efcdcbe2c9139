using MiniMilvus.Core.Catalog;
using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Maintenance.Commands;

/// <summary>Formats a snapshot as the tables of <c>minimilvus inspect cluster</c>.</summary>
internal sealed class ClusterText(ClusterSnapshot snapshot)
{
    private const int EventsShown = 15;
    private const string None = "-";

    public IEnumerable<string> Lines() =>
    [
        snapshot.Leader is { } leader
            ? $"leader: {FindName(leader) ?? NodeIdentity.Coordinator} at {leader}"
            : "no leader; these are the last known assignments",
        .. Table(["NODE", "ADDRESS", "STATE", "VERSION", "SHARDS", "LAG"], snapshot.Nodes.Select(RowOf)),
        .. Table(["FAULT OF", "CONDITION"], snapshot.Faults?.Select(f => new[] { f.Collection ?? f.Subject, f.Text }) ?? []),
        .. Table(["BROKEN LINK FROM", "TO"], snapshot.BrokenLinks?.Select(link => new[] { NameOf(link.From), NameOf(link.To) }) ?? []),
        .. Table(["CHANNEL", "OWNER", "TERM", "STATE", "DATA NODE", "FLUSH LAG", "QUERY LAG"], snapshot.Channels.Select(RowOf)),
        .. Table(["SHARD", "COLLECTION", "QUERY NODE", "STATE"], snapshot.Shards.Select(RowOf)),
        .. Table(["TIME (UTC)", "EVENT", "NODE", "DETAIL"], snapshot.Events.TakeLast(EventsShown).Select(RowOf)),
    ];

    private static IEnumerable<string> Table(string[] header, IEnumerable<string[]> body)
    {
        List<string[]> rows = [header, .. body];
        var widths = header.Select((_, column) => rows.Max(row => row[column].Length) + 2).ToList();
        var lines = rows.Select(row => string.Concat(row.Select((cell, i) => cell.PadRight(widths[i]))).TrimEnd());
        return rows.Count == 1 ? [] : ["", .. lines];
    }

    private static string TextOf(Lag? lag) => lag switch
    {
        null => None,
        { Bytes: 0 } => "0",
        { Bytes: < 1 << 10 } => $"{lag.Seconds:0.0} s, {lag.Bytes} B",
        { Bytes: < 1 << 20 } => $"{lag.Seconds:0.0} s, {lag.Bytes / 1024.0:0} KiB",
        _ => $"{lag.Seconds:0.0} s, {lag.Bytes / 1048576.0:0.0} MiB",
    };

    private string[] RowOf(NodeView node) =>
    [
        node.Name ?? $"{node.Role} {node.Id}".TrimEnd(),
        node.Address.Length > 0 ? node.Address : snapshot.Leader ?? None,
        node.State,
        node.Version is { } version ? $"{version}" : None,
        node is { Role: NodeSession.QueryNode, Id: { } id } ? $"{snapshot.Shards.Count(s => s.Node?.Id == id)}" : None,
        TextOf(node.Lag),
    ];

    private string[] RowOf(ChannelView channel) =>
    [
        channel.Name, NameOf(channel.Owner), $"{channel.Term}", channel.State, NameOf(channel.DataNode), TextOf(channel.FlushLag),
        TextOf(channel.QueryLag) + (channel.GraphBacklog > 0 ? $"; {channel.GraphBacklog} rows unindexed" : ""),
    ];

    private string[] RowOf(ShardView shard) => [shard.Name, shard.Collection ?? None, NameOf(shard.Node), shard.State];

    private string[] RowOf(ClusterEvent change)
    {
        string?[] parts =
            [change.Subject, change.Term is { } term ? $"term {term}" : null, change.From is { } from ? $"from {NameOf(from)}" : null];
        var detail = string.Join(", ", parts.OfType<string>());
        return
        [
            $"{change.Time.UtcDateTime:MM-dd HH:mm:ss.fff}", change.Kind, NameOf(change.Node),
            change.Reason is null ? detail : $"{detail} ({change.Reason})".TrimStart(),
        ];
    }

    private string NameOf(NodeIdentity? node) =>
        node is null ? None : FindName(node.Address) ?? $"{node.Role} {(node.Id is { } id ? $"{id}" : node.Address)}";

    private string? FindName(string address) => snapshot.Nodes.FirstOrDefault(n => n.Address == address)?.Name;
}
