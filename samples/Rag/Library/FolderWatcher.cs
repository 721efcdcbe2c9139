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
    private readonly List<FileSystemWatcher> _watchers = [];
    private readonly AsyncSignal _wake = new();
    private HashSet<string> _backlog = [];
    private volatile bool _mustSubscribe = true, _isPolling, _isBusy = true;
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
            Subscribe();
        }
        if (_isPolling)
        {
            Unsubscribe(); // Returns the watches to other programs.
        }
        var now = Now;
        // Looking ahead by a tick keeps the two halves of a rename together.
        var until = _events.Any(e => e.Value.Due <= now) ? now + TickMs : now;
        var due = _events.Where(e => e.Value.Due <= until && !_runs.Exists(r => r.Run.IsEdit && r.Run.Scopes.Contains(e.Key))).ToList();
        if (due.Count > 0 && _runs.Count < RunsMax)
        {
            _isBusy = true;
            var paths = due.Where(_events.TryRemove).Select(e => e.Key).ToHashSet();
            if (paths.Count > EditPathsMax || paths.Any(p => Directory.Exists(Path.Combine(place, p))))
            {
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
        try
        {
            var root = FolderScan.RealPath(place);
            var excluded = options.DataFolder is { } data ? FolderScan.Relative(root, FolderScan.RealPath(data)) + '/' : "/";
            // Only the parent sees a folder or a link being replaced. It also reports the changes to a source that is a single file.
            foreach (var path in new[] { place, root }.Distinct().Where(p => Path.GetDirectoryName(p) is not null))
            {
                Watch(Path.GetDirectoryName(path)!, Path.GetFileName(path), Directory.Exists(root) || !File.Exists(root)
                    ? (_, _) => Resubscribe()
                    : (_, delay) => Mark(Path.GetFileName(place), delay));
            }
            if (Directory.Exists(root))
            {
                Watch(root, name: null, (full, delay) =>
                {
                    var path = FolderScan.Relative(root, Path.GetFileName(full) == ".gitignore" ? Path.GetDirectoryName(full)! : full);
                    if (path == "." || !(FolderScan.IsOmitted(path) || path.StartsWith(excluded, StringComparison.Ordinal)))
                    {
                        Mark(path == "." ? "" : path, delay);
                    }
                });
            }
        }
        catch (Exception e) when (e is IOException or ArgumentException or UnauthorizedAccessException)
        {
            OnError(e);
        }
    }

    private void Watch(string folder, string? name, Action<string, int> changed)
    {
        var watcher = options.CreateWatcher(folder);
        _watchers.Add(watcher);
        (watcher.Filter, watcher.IncludeSubdirectories) = (name ?? "*", name is null);
        watcher.Created += (_, e) => changed(e.FullPath, QuietMs);
        watcher.Changed += (_, e) =>
        {
            if (!Directory.Exists(e.FullPath))
            {
                changed(e.FullPath, QuietMs);
            }
        };
        // Some editors delete a file, or rename it to a backup, before they write the new version.
        watcher.Deleted += (_, e) => changed(e.FullPath, RetryMs);
        watcher.Renamed += (_, e) =>
        {
            var isBackup = Path.GetExtension(e.FullPath) != Path.GetExtension(e.OldFullPath) && !Directory.Exists(e.FullPath);
            changed(e.FullPath, QuietMs);
            changed(e.OldFullPath, isBackup ? RetryMs : QuietMs);
        };
        watcher.Error += (_, e) => OnError(e.GetException());
        watcher.EnableRaisingEvents = true;
    }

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
        _watchers.ForEach(w => w.Dispose());
        _watchers.Clear();
    }
}
