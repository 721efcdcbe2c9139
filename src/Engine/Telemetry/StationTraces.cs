using System.Diagnostics;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Messages;
using MiniMilvus.LiveView.Events;

namespace MiniMilvus.Engine.Telemetry;

/// <summary>
/// Makes a span of each station that a traced request passes. An insert is followed beyond its answer, into the log and files, because its
/// entry names the trace: so every process that reads the log adds to it. The newest entries are followed; with much traffic a sampler
/// should choose some.
/// </summary>
internal sealed class StationTraces(TimeProvider time) : IStationSink, IDisposable
{
    public const string Source = "MiniMilvus";
    private const int Followed = 256;
    private const int GroupsRemembered = 64;
    private readonly ActivitySource _source = new(Source);
    private readonly WallClock _clock = new(time);
    private readonly Lock _gate = new();
    private readonly Queue<TracedEntry> _entries = [];
    private readonly Queue<(StationEvent Event, DateTimeOffset At)> _groups = [];

    public bool IsEnabled => _source.HasListeners();

    public void Emit(in StationEvent value)
    {
        var at = DateTimeOffset.UnixEpoch.AddMilliseconds(_clock.MillisecondsAt(value.At != 0 ? value.At : time.GetTimestamp()));
        var way = StationTable.Of(value.Station).Way;
        if (way == StationWay.Search || value.Station <= Station.AppendService)
        {
            // In the request's own call.
            if (Activity.Current is { Recorded: true } call)
            {
                Add(value.Station, call.Context, call.StartTimeUtc, at, value.Channel);
            }
        }
        else if (way == StationWay.Row)
        {
            lock (_gate)
            {
                Follow(value, at);
            }
        }
    }

    public void Dispose() => _source.Dispose();

    private void Follow(in StationEvent value, DateTimeOffset at)
    {
        if (value.Message is { } message && message.Trace != default
            && !_entries.Any(e => e.Position == message.Position && e.Shard == message.Channel?.Name))
        {
            var isOfShard = value.Station is Station.GrowingVisible or Station.WriteBuffer;
            var log = isOfShard ? new VChannel(value.Channel).PChannel.Name : value.Channel;
            var entry = new TracedEntry(log, message with { Position = value.Position });
            _entries.Enqueue(entry);
            if (_entries.Count > Followed)
            {
                _entries.Dequeue();
            }

            // The log took it before it was told of.
            foreach (var group in _groups.Where(g => entry.Concerns(g.Event)))
            {
                Reach(entry, group.Event, group.At);
            }
        }

        if (value.Station is Station.LogWriter or Station.GroupCommit or Station.Durable)
        {
            _groups.Enqueue((value, at));
            if (_groups.Count > GroupsRemembered)
            {
                _groups.Dequeue();
            }
        }

        foreach (var entry in _entries)
        {
            if (entry.Concerns(value))
            {
                Reach(entry, value, at);
            }
        }
    }

    private void Reach(TracedEntry entry, in StationEvent value, DateTimeOffset at)
    {
        if (entry.Reach(value.Station))
        {
            Add(value.Station, entry.Trace, entry.StampedAt, at, value.Channel, entry.Position);
        }
    }

    private void Add(
        Station station, ActivityContext trace, DateTimeOffset from, DateTimeOffset until, string channel, LogPosition? position = null)
    {
        var definition = StationTable.Of(station);
        using var span = _source.StartActivity(definition.Name, ActivityKind.Internal, trace, startTime: from < until ? from : until);
        span?.SetTag("minimilvus.station", definition.Number).SetTag("minimilvus.channel", channel)
            .SetTag("minimilvus.position", position?.ToString()).SetEndTime(until.UtcDateTime);
    }
}
