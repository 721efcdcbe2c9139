using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Time;

namespace MiniMilvus.LiveView.Events;

/// <summary>
/// One log as viewers see it: its newest entries, each with the stations that it has reached, and the marks. The stations report from
/// several threads, so that a group may be durable before its entries are known here: the newest groups are remembered for them.
/// </summary>
internal sealed class LogView(string name)
{
    private const int GroupsRemembered = 64;
    private readonly Dictionary<LogPosition, EntryView> _byPosition = [];
    private readonly Queue<EntryView> _entries = [];
    private readonly Queue<(Station Station, LogPosition From, LogPosition Until, long At)> _groups = [];
    private readonly List<EntryView> _fresh = [];
    private Timestamp _newestTick;
    private Timestamp _ticked;

    public string Name => name;

    public LogMarks Marks { get; private set; }

    public IEnumerable<EntryView> Entries => _entries;

    public void Raise(LogMarks marks) => Marks = Marks.Raise(marks);

    /// <summary>Adds entries that no station has reported, because they were replayed or written while there was no viewer.</summary>
    public void Remember(IEnumerable<EntryView> entries)
    {
        foreach (var entry in entries)
        {
            _byPosition.TryAdd(entry.Position, entry);
            _newestTick = Timestamp.Later(_newestTick, entry.Tick);
            _ticked = Timestamp.Later(_ticked, entry.Tick);
        }

        _entries.Clear();
        foreach (var entry in _byPosition.Values.OrderBy(e => e.Position))
        {
            _entries.Enqueue(entry);
        }

        Trim();
    }

    public void Add(EntryView entry)
    {
        foreach (var group in _groups)
        {
            if (entry.Position >= group.From && entry.Position < group.Until)
            {
                entry.Times.Reach(group.Station, group.At);
            }
        }

        if (_byPosition.TryGetValue(entry.Position, out var remembered))
        {
            remembered.Times.Add(entry.Times);
            remembered.IsChanged = true;
            return;
        }

        _newestTick = Timestamp.Later(_newestTick, entry.Tick);
        _byPosition.Add(entry.Position, entry);
        _entries.Enqueue(entry);
        _fresh.Add(entry);
        Trim();
    }

    public void Reach(LogPosition position, Station station, long at)
    {
        if (_byPosition.TryGetValue(position, out var entry))
        {
            Reach(entry, station, at);
        }
    }

    /// <summary>A station that takes several entries at once, from <paramref name="from"/> to the exclusive end.</summary>
    public void ReachAll(LogPosition from, LogPosition until, Station station, long at)
    {
        _groups.Enqueue((station, from, until, at));
        if (_groups.Count > GroupsRemembered)
        {
            _groups.Dequeue();
        }

        foreach (var entry in Between(from, until))
        {
            Reach(entry, station, at);
        }
    }

    /// <summary>
    /// A tick says that nothing at or below it is still to come. Every Strong search brings one, mostly with nothing new below it.
    /// </summary>
    public void PublishTick(Timestamp tick, long at)
    {
        if (_ticked < _newestTick)
        {
            ReachBelow(e => e.Tick <= tick, Station.TickPublished, at);
            _ticked = tick;
        }
    }

    /// <summary>Everything that lies below a mark, or carries an older tick.</summary>
    public void ReachBelow(Func<EntryView, bool> isBelow, Station station, long at)
    {
        foreach (var entry in _entries)
        {
            if (isBelow(entry))
            {
                Reach(entry, station, at);
            }
        }
    }

    /// <summary>The entries of the append whose last one is given: they were sent, accepted and acknowledged as one.</summary>
    public IEnumerable<EntryView> AppendOf(LogPosition last) =>
        _byPosition.TryGetValue(last, out var entry) ? Between(entry.AppendStart ?? last, last.Next) : [];

    public void Acknowledge(LogPosition last, long count, long at)
    {
        var first = new LogPosition(last.Segment, Math.Max(0, last.Entry + 1 - count));
        if (_byPosition.TryGetValue(last, out var entry))
        {
            entry.AppendStart = first;
        }

        ReachAll(first, last.Next, Station.AckTracker, at);
        Raise(new LogMarks { Durable = last.Next, Confirmed = last.Next });
    }

    /// <summary>
    /// The entries to show now, and what was left out: of too many new ones the newest are shown and whatever is rare, and of those that
    /// only reached another station some wait for the next frame.
    /// </summary>
    public (List<EntryView> Shown, LeftOut LeftOut) TakeChanged()
    {
        var leftOut = default(LeftOut);
        var shown = new List<EntryView>();
        for (var i = 0; i < _fresh.Count; i++)
        {
            if (i >= _fresh.Count - Bounds.NewEntriesOfFrame
                || (_fresh[i].Kind is "ddl" or "flush" or "segment" && shown.Count < Bounds.RareEntriesOfFrame))
            {
                shown.Add(_fresh[i]);
            }
            else
            {
                leftOut = leftOut.And(_fresh[i]);
                _fresh[i].IsChanged = false;
                _byPosition.Remove(_fresh[i].Position);
            }
        }

        _fresh.Clear();
        if (leftOut.Entries > 0)
        {
            var kept = _entries.Where(e => _byPosition.ContainsKey(e.Position)).ToList();
            _entries.Clear();
            kept.ForEach(_entries.Enqueue);
        }

        var isNew = shown.ToHashSet();
        shown.AddRange(_entries.Where(e => e.IsChanged && !isNew.Contains(e)).Take(Bounds.ChangedEntriesOfFrame));
        shown.ForEach(e => e.IsChanged = false);
        return (shown, leftOut);
    }

    private void Trim()
    {
        while (_entries.Count > Bounds.Entries && _entries.Peek() != _fresh.FirstOrDefault())
        {
            _byPosition.Remove(_entries.Dequeue().Position);
        }
    }

    private IEnumerable<EntryView> Between(LogPosition from, LogPosition until) =>
        until.Entry - from.Entry <= _entries.Count && from.Segment == until.Segment
            ? Enumerable.Range(0, (int)(until.Entry - from.Entry))
                .Select(i => _byPosition.GetValueOrDefault(new LogPosition(from.Segment, from.Entry + i))).OfType<EntryView>()
            : _entries.Where(e => e.Position >= from && e.Position < until);

    private static void Reach(EntryView entry, Station station, long at) => entry.IsChanged |= entry.Times.Reach(station, at);
}

/// <summary>Exclusive ends: what is durable, what may be read, what files have, and what is gone. They only rise.</summary>
internal readonly record struct LogMarks(LogPosition Durable, LogPosition Confirmed, LogPosition InFiles, LogPosition Truncated)
{
    public LogMarks Raise(LogMarks other) => new(
        Later(Durable, other.Durable), Later(Confirmed, other.Confirmed), Later(InFiles, other.InFiles), Later(Truncated, other.Truncated));

    private static LogPosition Later(LogPosition a, LogPosition b) => a > b ? a : b;
}

/// <summary>Entries of a frame that viewers are not shown one by one.</summary>
internal readonly record struct LeftOut(int Entries, long Rows, long Bytes)
{
    public LeftOut And(EntryView entry) => new(Entries + 1, Rows + entry.Rows, Bytes + entry.Bytes);
}
