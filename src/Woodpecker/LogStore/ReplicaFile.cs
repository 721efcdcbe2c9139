using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// A replica's file. After a disk failure, it rejects all reads and writes: the contents are unknown until a new instance recovers them
/// (W16).
/// </summary>
internal sealed class ReplicaFile : IAsyncDisposable
{
    private readonly Lock _lock = new();
    private readonly IDisk _disk;
    private readonly ReplicaId _id;
    private readonly WoodpeckerOptions _options;
    private readonly SharedFlush _flush;
    private LocalSegmentWriter? _writer;
    private Task<IDiskFile>? _readHandle;
    private Task _lastWrite = Task.CompletedTask;
    private Exception? _failure;

    public ReplicaFile(IDisk disk, ReplicaId id, WoodpeckerOptions options, FlushScheduler flushes)
    {
        (_disk, _id, _options) = (disk, id, options);
        _flush = new SharedFlush(() => RunAndRecordFailureAsync(async () =>
        {
            await LastWrite;
            await (_writer is { } writer ? flushes.RunAsync(writer.FlushAsync, CancellationToken.None) : Task.CompletedTask);
        }));
    }

    public bool HasFailed => Volatile.Read(ref _failure) is not null;

    /// <summary>Whether the file is open for writing.</summary>
    public bool IsOpen => _writer is not null;

    /// <summary>Whether all writes have completed, so that their buffers can be reused.</summary>
    public bool AreWritesComplete => LastWrite.IsCompletedSuccessfully;

    private Task LastWrite
    {
        get
        {
            lock (_lock)
            {
                return _lastWrite;
            }
        }
    }

    public Task CreateAsync(long epoch) => RunAndRecordFailureAsync(async () =>
        _writer = await LocalSegmentWriter.CreateAsync(
            _disk, _id.Log, _id.Segment, new Term(epoch), _options, DiskOpenMode.OpenOrCreate, CancellationToken.None));

    /// <summary>Reopens the existing file for appending at an offset.</summary>
    public Task ContinueAsync(long offset) => RunAndRecordFailureAsync(async () =>
        _writer = await LocalSegmentWriter.ContinueAsync(_disk, _id.Log, _id.Segment, offset, _options, CancellationToken.None));

    /// <summary>Appends blocks. The caller must serialize its calls.</summary>
    public void Write(ReadOnlyMemory<byte> blocks)
    {
        lock (_lock)
        {
            _lastWrite = _writer!.WriteAsync(blocks, CancellationToken.None).AsTask();
        }
    }

    /// <summary>Makes all earlier writes durable.</summary>
    public Task FlushAsync() => _flush.RunAsync();

    /// <summary>Waits for the next flush without requesting one.</summary>
    public Task WaitForNextFlushAsync() => _flush.JoinAsync();

    /// <summary>Truncates the file at an offset, writes the footer there, and closes the file for writing.</summary>
    public Task FinishAsync(long offset, BlockHeader footer) => RunAndRecordFailureAsync(async () =>
    {
        await (_writer?.DisposeAsync() ?? default);
        _writer = await LocalSegmentWriter.ContinueAsync(_disk, _id.Log, _id.Segment, offset, _options, CancellationToken.None);
        await _writer.FinishAsync(footer, CancellationToken.None);
        await _writer.DisposeAsync();
        _writer = null;
    });

    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(long offset, int bytes, CancellationToken ct)
    {
        ThrowIfFailed();
        Task<IDiskFile> readHandle;
        lock (_lock)
        {
            _readHandle = _readHandle is { IsFaulted: false }
                ? _readHandle
                : _disk.OpenAsync(ReplicaPaths.Segment(_id), DiskOpenMode.Read, CancellationToken.None).AsTask();
            readHandle = _readHandle;
        }

        var buffer = new byte[bytes];
        return buffer.AsMemory(0, await (await readHandle).ReadAtAsync(offset, buffer, ct));
    }

    public async ValueTask DeleteAsync()
    {
        await DisposeAsync();
        await _disk.DeleteFileAsync(ReplicaPaths.Segment(_id), CancellationToken.None);
        await _disk.FlushDirectoryAsync(ReplicaPaths.Folder(_id.Log), CancellationToken.None);
    }

    public async ValueTask DisposeAsync()
    {
        await LastWrite.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var (writer, readHandle) = (_writer, _readHandle);
        (_writer, _readHandle) = (null, null);
        await (writer?.DisposeAsync() ?? default);
        if (readHandle is { IsFaulted: false })
        {
            await (await readHandle).DisposeAsync();
        }
    }

    public void ThrowIfFailed()
    {
        if (_failure is { } failure)
        {
            throw MiniMilvusException.Unavailable(
                $"log segment {_id}: this store's disk failed, and the replica must be recovered: {failure.Message}",
                failure);
        }
    }

    private async Task RunAndRecordFailureAsync(Func<Task> write)
    {
        ThrowIfFailed();
        try
        {
            await write();
        }
        catch (Exception e)
        {
            _failure ??= e;
            throw;
        }
    }
}
