using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Playground;

/// <summary>
/// The clock, disk and bucket of the front page. Unlike the checker's simulation, it is slow enough to watch and keeps no history.
/// </summary>
internal sealed class PipelineMachine : IMachine, IValues, ISealedStorage
{
    private const int SyncMs = 800, TransferMs = 400, LoseUnsyncedBytes = 4;
    private readonly PriorityQueue<Action, (long Time, long Order)> _events = new();
    private readonly Dictionary<string, object?> _stored = [];
    private Manifest _manifest = new(0, 0, []);
    private long _now, _order, _names;

    public SimulatedFiles Disk { get; } = new();

    public long LastTimestamp { get; private set; }

    public long Checkpoint => _manifest.Checkpoint;

    public IEnumerable<string> Keys => _stored.Keys;

    public IFileSystem Files => Disk;

    public IValues Values => this;

    public string? this[string key]
    {
        get => _stored.GetValueOrDefault(key) as string;
        set => _stored[key] = value;
    }

    public void Advance(int milliseconds)
    {
        var end = _now + milliseconds;
        while (_events.TryPeek(out _, out var due) && due.Time <= end)
        {
            _now = due.Time;
            _events.Dequeue()();
        }

        _now = end;
    }

    /// <summary>No call in progress ever completes, so the server's objects are abandoned.</summary>
    public void CutPower()
    {
        _events.Clear();
        Disk.PowerCut(LoseUnsyncedBytes);
    }

    public long Next() => ++LastTimestamp;

    public Task DelayAsync(int milliseconds) => AfterAsync(milliseconds, () => true);

    /// <summary>Only the sync of a record takes time, so a record becomes durable and is acknowledged in the same instant.</summary>
    public Task<T> CallAsync<T>(Link link, string request, Func<T> effect, Func<T, string>? reply = null) => AfterAsync(
        Disk.Snapshot().Any(file => request == $"syncs {file.Name}" && file.Cached.Length > file.Durable.Length) ? SyncMs : 0, effect);

    public string NewFileName(string prefix) => $"{prefix}-{++_names}";

    public Task PutRowsAsync(string file, IReadOnlyList<Change> rows) => AfterAsync(TransferMs, () => _stored[file] = rows.ToArray());

    public Task<IReadOnlyList<Change>> GetRowsAsync(string file) => AfterAsync(TransferMs, () => (IReadOnlyList<Change>)_stored[file]!);

    public Task PutIndexAsync(string file, Graph graph) => AfterAsync(
        TransferMs, () => _stored[file] = new StoredIndex(graph.Save(), [.. Enumerable.Range(0, graph.Count).Select(graph.VectorOf)]));

    public Task<Graph> GetIndexAsync(string file) => AfterAsync(TransferMs, () => ((StoredIndex)_stored[file]!).Load());

    public Task<IReadOnlyList<string>> ListAsync() => Task.FromResult<IReadOnlyList<string>>([.. Keys.Where(key => this[key] is null)]);

    public Task DeleteAsync(string file) => Task.FromResult(_stored.Remove(file));

    public Task<Manifest> ReadManifestAsync() => Task.FromResult(_manifest);

    public Task<bool> TryCommitAsync(Manifest manifest) => Task.FromResult(
        manifest.Version == _manifest.Version && (_manifest = manifest with { Version = manifest.Version + 1 }) is not null);

    private Task<T> AfterAsync<T>(int milliseconds, Func<T> effect)
    {
        var call = new TaskCompletionSource<T>();
        _events.Enqueue(() => call.SetResult(effect()), (_now + milliseconds, _order++));
        return call.Task;
    }
}
