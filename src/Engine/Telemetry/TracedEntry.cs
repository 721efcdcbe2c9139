using System.Diagnostics;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.LiveView.Events;

namespace MiniMilvus.Engine.Telemetry;

/// <summary>A log entry whose request is traced.</summary>
internal sealed class TracedEntry(string log, LogMessage message)
{
    private readonly StationTimes _times = new(StationWay.Row);

    public ActivityContext Trace { get; } = message.Trace;

    public LogPosition Position { get; } = message.Position;

    public string Shard { get; } = message.Channel?.Name ?? log;

    public Timestamp Tick { get; } = message.TimeTick;

    public SegmentId Segment { get; } = message.Body is InsertBody insert ? insert.Segment : SegmentId.None;

    /// <summary>Its spans begin here: how long after its timestamp it got to each station.</summary>
    public DateTimeOffset StampedAt { get; } = DateTimeOffset.FromUnixTimeMilliseconds(message.TimeTick.UnixMilliseconds);

    /// <summary>False when it had been there before.</summary>
    public bool Reach(Station station) => _times.Reach(station, 1);

    /// <summary>Whether an event is about it.</summary>
    public bool Concerns(in StationEvent value) => value.Station switch
    {
        Station.LogWriter or Station.GroupCommit => IsIn(value, value.Position, value.Position.Entry + value.Count),
        Station.Durable => IsIn(value, new(value.Position.Segment, value.Position.Entry - value.Count), value.Position.Entry),
        Station.AckTracker => IsIn(value, new(value.Position.Segment, value.Position.Entry + 1 - value.Count), value.Position.Entry + 1),
        Station.TickPublished => value.Channel == log && Tick <= value.Tick,
        Station.CheckpointAdvanced => value.Channel == Shard && Position < value.Position,
        Station.LogTruncated => value.Channel == log && Position < value.Position,
        Station.SegmentFlushed or Station.SegmentCommitted or Station.IndexBuilt or Station.Handoff =>
            Segment != SegmentId.None && value.Segment == Segment,
        Station.SegmentCompacted => !value.Replaced.IsDefault && value.Replaced.Contains(Segment),
        _ => value.Position == Position && (value.Channel == log || value.Channel == Shard),
    };

    private bool IsIn(in StationEvent value, LogPosition from, long until) =>
        value.Channel == log && Position.Segment == from.Segment && Position.Entry >= from.Entry && Position.Entry < until;
}
