using System.Threading.Channels;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;

namespace MiniMilvus.LiveView.Events;

/// <summary>
/// Hears the stations of this process while somebody watches, and tells the viewers. Stations put their reports in a bounded queue and go
/// on; one loop empties it ten times a second, writes what has changed once, and offers it to every viewer. Nobody waits for a viewer, and
/// with none the loop ends and an emission costs one branch.
/// </summary>
internal sealed class EventHub(TimeProvider time, bool showsNames) : IStationSink
{
    private readonly Lock _gate = new();
    private readonly List<Viewer> _viewers = [];
    private readonly AsyncLocal<RequestTrace?> _request = new();
    private readonly Channel<StationReport> _reports =
        Channel.CreateBounded<StationReport>(new BoundedChannelOptions(Bounds.QueuedEvents) { SingleReader = true });

    /// <summary>Outlives its viewers, so that a reloaded page still has the timings.</summary>
    private readonly PipelineView _view = new();

    /// <summary>For each log, the term in which its recent entries were read.</summary>
    private readonly Dictionary<string, Term> _recentTerms = [];

    private IPipelineSource? _source;
    private ILogger _logger = NullLogger.Instance;
    private volatile bool _isWatched;
    private bool _isClosed;
    private long _requests;
    private Task _running = Task.CompletedTask;

    public bool IsEnabled => _isWatched;

    /// <summary>Called when the roles have started; nobody can watch before.</summary>
    public void Open(IPipelineSource source, ILogger logger)
    {
        lock (_gate)
        {
            (_source, _logger) = (source, logger);
        }
    }

    public void Emit(in StationEvent value)
    {
        if (!_isWatched)
        {
            return;
        }

        var at = value.At != 0 ? value.At : time.GetTimestamp();
        var request = value.Station switch
        {
            Station.InsertHandler => _request.Value = new RequestTrace(Interlocked.Increment(ref _requests), StationWay.Row),
            Station.SearchRequested => _request.Value = new RequestTrace(Interlocked.Increment(ref _requests), StationWay.Search),
            Station.RowValidator or Station.RowRouter or Station.ChannelAppender => _request.Value,
            >= Station.ReadTimestampChosen and <= Station.ResultReduced => _request.Value,
            _ => null,
        };
        if (value.Station is <= Station.RowRouter or (>= Station.SearchRequested and <= Station.ResultReduced))
        {
            request?.Reach(value, at);
            if (value.Station != Station.ResultReduced)
            {
                return; // The request keeps it until it is known what has become of it.
            }
        }

        // A full queue means that there is more than anybody could look at: the marks catch up with the next look at the logs.
        _reports.Writer.TryWrite(StationReport.Of(value, at, request));
    }

    /// <summary>Null when there are as many viewers as may be, or the server is not ready or stops.</summary>
    public Viewer? Join(CollectionId? selected = null)
    {
        lock (_gate)
        {
            if (_isClosed || _source is null || _viewers.Count >= Bounds.Viewers)
            {
                return null;
            }

            var viewer = new Viewer(Leave) { Selected = selected };
            _viewers.Add(viewer);
            if (!_isWatched)
            {
                _isWatched = true;
                _running = RunAsync(_running, _source);
            }

            return viewer;
        }
    }

    /// <summary>Ends every stream, so that the server can stop without waiting for those who watch.</summary>
    public async ValueTask CloseAsync()
    {
        lock (_gate)
        {
            _isClosed = true;
            _viewers.ForEach(v => v.End());
            _viewers.Clear();
        }

        await _running;
    }

    private void Leave(Viewer viewer)
    {
        lock (_gate)
        {
            _viewers.Remove(viewer);
        }
    }

    private async Task RunAsync(Task before, IPipelineSource source)
    {
        await before;
        await Task.Yield();
        try
        {
            await ShowAsync(source);
        }
        catch (Exception e)
        {
            Log.WatchingFailed(_logger, e);
            lock (_gate)
            {
                _isWatched = false;
                _viewers.ForEach(v => v.End());
                _viewers.Clear();
            }
        }
    }

    private async Task ShowAsync(IPipelineSource source)
    {
        while (_reports.Reader.TryRead(out _))
        {
            // Of somebody who watched before.
        }

        var format = new EventFormat(new WallClock(time), showsNames);
        var composer = new FrameComposer(_view, format);
        _recentTerms.Clear();
        await LookAsync(source);
        var (lookedAt, spokeAt) = (time.GetTimestamp(), time.GetTimestamp());
        while (true)
        {
            for (var i = 0; i < Bounds.QueuedEvents && _reports.Reader.TryRead(out var report); i++)
            {
                _view.Apply(report);
            }

            if (_view.IsStateStale || time.GetElapsedTime(lookedAt) >= Bounds.StateInterval)
            {
                await LookAsync(source);
                lookedAt = time.GetTimestamp();
            }

            var frame = composer.Changes(source.Readers);
            if (frame is null && time.GetElapsedTime(spokeAt) >= Bounds.IdleInterval)
            {
                frame = Frame.Idle;
            }

            spokeAt = frame is null ? spokeAt : time.GetTimestamp();
            var snapshot = new Lazy<Frame>(composer.Snapshot);
            lock (_gate)
            {
                if (_viewers.Count == 0)
                {
                    _isWatched = false;
                    return;
                }

                format.Selected = [.. _viewers.Select(v => v.Selected).OfType<CollectionId>()];
                _viewers.ForEach(v => v.Offer(frame, snapshot));
            }

            await Task.Delay(Bounds.FrameInterval, time, CancellationToken.None);
        }
    }

    /// <summary>While the metadata store does not answer, viewers see the last state, marked as outdated.</summary>
    private async ValueTask LookAsync(IPipelineSource source)
    {
        using var deadline = new CancellationTokenSource(Bounds.StateInterval, time);
        try
        {
            _view.Show(await source.LookAsync(deadline.Token));
            ReadRecentEntries(source);
        }
        catch (Exception e) when (e is MiniMilvusException { IsRetriable: true } or OperationCanceledException)
        {
            _view.IsOutdated = true;
            Log.StateUnknown(_logger, e.Message);
        }
    }

    /// <summary>A log can open at any time, as after a restart or a takeover, and no station reports the entries that it replays.</summary>
    private void ReadRecentEntries(IPipelineSource source)
    {
        foreach (var log in _view.State.Logs.Where(l => l.IsOwned && _recentTerms.GetValueOrDefault(l.Name) != l.Term))
        {
            var recent = source.RecentOf(log.Name, Bounds.EntriesOfSnapshot);
            _view.Remember(log.Name, [.. recent.Select(r => new EntryView(r.Message.Position, r.Message, r.Bytes))]);
            _recentTerms[log.Name] = log.Term;
        }
    }
}
