using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Meta;

/// <summary>
/// Group commit into the journal: a flush starts at once when none is running, and what arrives meanwhile is the next group. When a journal
/// is full the next group opens a new one, and a snapshot follows; it may be ahead of the journal by what is about to be written, which
/// recovery skips. The first failure is sticky: nothing is known of what was being written, so nothing is written after it. A disk that
/// does not answer in time is one. A full disk is none: changes are refused before they are made, and a group that finds no room all the
/// same is written again, whole and in its place, until it does; its callers hear of the disk at once.
/// </summary>
internal sealed class JournalCommit(IDisk disk, string folder, TimeProvider time, EmbeddedMetaStoreOptions options) : IMetaCommit
{
    private static readonly TimeSpan s_roomInterval = TimeSpan.FromSeconds(1);
    private readonly Lock _lock = new();
    private List<Waiting> _waiting = [];
    private bool _running;
    private Exception? _failure;
    private IOException? _full;
    private TaskCompletionSource? _idle;

    // Owned by the engine's lock.
    private long _looked;
    private string? _refusal;

    // Owned by whoever runs the loop.
    private IDiskFile? _file;
    private long _generation;
    private long _offset;
    private long _capacity;
    private long _durable;
    private long _snapshotGeneration;
    private long _snapshotTried;

    /// <summary>Encodes the state as a snapshot of a generation; set before the first append.</summary>
    public Func<long, byte[]>? CaptureSnapshot { get; set; }

    /// <summary>Told once, with the first failure.</summary>
    public Action<Exception>? Failed { get; set; }

    private long JournalFileBytes => options.JournalBytesMax + options.JournalReserveBytes;

    /// <summary>
    /// Starts a new generation: the recovered state as a snapshot, made durable before anything is served (W16), and an empty journal.
    /// On a full disk it continues the last journal instead, which needs no new space.
    /// </summary>
    public async ValueTask BeginAsync(MetaRecovered recovered, CancellationToken ct)
    {
        _durable = recovered.State.Sequence;
        // First, for a full disk may have just this room; and each start on one would leave more behind.
        await disk.FlushDirectoryAsync(folder, ct); // what was recovered from may have been named just before a crash
        await DeleteBelowAsync(recovered.Generation, ct);
        var generation = recovered.HighestGeneration + 1;
        var tail = recovered.Tail;

        // The last free bytes are left to the logs, unless the journal needs them.
        if (tail is null || tail.Offset > tail.Bytes.Length / 2 || FindRefusal() is null)
        {
            try
            {
                await MetaFiles.WriteWholeAsync(
                    disk, MetaFiles.Snapshot(folder, generation), MetaSnapshotFormat.Encode(generation, recovered.State), ct);
                await OpenJournalAsync(generation, _durable + 1, ct);
                _snapshotGeneration = generation;
                return;
            }
            catch (IOException e) when (DiskErrors.IsNoSpace(e) && tail is not null)
            {
                await disk.DeleteFileAsync(MetaFiles.Snapshot(folder, generation), ct);
            }
        }

        await disk.FlushDirectoryAsync(folder, ct); // No deleted snapshot may reappear.
        _file = await disk.OpenAsync(tail.Path, DiskOpenMode.ReadWrite, ct);
        (_offset, _capacity) = (await tail.RewriteAsync(_file, recovered.State, ct), tail.Bytes.Length);
        (_generation, _snapshotTried, _snapshotGeneration) = (generation - 1, generation - 1, recovered.Generation);
    }

    public void RequireRoom(bool isGrowth)
    {
        lock (_lock)
        {
            if (_full is not null)
            {
                throw Full(_full);
            }
        }

        // The rest of the journal is for timestamps, checkpoints and drops, and for what has been accepted.
        if (Interlocked.Read(ref _offset) <= Interlocked.Read(ref _capacity) / 16 * (isGrowth ? 12 : 15))
        {
            return;
        }

        if (_looked == 0 || time.GetElapsedTime(_looked) >= s_roomInterval)
        {
            (_looked, _refusal) = (time.GetTimestamp(), FindRefusal());
        }

        if (_refusal is not null)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.DiskFull, _refusal);
        }
    }

    public Task Append(MetaRecord record, Action publish, CancellationToken ct) => Enqueue(new Waiting(record, publish), ct);

    public Task SettledAsync(CancellationToken ct) => Enqueue(new Waiting(null, null), ct);

    public void Kick()
    {
        lock (_lock)
        {
            if (_running || _waiting.Count == 0)
            {
                return;
            }

            _running = true;
        }

        _ = CommitAsync();
    }

    /// <summary>Ends when no flush is running; closes the journal.</summary>
    public async ValueTask CloseAsync()
    {
        TaskCompletionSource? idle = null;
        lock (_lock)
        {
            _failure ??= MiniMilvusException.Unavailable("the store is closed");
            if (_running)
            {
                idle = _idle ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            }
        }

        if (idle is not null)
        {
            await idle.Task;
        }

        if (_file is not null)
        {
            await _file.DisposeAsync();
        }
    }

    private Task Enqueue(Waiting waiting, CancellationToken ct)
    {
        lock (_lock)
        {
            if (_failure is not null)
            {
                return Task.FromException(Unavailable(_failure));
            }

            if (_full is not null && waiting.Record is null)
            {
                return Task.FromException(Full(_full));
            }

            // Decided in the same step: once the loop has ended nobody would come for who only waits.
            if (waiting.Record is null && !_running && _waiting.Count == 0)
            {
                return Task.CompletedTask;
            }

            _waiting.Add(waiting);
        }

        waiting.CancelWith(ct);
        return waiting.Task;
    }

    private async Task CommitAsync()
    {
        await Task.Yield(); // a frozen disk holds the thread that writes to it, which is not to be a caller's
        var buffer = new ArrayBufferWriter<byte>();
        while (true)
        {
            List<Waiting> group;
            lock (_lock)
            {
                group = _waiting;
                if (group.Count == 0)
                {
                    _running = false;
                    _idle?.TrySetResult();
                    return;
                }

                _waiting = [];
            }

            try
            {
                if (!await IsInTimeAsync(() => WriteGroupAsync(group, buffer), group))
                {
                    return;
                }

                foreach (var waiting in group)
                {
                    waiting.Publish?.Invoke();
                    waiting.Complete();
                }

                if (!await IsInTimeAsync(WriteSnapshotAsync, []))
                {
                    return;
                }
            }
            catch (Exception e)
            {
                Fail(e, group);
                return;
            }
        }
    }

    /// <summary>
    /// The timer tells the group, for the step may hold this very thread. What comes to its end later has been answered for. Without room
    /// on the disk it is taken again: no step relies on what a failed try has written.
    /// </summary>
    private async ValueTask<bool> IsInTimeAsync(Func<ValueTask> step, List<Waiting> group)
    {
        while (true)
        {
            IOException? full = null;
            await using (time.CreateTimer(_ => Fail(Late(), group), null, options.CommitTimeMax, Timeout.InfiniteTimeSpan))
            {
                try
                {
                    await step();
                }
                catch (IOException e) when (DiskErrors.IsNoSpace(e))
                {
                    full = e;
                }
            }

            List<Waiting> rest;
            lock (_lock)
            {
                _full = full;
                if (full is null || !_running)
                {
                    return _running;
                }

                if (_failure is not null)
                {
                    throw full; // closed meanwhile
                }

                rest = [.. _waiting];
                _waiting.RemoveAll(w => w.Record is null);
            }

            foreach (var waiting in group.Concat(rest))
            {
                waiting.Fail(Full(full));
            }

            await Task.Delay(s_roomInterval, time);
        }
    }

    private string? FindRefusal()
    {
        try
        {
            var (free, _) = disk.Space();
            var expected = options.JournalBytesMax + JournalFileBytes;
            return free >= expected
                ? null
                : $"the metadata disk of {folder} is full: expected {expected} bytes free, found {free}; "
                    + "try again when space is available";
        }
        catch (IOException)
        {
            return null; // whether it has room, the write tells
        }
    }

    private IOException Late() =>
        new($"expected the disk to write and flush {folder} within {options.CommitTimeMax}, but it does not answer");

    private async ValueTask WriteGroupAsync(List<Waiting> group, ArrayBufferWriter<byte> buffer)
    {
        buffer.ResetWrittenCount();
        long first = 0, last = 0;
        foreach (var waiting in group)
        {
            if (waiting.Record is { } record)
            {
                first = first == 0 ? record.Sequence : first;
                last = record.Sequence;
                MetaJournalFormat.Append(record, _durable, buffer);
            }
        }

        if (first == 0)
        {
            return;
        }

        if (first != _durable + 1)
        {
            throw MiniMilvusException.Internal($"metadata journal: expected record {_durable + 1}, found {first}");
        }

        if (_offset > MetaJournalFormat.FileHeaderBytes && _offset + buffer.WrittenCount > options.JournalBytesMax)
        {
            try
            {
                await OpenJournalAsync(_generation + 1, first, CancellationToken.None);
            }
            catch (IOException e) when (DiskErrors.IsNoSpace(e) && _offset + buffer.WrittenCount <= _capacity)
            {
                // The group goes into the reserve. The abandoned journal must not reappear, because it would end this one here.
                await disk.DeleteFileAsync(MetaFiles.Journal(folder, _generation + 1), CancellationToken.None);
                await disk.FlushDirectoryAsync(folder, CancellationToken.None);
            }
        }

        await _file!.WriteAtAsync(_offset, buffer.WrittenMemory, CancellationToken.None);
        await _file.FlushAsync(CancellationToken.None);
        _offset += buffer.WrittenCount;
        _durable = last;
    }

    private async ValueTask WriteSnapshotAsync()
    {
        if (_snapshotGeneration == _generation || _snapshotTried == _generation)
        {
            return;
        }

        _snapshotTried = _generation;
        try
        {
            await MetaFiles.WriteWholeAsync(
                disk, MetaFiles.Snapshot(folder, _generation), CaptureSnapshot!(_generation), CancellationToken.None);
        }
        catch (IOException e) when (DiskErrors.IsNoSpace(e))
        {
            return; // the journals since the last one tell the same; the next journal tries again
        }

        var keep = _snapshotGeneration;
        _snapshotGeneration = _generation;
        await DeleteBelowAsync(keep, CancellationToken.None);
    }

    private async ValueTask OpenJournalAsync(long generation, long baseSequence, CancellationToken ct)
    {
        var file = await disk.OpenAsync(MetaFiles.Journal(folder, generation), DiskOpenMode.CreateNew, ct);
        try
        {
            await file.PreallocateAsync(JournalFileBytes, ct);
            await file.WriteAtAsync(0, MetaJournalFormat.FileHeader(generation, baseSequence), ct);
            await file.FlushAsync(ct);
            await disk.FlushDirectoryAsync(folder, ct);
        }
        catch (Exception e)
        {
            await file.DisposeAsync();
            if (e is IOException error && DiskErrors.IsNoSpace(error))
            {
                // It may hold the last room there is, and nothing that counts.
                await disk.DeleteFileAsync(MetaFiles.Journal(folder, generation), CancellationToken.None);
            }

            throw;
        }

        if (_file is not null)
        {
            await _file.DisposeAsync();
        }

        (_file, _generation, _offset, _capacity) = (file, generation, MetaJournalFormat.FileHeaderBytes, JournalFileBytes);
    }

    /// <summary>Removes what no recovery needs. A file that survives a cut between is removed the next time.</summary>
    private async ValueTask DeleteBelowAsync(long generation, CancellationToken ct)
    {
        foreach (var name in await disk.ListFilesAsync(folder, ct))
        {
            if ((MetaFiles.Generation(name, MetaFiles.JournalPrefix) ?? MetaFiles.Generation(name, MetaFiles.SnapshotPrefix)) < generation
                || name.EndsWith(MetaFiles.TemporarySuffix, StringComparison.Ordinal))
            {
                await disk.DeleteFileAsync(DiskPaths.Combine(folder, name), ct);
            }
        }
    }

    private void Fail(Exception failure, List<Waiting> group)
    {
        List<Waiting> rest;
        lock (_lock)
        {
            if (!_running)
            {
                return; // its time had run out before
            }

            _failure ??= failure;
            rest = _waiting;
            _waiting = [];
            _running = false;
            _idle?.TrySetResult();
        }

        Failed?.Invoke(failure);
        foreach (var waiting in group.Concat(rest))
        {
            waiting.Fail(Unavailable(failure));
        }
    }

    private MiniMilvusException Full(IOException failure) => MiniMilvusException.Unavailable(ErrorReason.DiskFull,
        $"the metadata disk of {folder} is full; pending writes resume when space is available", failure);

    private static MiniMilvusException Unavailable(Exception failure) => failure is IOException io
        ? DiskErrors.ToUnavailable(io, "metadata journal failed; pending writes may or may not be durable")
        : MiniMilvusException.Unavailable(
            $"metadata journal failed; pending writes may or may not be durable: {failure.Message}", failure);

    /// <summary>One caller; without a record it only waits for what came before it.</summary>
    private sealed class Waiting(MetaRecord? record, Action? publish)
    {
        private readonly TaskCompletionSource _done = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private CancellationTokenRegistration _cancel;

        public MetaRecord? Record => record;
        public Action? Publish => publish;
        public Task Task => _done.Task;

        public void CancelWith(CancellationToken ct) =>
            _cancel = ct.UnsafeRegister(static (state, token) => ((TaskCompletionSource)state!).TrySetCanceled(token), _done);

        public void Complete()
        {
            _cancel.Unregister();
            _done.TrySetResult();
        }

        public void Fail(Exception failure)
        {
            _cancel.Unregister();
            _done.TrySetException(failure);
        }
    }
}
