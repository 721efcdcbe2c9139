using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;

namespace MiniMilvus.LiveView.Events;

/// <summary>
/// The events as JSON; docs/formats/events.md describes them and changes with this file. Things have names here and not numbers. What a row
/// holds is in no event. Collections' names are users' words, so only viewers on this machine are told them.
/// </summary>
internal sealed class EventFormat(WallClock clock, bool showsNames)
{
    /// <summary>The collections to which viewers have narrowed their pages.</summary>
    public IReadOnlyList<CollectionId> Selected { get; set; } = [];

    public const int Version = 1;

    public static void Stations(Utf8JsonWriter json)
    {
        json.WriteNumber("format", Version);
        json.WriteStartArray("stations");
        foreach (var station in StationTable.All)
        {
            json.WriteStartObject();
            json.WriteString("way", station.Way.ToString().ToLowerInvariant());
            json.WriteNumber("number", station.Number);
            json.WriteString("name", station.Name);
            json.WriteString("file", station.File);
            json.WriteString("then", station.Then.Replace("**", "", StringComparison.Ordinal));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public void Entries(Utf8JsonWriter json, IEnumerable<EntryView> entries)
    {
        json.WriteStartArray("entries");
        foreach (var entry in entries)
        {
            json.WriteStartObject();
            json.WriteString("position", entry.Position.ToString());
            json.WriteString("kind", entry.Kind);
            json.WriteString("message", entry.Message);
            json.WriteNumber("time", entry.Tick.UnixMilliseconds);
            json.WriteNumber("rows", entry.Rows);
            json.WriteNumber("bytes", entry.Bytes);
            if (entry.Shard is not null)
            {
                json.WriteString("shard", entry.Shard);
            }

            Segment(json, "segment", entry.Segment);
            Times(json, entry.Times);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void LeftOut(Utf8JsonWriter json, LeftOut leftOut)
    {
        if (leftOut.Entries > 0)
        {
            json.WriteStartObject("left_out");
            json.WriteNumber("entries", leftOut.Entries);
            json.WriteNumber("rows", leftOut.Rows);
            json.WriteNumber("bytes", leftOut.Bytes);
            json.WriteEndObject();
        }
    }

    public static void Marks(Utf8JsonWriter json, LogMarks marks, IEnumerable<ReaderView> readers)
    {
        json.WriteStartObject("marks");
        json.WriteString("durable", marks.Durable.ToString());
        json.WriteString("confirmed", marks.Confirmed.ToString());
        json.WriteString("in_files", marks.InFiles.ToString());
        json.WriteString("truncated", marks.Truncated.ToString());
        json.WriteEndObject();
        json.WriteStartObject("readers");
        foreach (var reader in readers)
        {
            json.WriteString(reader.Reader, reader.Position.ToString());
        }

        json.WriteEndObject();
    }

    public void State(Utf8JsonWriter json, LogState state, Func<SegmentView, string> stateOf, Func<SegmentId, StationTimes?> timesOf)
    {
        json.WriteNumber("term", state.Term.Value);
        json.WriteBoolean("written_here", state.IsOwned);
        json.WriteStartArray("shards");
        foreach (var (shard, collection) in state.Shards)
        {
            json.WriteStartObject();
            json.WriteString("shard", shard);
            if (showsNames)
            {
                json.WriteString("collection", collection);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteStartObject("segment_counts");
        foreach (var (name, count) in state.Segments.CountBy(stateOf))
        {
            json.WriteNumber(name, count);
        }

        json.WriteEndObject();
        json.WriteStartArray("segments");
        foreach (var segment in ListedSegments.Of(state.Segments, Selected))
        {
            json.WriteStartObject();
            Segment(json, "segment", segment.Id);
            json.WriteString("shard", segment.Shard);
            json.WriteString("state", stateOf(segment));
            if (segment.Size is { } size)
            {
                Size(json, size);
            }

            Segment(json, "into", segment.Into);
            if (!segment.From.IsEmpty)
            {
                json.WriteStartArray("from");
                segment.From.ToList().ForEach(from => json.WriteStringValue(from.ToString()));
                json.WriteEndArray();
            }

            if (timesOf(segment.Id) is { } times)
            {
                Times(json, times);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
        if (state.Holder is { } holder)
        {
            json.WriteStartObject("held_by");
            json.WriteString("kind", holder.Kind);
            json.WriteString("name", holder.Name);
            json.WriteString("position", holder.Position.ToString());
            if (holder.Shard is not null)
            {
                json.WriteString("shard", holder.Shard);
            }

            json.WriteEndObject();
        }
    }

    public void Search(Utf8JsonWriter json, RequestTrace search)
    {
        json.WriteString("search", search.Id.ToString(System.Globalization.CultureInfo.InvariantCulture));
        json.WriteString("shard", search.Shard);
        json.WriteNumber("up_to", search.Guarantee.UnixMilliseconds);
        json.WriteNumber("results", search.Results);
        json.WriteNumber("shard_count", search.ShardCount);
        Times(json, search.Times);
        json.WriteStartArray("shards");
        foreach (var shard in search.Shards)
        {
            json.WriteStartObject();
            json.WriteString("shard", shard.Shard);
            json.WriteBoolean("waited", shard.HasWaited);
            json.WriteNumber("had_applied_up_to", shard.Found.UnixMilliseconds);
            json.WriteNumber("ready", clock.MillisecondsAt(shard.At));
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public void Takeover(Utf8JsonWriter json, in StationReport report)
    {
        json.WriteString("log", report.Channel);
        json.WriteNumber("term", report.Count);
        json.WriteString("station", StationTable.Of(report.Station).Name);
        json.WriteNumber("time", clock.MillisecondsAt(report.At));
    }

    private void Times(Utf8JsonWriter json, StationTimes times)
    {
        json.WriteStartObject("stations");
        foreach (var (station, at) in times.Reached)
        {
            json.WriteNumber(station.Name, clock.MillisecondsAt(at));
        }

        json.WriteEndObject();
    }

    private static void Size(Utf8JsonWriter json, SegmentSize size)
    {
        json.WriteNumber("rows", size.Rows);
        json.WriteNumber("bytes", size.Bytes);
        if (size.Deleted is { } deleted)
        {
            json.WriteNumber("deleted", deleted);
        }
    }

    private static void Segment(Utf8JsonWriter json, string name, SegmentId segment)
    {
        if (segment != SegmentId.None)
        {
            json.WriteString(name, segment.ToString());
        }
    }
}
