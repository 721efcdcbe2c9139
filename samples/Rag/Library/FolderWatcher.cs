using System.Collections.Concurrent;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Rag.Library;

/// <summary>
/// Turns a source's file system events into index runs. An event only says where to look, and a periodic rescan covers lost events.
/// </summary>
/// <param name="whole">The run over the whole source.</param>
internal sealed class FolderWatcher(string place, IndexRun whole, Func<IndexRun, Task> update, LibraryOptions options)
{
    private const int TickMs = 25, QuietMs = 100, RetryMs = 500, DelayMaxMs = 1_000, RescanMs = 5_000, RescanMaxMs = 120_000;
    private const int EditPathsMax = 8, BulkRunsMax = 2, RunsMax = 6;

    /// <summary>Limits rescans to 0.5% of a core.</summary>
    private const int IdlePerScan = 200;
    private const long Rescanning = -1;

    private readonly ConcurrentDictionary<string, (long First, long Due)> _events = new();
    private readonly List<(IndexRun Run, Task Task)> _runs = [];
    private readonly AsyncSignal _wake = new();
    private HashSet<string> _backlog = [];
    private volatile bool _mustSubscribe = true, _isPolling, _isBusy = true;
    private IFolderEvents? _subscription;
    private string _root = "", _named = ""; // They differ if the source is a link.
    private bool _isFile;
    private long _rescanAt;
    private int _failures;

    public IndexingStatus Status => new(_events.IsEmpty && !_mustSubscribe && !_isBusy, _events.Count + _backlog.Count);

    private static long Now => Environment.TickCount64;

    public async Task RunAsync(CancellationToken ct)
    {
        try
        {
            while (!ct.IsCancellationRequested)
            {
                var wake = _wake.Next;
                Dispatch();
                // Events wake only an idle loop, so that a burst is dispatched together.
                var wait = Status.IsComplete ? wake.WaitAsync(TimeSpan.FromMilliseconds(DelayMaxMs), ct) : Task.Delay(TickMs, ct);
                await wait.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            Unsubscribe();
            whole.Files.Invalidate("");
            await Task.WhenAll(_runs.Select(r => r.Task));
        }
    }

    public void Retry(string path) => Mark(path, RetryMs);

    private void Dispatch()
    {
        _runs.RemoveAll(r => r.Task.IsCompleted);
        if (_mustSubscribe)
        {
            (_isBusy, _mustSubscribe, _isPolling, _rescanAt) = (true, false, false, 0);
            whole.Files.Invalidate("");
            TryWatch(Subscribe);
        }
        if (_isPolling)
        {
            Unsubscribe(); // Returns the watches to other programs.
        }
        var now = Now;
        // Looking ahead by a tick keeps the two halves of a rename together.
        var until = _events.Any(e => e.Value.Due <= now) ? now + TickMs : now;
        var due = _events.Where(e => e.Value.Due <= until && !_runs.Exists(r => r.Run.IsEdit && r.Run.Scopes.Contains(e.Key))).ToList();
        if (_runs.Count >= RunsMax)
        {
            due.ForEach(e => whole.Files.Invalidate(e.Key));
        }
        else if (due.Count > 0)
        {
            _isBusy = true;
            var paths = due.Where(_events.TryRemove).Select(e => e.Key).ToHashSet();
            var folders = paths.Where(p => Directory.Exists(Path.Combine(place, p))).ToList();
            if (folders.Count > 0)
            {
                TryWatch(() => _subscription?.WatchTree(_root, folders)); // before the run, so that no change falls between them
            }
            if (paths.Count > EditPathsMax || folders.Count > 0)
            {
                paths.ToList().ForEach(whole.Files.Invalidate);
                _backlog.UnionWith(paths);
            }
            else
            {
                Start(whole with { Scopes = paths, IsEdit = true });
            }
        }
        if (_backlog.Count > 0 && _runs.Count < BulkRunsMax)
        {
            Start(whole with { Scopes = _backlog });
            _backlog = [];
        }
        // A rescan avoids pending events if it can: it would take a file that is being saved by rename for deleted.
        if (now >= _rescanAt + (_events.IsEmpty ? 0 : RescanMs) && _runs.Count == 0 && whole.Files.IsRefreshed)
        {
            _rescanAt = Rescanning;
            Start(whole, isRescan: true);
        }
        _isBusy &= _runs.Count > 0 || (_rescanAt == 0 && whole.Files.IsRefreshed);
    }

    private void Start(IndexRun run, bool isRescan = false) => _runs.Add((run, Task.Run(async () =>
    {
        var started = run with { Retry = Retry };
        if (await Task.WhenAny(update(started)) is { IsCompletedSuccessfully: false })
        {
            _rescanAt = Now + (QuietMs << Math.Min(run.Files.Failures, 7)); // The update has reported its failure.
        }
        else if (isRescan)
        {
            var pause = Math.Clamp((long)started.ScanTime.TotalMilliseconds * IdlePerScan, RescanMs, RescanMaxMs);
            Interlocked.CompareExchange(ref _rescanAt, Now + (_isPolling ? pause / 3 : pause), Rescanning);
            if (started.HasWritten)
            {
                Resubscribe(); // The events were lost, as after a remount.
            }
        }
    })));

    private void Subscribe()
    {
        Unsubscribe();
        _root = FolderScan.RealPath(place);
        _named = Path.Join(FolderScan.RealPath(Path.GetDirectoryName(place) ?? place), Path.GetFileName(place));
        _isFile = File.Exists(_root);
        // Some editors delete a file, or rename it to a backup, before they write the new version.
        var handlers = new FolderEventHandlers(path => OnEvent(path, QuietMs), path => OnEvent(path, RetryMs), OnRenamed, OnError);
        _subscription = OperatingSystem.IsLinux() && options.CreateWatcher is null
            ? new InotifyEvents(handlers, new() { DataFolder = options.DataFolder })
            : new RecursiveEvents(handlers, options.CreateWatcher ?? (folder => new(folder)));
        // Only the parent sees a folder or a link being replaced. It also reports the changes to a source that is a single file.
        foreach (var path in new[] { _named, _root }.Distinct().Where(p => Path.GetDirectoryName(p) is not null))
        {
            _subscription.WatchEntry(path);
        }
        if (Directory.Exists(_root))
        {
            _subscription.WatchTree(_root, [""]);
        }
    }

    private void TryWatch(Action watch)
    {
        try
        {
            watch();
        }
        catch (Exception e) when (e is IOException or ArgumentException or UnauthorizedAccessException)
        {
            OnError(e);
        }
    }

    private void OnRenamed(string from, string to)
    {
        var isBackup = Path.GetExtension(to) != Path.GetExtension(from) && !Directory.Exists(to);
        OnEvent(to, QuietMs);
        OnEvent(from, isBackup ? RetryMs : QuietMs);
    }

    private void OnEvent(string fullPath, int delayMs)
    {
        var isSource = fullPath == _root || fullPath == _named;
        if (isSource && _isFile)
        {
            Mark(Path.GetFileName(place), delayMs);
        }
        else if (isSource)
        {
            Resubscribe();
        }
        else if (FolderScan.Relative(_root, fullPath).Split('/') is [not "..", ..] names)
        {
            // A change to the ignore rules affects their whole folder.
            names = names switch
            {
                [.. var folder, ".gitignore" or ".git"] => folder,
                [.. var folder, ".git", "info", "exclude"] => folder,
                _ => names,
            };
            if (!Enumerable.Range(1, names.Length).Any(count => IsExcluded(string.Join('/', names[..count]))))
            {
                Mark(string.Join('/', names), delayMs);
            }
        }
    }

    private bool IsExcluded(string path) =>
        (SkippedFiles.IsByPath(whole.Files[path].Problem) && File.Exists(Path.Combine(_root, path)))
        || (SkippedFiles.IsByPath(whole.Files[path + '/'].Problem) && Directory.Exists(Path.Combine(_root, path)));

    private void OnError(Exception error)
    {
        if (error is InternalBufferOverflowException)
        {
            Resubscribe();
        }
        else if (error is not UnauthorizedAccessException) // The scan reports a folder that cannot be opened.
        {
            _isPolling = true;
            if (Path.Exists(place) && Interlocked.Increment(ref _failures) == 1)
            {
                whole.Warn?.Invoke($"polling for changes, because notifications failed: {error.Message}");
            }
        }
    }

    private void Mark(string path, int delayMs)
    {
        _events.AddOrUpdate(path, (Now, Now + delayMs), (_, e) => (e.First, Math.Min(Now, e.First + DelayMaxMs) + delayMs));
        _wake.Pulse();
    }

    private void Resubscribe()
    {
        _mustSubscribe = true;
        _wake.Pulse();
    }

    private void Unsubscribe()
    {
        _subscription?.Dispose();
        _subscription = null;
    }
}
