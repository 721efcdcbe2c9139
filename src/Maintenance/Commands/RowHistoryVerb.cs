using System.Globalization;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.History;

namespace MiniMilvus.Maintenance.Commands;

internal sealed record RowHistoryRequest(string Database, string Collection, string Key);

/// <summary><c>minimilvus inspect log --collection C --key K</c>: prints the history of a row. Exits with 1 if it meets damage.</summary>
internal static class RowHistoryVerb
{
    public static async Task<int> RunAsync(CommandContext command, RowHistoryRequest request, CancellationToken ct)
    {
        using var connections = command.Connect();
        using var deployment = await command.OpenAsync(connections, ct);
        var reader = new RowHistoryReader(await BackupSource.OfAsync(deployment, ct), command.Time);
        var history = await reader.ReadAsync(request.Database, request.Collection, request.Key, ct);
        foreach (var line in Lines(history))
        {
            await command.Output.WriteLineAsync(line);
        }

        return history.Damage.Count > 0 ? 1 : 0;
    }

    private static IEnumerable<string> Lines(RowHistory history)
    {
        var collection = history.Collection;
        var key = history.Key.Text is { } text ? Quote(text) : history.Key.ToString();
        yield return $"key {key} of collection {Quote(collection.Name)} in database {Quote(collection.Database)}, shard {history.Shard}";
        yield return history.LogStart is var (position, tick)
            ? $"log {history.Shard.PChannel.Name}: retained from {position} at {Time(tick)}"
            : $"log {history.Shard.PChannel.Name}: no entries retained";
        yield return $"history: {Extent(history)}";
        foreach (var change in history.Changes)
        {
            yield return string.Create(CultureInfo.InvariantCulture,
                $"  {Time(change.Tick)}  tick {change.Tick.Value}  {Position(change),-9}  {Describe(collection, change)}");
        }

        if (history.Changes.Count == 0)
        {
            yield return "  no retained change has this key";
        }

        foreach (var problem in history.Losses.Select(loss => $"LOST {loss}").Concat(history.Damage.Select(damage => $"DAMAGED {damage}")))
        {
            yield return problem;
        }

        var now = history.Damage.Count == 0 ? "now" : "now, judging by the readable data";
        foreach (var row in history.Current)
        {
            foreach (var place in row.Places)
            {
                yield return $"{now}: in {Segment(place)} of {Partition(collection, row.Partition)}, written at {Time(row.Tick)}";
            }
        }

        if (history.Current.Count == 0)
        {
            yield return $"{now}: no row";
        }
    }

    private static string Extent(RowHistory history)
    {
        if (history.Damage.Count > 0 || history.Losses.Count > 0)
        {
            return "incomplete, see below";
        }

        if (history.CompleteAfter == Timestamp.Zero)
        {
            return $"complete since the collection was created at {Time(history.Collection.CreatedAt)}";
        }

        var earlier = history switch
        {
            { IsShortened: true } => "the key has too many earlier changes to list",
            { Collection.Restored: not null } when history.CompleteAfter <= history.Collection.CreatedAt =>
                "the collection is a fork, and earlier changes are those that it inherited",
            _ => "compactions or drops may have removed earlier changes",
        };
        return $"complete after {Time(history.CompleteAfter)}; {earlier}";
    }

    private static string Position(RowChange change) => change.Kind is RowChangeKind.Expired or RowChangeKind.Revived
        ? "-"
        : change.Write.Position?.ToString() ?? "-";

    private static string Describe(CollectionRecord collection, RowChange change)
    {
        var write = change.Write;
        var partition = Partition(collection, write.Partition);
        var filter = write.Before == write.Tick ? "" : " by filter";
        var segments = string.Join(", ", write.Places.Distinct().Select(Segment));
        var stored = write.Places.Count == 0 ? "found in no segment" : $"stored in {segments}";
        return change.Kind switch
        {
            RowChangeKind.Inserted => $"inserted into {partition}; {stored}",
            RowChangeKind.Replaced => $"replaced in {partition}; {stored}",
            RowChangeKind.InsertedOrReplaced => $"inserted or replaced in {partition}; {stored}",
            RowChangeKind.Deleted => $"deleted{filter} from {partition}",
            RowChangeKind.DeletedNothing => $"delete{filter} found no row in {partition}",
            RowChangeKind.DeletedIfPresent => $"deleted{filter} from {partition}, if there was a row",
            RowChangeKind.PartitionDropped => $"dropped with {partition}",
            RowChangeKind.CollectionTruncated => $"removed from {partition} by a truncation of the collection",
            RowChangeKind.Expired => $"expired in {partition}",
            RowChangeKind.Revived => $"revived in {partition} by a change of the time to live",
            RowChangeKind.Imported => $"imported into {partition}{Publication(collection, write)}; {stored}",
            RowChangeKind.ImportPending => $"written to {partition} by an unfinished import, and not visible yet; {stored}",
            RowChangeKind.ImportDiscarded => $"written to {partition} by an import attempt that failed, and never visible",
            RowChangeKind.ImportForgotten => $"written to {partition} by an import whose outcome is no longer recorded; {stored}",
            _ => throw MiniMilvusException.Internal($"a row change of kind {change.Kind}"),
        };
    }

    private static string Publication(CollectionRecord collection, KeyWrite insert) =>
        collection.Partitions.FirstOrDefault(p => p.Id == insert.Part) is { } part ? $", visible from {Time(part.CreatedAt)}" : "";

    private static string Partition(CollectionRecord collection, PartitionId id)
    {
        if (id == PartitionId.All)
        {
            return "the collection";
        }

        var name = collection.Partitions.FirstOrDefault(p => p.Id == id)?.Name
            ?? collection.DroppedPartitions?.FirstOrDefault(p => p.Id == id)?.Name;
        return name is null ? $"dropped partition {id}" : $"partition {Quote(name)}";
    }

    private static string Segment(RowPlace place) => $"{(place.IsGrowing ? "growing" : "sealed")} segment {place.Segment}";

    private static string Time(Timestamp tick) => DateTimeOffset.FromUnixTimeMilliseconds(tick.UnixMilliseconds)
        .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>A JSON string, so that a key can neither control the terminal nor pass for another line.</summary>
    private static string Quote(string text)
    {
        var quoted = text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);
        return $"\"{EscapingWriter.Escape(quoted)}\"";
    }
}
