using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;

namespace MiniMilvus.LiveView.Events;

/// <summary>Says what has changed since the last frame, or to a new viewer everything that there is.</summary>
internal sealed class FrameComposer(PipelineView view, EventFormat format)
{
    private readonly Dictionary<string, (LogMarks Marks, string Readers)> _marks = [];
    private readonly Dictionary<string, byte[]> _states = [];
    private PipelineState? _state;
    private bool _isOutdated;
    private ILookup<string, ReaderView> _readers = Array.Empty<ReaderView>().ToLookup(r => r.Log);

    /// <summary>Null when nothing has changed.</summary>
    public Frame? Changes(IReadOnlyList<ReaderView> readers)
    {
        _readers = readers.ToLookup(r => r.Log);
        var events = new List<(string, Action<Utf8JsonWriter>)>();
        foreach (var log in view.Logs)
        {
            var (entries, leftOut) = log.TakeChanged();
            var marks = (log.Marks, string.Join(' ', _readers[log.Name].Select(r => $"{r.Reader} {r.Position}")));
            if (entries.Count > 0 || _marks.GetValueOrDefault(log.Name) != marks)
            {
                _marks[log.Name] = marks;
                events.Add(("log", json => Log(json, log, entries, leftOut)));
            }
        }

        foreach (var state in ReferenceEquals(_state, view.State) ? [] : view.State.Logs)
        {
            var now = Frame.Of([("segments", json => State(json, state))]).Bytes.ToArray();
            if (!_states.TryGetValue(state.Name, out var before) || !before.AsSpan().SequenceEqual(now))
            {
                _states[state.Name] = now;
                events.Add(("segments", json => State(json, state)));
            }
        }

        _state = view.State;
        if (_isOutdated != view.IsOutdated)
        {
            _isOutdated = view.IsOutdated;
            events.Add(("catalog", json => json.WriteBoolean("outdated", view.IsOutdated)));
        }

        var (searches, all) = view.TakeSearches();
        events.AddRange(searches.Select(s => ("search", (Action<Utf8JsonWriter>)(json => format.Search(json, s)))));
        if (all > searches.Count)
        {
            events.Add(("searches_left_out", json => json.WriteNumber("searches", all - searches.Count)));
        }

        events.AddRange(view.TakeTakeovers().Select(t => ("takeover", (Action<Utf8JsonWriter>)(json => format.Takeover(json, t)))));
        return events.Count == 0 ? null : Frame.Of(events);
    }

    public Frame Snapshot() => Frame.Of(
    [
        ("snapshot", json =>
        {
            EventFormat.Stations(json);
            json.WriteBoolean("outdated", view.IsOutdated);
            json.WriteStartArray("logs");
            foreach (var log in view.Logs)
            {
                json.WriteStartObject();
                Log(json, log, log.Entries.Skip(log.Entries.Count() - Bounds.EntriesOfSnapshot), default);
                if (view.State.Logs.FirstOrDefault(s => s.Name == log.Name) is { } state)
                {
                    format.State(json, state, StateOf, view.TimesOf);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
        }),
    ]);

    private void Log(Utf8JsonWriter json, LogView log, IEnumerable<EntryView> entries, LeftOut leftOut)
    {
        json.WriteString("log", log.Name);
        format.Entries(json, entries);
        EventFormat.LeftOut(json, leftOut);
        EventFormat.Marks(json, log.Marks, _readers[log.Name]);
    }

    private void State(Utf8JsonWriter json, LogState state)
    {
        json.WriteString("log", state.Name);
        format.State(json, state, StateOf, view.TimesOf);
    }

    /// <summary>Between its Flush in the log and the catalog's word a segment's files are being written.</summary>
    private string StateOf(SegmentView segment) => segment.State == "growing" && view.IsFlushed(segment.Id) ? "writing" : segment.State;
}
