using MiniMilvus.Core;
using MiniMilvus.Core.Events;

namespace MiniMilvus.LiveView.Events;

/// <summary>
/// What viewers see of the whole pipeline. It folds the stations' reports into logs, segments and searches; one loop owns it, so it has no
/// lock.
/// </summary>
internal sealed class PipelineView
{
    private readonly SortedDictionary<string, LogView> _logs = new(StringComparer.Ordinal);
    private readonly Dictionary<long, StationTimes> _segments = [];
    private readonly HashSet<SegmentId> _flushed = [];
    private readonly Dictionary<long, RequestTrace> _searches = [];
    private readonly List<StationReport> _takeovers = [];

    public IReadOnlyCollection<LogView> Logs => _logs.Values;

    /// <summary>The newest look at what changes slowly.</summary>
    public PipelineState State { get; private set; } = PipelineState.Empty;

    /// <summary>Whether a segment has just changed, so that the state should be looked up before its time.</summary>
    public bool IsStateStale { get; private set; }

    /// <summary>Whether the last lookup failed, so that <see cref="State"/> is from an earlier one.</summary>
    public bool IsOutdated { get; set; }

    public LogView Log(string name) => _logs.TryGetValue(name, out var log) ? log : _logs[name] = new LogView(name);

    /// <summary>Whether the log says that no more rows of it follow, as far as its newest entries tell.</summary>
    public bool IsFlushed(SegmentId segment) => _flushed.Contains(segment);

    public StationTimes? TimesOf(SegmentId segment) => _segments.GetValueOrDefault(segment.Value);

    public void Show(PipelineState state)
    {
        (State, IsStateStale, IsOutdated) = (state, false, false);
        foreach (var log in state.Logs)
        {
            Log(log.Name).Raise(log.Marks);
        }

        foreach (var gone in _logs.Keys.Except(state.Logs.Select(l => l.Name)).ToList())
        {
            _logs.Remove(gone);
        }

        var known = state.Logs.SelectMany(l => l.Segments).Select(s => s.Id.Value).ToHashSet();
        foreach (var forgotten in _segments.Keys.Where(id => !known.Contains(id)).ToList())
        {
            _segments.Remove(forgotten);
        }

        _flushed.IntersectWith(state.Logs.SelectMany(l => l.Segments).Where(s => s.State == "growing").Select(s => s.Id));
    }

    public void Apply(in StationReport report)
    {
        var (position, at) = (report.Position, report.At);
        switch (report.Station)
        {
            case Station.TimeTickStage when report.Entry is { } entry:
                entry.Times.Reach(Station.TimeTickStage, at);
                Log(report.Channel).Add(entry);
                Note(entry);
                IsStateStale |= entry.Kind is "segment" or "flush" or "ddl";
                break;
            case Station.LogWriter or Station.GroupCommit:
                Log(report.Channel).ReachAll(position, new(position.Segment, position.Entry + report.Count), report.Station, at);
                break;
            case Station.Durable:
                Log(report.Channel).ReachAll(new(position.Segment, position.Entry - report.Count), position, Station.Durable, at);
                Log(report.Channel).Raise(new LogMarks { Durable = position });
                break;
            case Station.AckTracker:
                Log(report.Channel).Acknowledge(position, report.Count, at);
                break;
            case Station.TickPublished:
                Log(report.Channel).PublishTick(report.Tick, at);
                break;
            case Station.AppendService or Station.ChannelAppender:
                Append(report);
                break;
            case Station.SegmentStage or Station.LogReader:
                Log(report.Channel).Reach(position, report.Station, at);
                break;
            case Station.GrowingVisible or Station.WriteBuffer:
                LogOf(report.Channel).Reach(position, report.Station, at);
                break;
            case Station.CheckpointAdvanced:
                var shard = report.Channel;
                LogOf(shard).ReachBelow(e => e.Position < position && e.Shard == shard, Station.CheckpointAdvanced, at);
                break;
            case Station.LogTruncated:
                Log(report.Channel).ReachBelow(e => e.Position < position, Station.LogTruncated, at);
                Log(report.Channel).Raise(new LogMarks { Truncated = position });
                break;
            case Station.ResultReduced when report.Request is { } search:
                _searches[search.Id] = search;
                break;
            default:
                Others(report);
                break;
        }
    }

    public void Remember(string log, List<EntryView> entries)
    {
        Log(log).Remember(entries);
        entries.ForEach(Note);
    }

    /// <summary>Searches that have ended since the last time, the newest when there are many; and how many there were.</summary>
    public (IReadOnlyList<RequestTrace> Shown, int All) TakeSearches()
    {
        var (all, shown) = (_searches.Count, _searches.Values.OrderByDescending(s => s.Id).Take(Bounds.SearchesOfFrame).Reverse().ToList());
        _searches.Clear();
        return (shown, all);
    }

    public IReadOnlyList<StationReport> TakeTakeovers()
    {
        var taken = _takeovers.ToList();
        _takeovers.Clear();
        return taken;
    }

    private void Note(EntryView entry)
    {
        if (entry.Kind == "flush")
        {
            _flushed.Add(entry.Segment);
        }
    }

    private LogView LogOf(string shard) => Log(new VChannel(shard).PChannel.Name);

    /// <summary>The proxy learns only from the reply which entries its request has become.</summary>
    private void Append(in StationReport report)
    {
        var log = report.Station == Station.ChannelAppender ? LogOf(report.Channel) : Log(report.Channel);
        foreach (var entry in log.AppendOf(report.Position))
        {
            entry.IsChanged |= entry.Times.Reach(report.Station, report.At);
            if (report.Request is { } request)
            {
                entry.Times.Add(request.Times);
            }
        }
    }

    private void Others(in StationReport report)
    {
        switch (StationTable.Of(report.Station).Way)
        {
            case StationWay.Takeover:
                _takeovers.Add(report);
                IsStateStale = true;
                break;
            case StationWay.Row when report.Segment != SegmentId.None:
                if (!_segments.TryGetValue(report.Segment.Value, out var times))
                {
                    _segments[report.Segment.Value] = times = new StationTimes(StationWay.Row);
                }

                times.Reach(report.Station, report.At);
                IsStateStale = true;
                break;
        }
    }
}
