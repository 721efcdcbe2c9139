using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Local;

namespace MiniMilvus.Woodpecker.LogStore;

/// <summary>
/// A log store in a dedicated folder. Replicas are opened on first use. Segment files are laid out as in a local log; a fence file beside a
/// segment records the lowest epoch that may still write to it, so fencing survives restarts.
/// </summary>
public sealed class DiskLogStore(IDisk disk, WoodpeckerOptions options, TimeProvider time) : ILogStore, IAsyncDisposable
{
    private const int ConcurrentFlushesMax = 4;
    private readonly Lock _lock = new();
    private readonly Dictionary<ReplicaId, Task<Replica>> _replicas = [];

    /// <summary>The floor of each log: all segments with a lower number are permanently deleted.</summary>
    private readonly Dictionary<string, long> _floors = new(StringComparer.Ordinal);
    private readonly AsyncGate _openGate = new();
    private readonly FlushScheduler _flushes = new(ConcurrentFlushesMax);
    private readonly DiskSpaceGuard _space = new(disk, options, time);

    /// <summary>Why writes are rejected, or null if there is enough free space.</summary>
    public string? Refusal => _space.Headroom.Rejection;

    /// <inheritdoc/>
    public async ValueTask CreateAsync(ReplicaId replica, long epoch, CancellationToken ct) => await WithReplicaAsync(replica, async r =>
    {
        ThrowIfFull();
        await r.CreateAsync(epoch, ct);
        return true;
    }, ct);

    /// <inheritdoc/>
    public ValueTask AppendAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
        AppendAsync(replica, epoch, offset, blocks, hasMore: false, static () => { }, ct);

    /// <inheritdoc/>
    public ValueTask AppendBeginningAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct) =>
        AppendAsync(replica, epoch, offset, blocks, hasMore: true, static () => { }, ct);

    /// <inheritdoc/>
    public async ValueTask AppendAsync(
        ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, bool hasMore, Action written, CancellationToken ct) =>
        await WithReplicaAsync(replica, async r =>
        {
            ThrowIfFull();
            await r.AppendAsync(epoch, offset, blocks, hasMore, written, ct);
            return true;
        }, ct);

    /// <inheritdoc/>
    public ValueTask<ReplicaEnd> FenceAsync(ReplicaId replica, long epoch, CancellationToken ct) =>
        WithReplicaAsync(replica, r => r.FenceAsync(epoch, ct), ct);

    /// <inheritdoc/>
    public async ValueTask FinishAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct) =>
        await WithReplicaAsync(replica, async r =>
        {
            await r.FinishAsync(epoch, offset, footer, ct);
            return true;
        }, ct);

    /// <inheritdoc/>
    public async ValueTask<ReplicaBytes> ReadAsync(ReplicaId replica, long offset, int bytesMax, CancellationToken ct)
    {
        try
        {
            await FindRejection(replica);
            return await WithReplicaAsync(replica, r => r.ReadAsync(offset, bytesMax, ct), ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
        {
            // The blocks around the damage may be intact only here (D9). The error remains at the end, which is unknown (W5).
            var stored = await TranslateErrorsAsync($"log segment {replica}", () => ReadFileAsync(replica, offset, bytesMax, ct));
            if (stored.Bytes.IsEmpty)
            {
                throw;
            }

            return stored;
        }
    }

    /// <inheritdoc/>
    public ValueTask<ReplicaEnd> LocateAsync(ReplicaId replica, long entry, CancellationToken ct) =>
        WithReplicaAsync(replica, r => new ValueTask<ReplicaEnd>(r.Locate(entry)), ct);

    /// <inheritdoc/>
    public async ValueTask RemoveAsync(ReplicaId replica, CancellationToken ct)
    {
        try
        {
            await WithReplicaAsync(replica, async r =>
            {
                await r.RemoveAsync(ct);
                return true;
            }, ct);
        }
        catch (MiniMilvusException e) when (e.Kind is ErrorKind.Corrupted or ErrorKind.Fenced)
        {
            await RemoveUnopenedAsync(replica, ct); // The replica is corrupt, or a crash interrupted its deletion.
        }
    }

    /// <inheritdoc/>
    public async ValueTask RemoveBelowAsync(string log, long segment, CancellationToken ct) => await TranslateErrorsAsync(
        $"delete of log '{log}' below segment {segment}", async () =>
    {
        using var gateLock = await _openGate.EnterAsync(ct);
        var folder = ReplicaPaths.Folder(log);
        await disk.CreateFolderAsync(folder, ct);
        if (await GetFloorAsync(log, ct) < segment)
        {
            await MarkerFile.WriteAsync(disk, folder, ReplicaPaths.Floor(log), segment, CancellationToken.None);
            _floors[log] = segment;
        }

        List<Task<Replica>> open;
        lock (_lock)
        {
            open = [.. _replicas.Where(r => r.Key.Log == log && r.Key.Segment < segment).Select(r => r.Value)];
            foreach (var removedId in _replicas.Keys.Where(r => r.Log == log && r.Segment < segment).ToList())
            {
                _replicas.Remove(removedId);
            }
        }

        foreach (var replica in open)
        {
            await Task.WhenAny(replica);
            if (replica.IsCompletedSuccessfully)
            {
                await replica.Result.RemoveAsync(ct); // Fences any active writer.
            }
        }

        foreach (var file in await disk.ListFilesAsync(folder, ct))
        {
            if (ReplicaPaths.Parse(file) < segment)
            {
                await disk.DeleteFileAsync($"{folder}/{file}", ct);
            }
        }

        await disk.FlushDirectoryAsync(folder, ct);
        return true;
    });

    /// <summary>Lists the stored segments by log. Deleted replicas, of which only a fence file remains, are not listed.</summary>
    internal ValueTask<IReadOnlyList<(string Log, IReadOnlyList<long> Segments)>> ListAsync(CancellationToken ct) => TranslateErrorsAsync(
        "list of log segments", async () =>
    {
        var found = new List<(string, IReadOnlyList<long>)>();
        foreach (var log in await disk.ListFoldersAsync(LocalPaths.Root, ct))
        {
            var files = await disk.ListFilesAsync(ReplicaPaths.Folder(log), ct);
            var segments = files.Select(LocalPaths.ParseSegment).OfType<long>().ToList();
            if (segments.Count > 0)
            {
                found.Add((log, segments));
            }
        }

        return (IReadOnlyList<(string, IReadOnlyList<long>)>)found;
    });

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        List<Task<Replica>> open;
        lock (_lock)
        {
            open = [.. _replicas.Values];
            _replicas.Clear();
        }

        foreach (var replica in open.Where(r => r.IsCompletedSuccessfully))
        {
            await (await replica).DisposeAsync();
        }
    }

    /// <summary>Deletes a replica that cannot be opened. Fencing it at the maximum epoch prevents it from being created again.</summary>
    private async ValueTask RemoveUnopenedAsync(ReplicaId replica, CancellationToken ct) => await TranslateErrorsAsync(
        $"delete of log segment {replica}", async () =>
    {
        using var gateLock = await _openGate.EnterAsync(ct);
        var folder = ReplicaPaths.Folder(replica.Log);
        await MarkerFile.WriteAsync(disk, folder, ReplicaPaths.Fence(replica), Replica.DeletedFence, CancellationToken.None);
        await disk.DeleteFileAsync(ReplicaPaths.Segment(replica), CancellationToken.None);
        await disk.FlushDirectoryAsync(folder, CancellationToken.None);
        return true;
    });

    /// <summary>Returns the recovery that has found a replica corrupt, so that not every read repeats it.</summary>
    private Task FindRejection(ReplicaId id)
    {
        lock (_lock)
        {
            var recovery = _replicas.GetValueOrDefault(id);
            return recovery?.Exception?.InnerException is MiniMilvusException { Kind: ErrorKind.Corrupted } ? recovery : Task.CompletedTask;
        }
    }

    private async ValueTask<ReplicaBytes> ReadFileAsync(ReplicaId id, long offset, int bytesMax, CancellationToken ct)
    {
        if (!await disk.ExistsAsync(ReplicaPaths.Segment(id), ct))
        {
            return default;
        }

        await using var file = await disk.OpenAsync(ReplicaPaths.Segment(id), DiskOpenMode.Read, ct);
        var bytes = new byte[Math.Clamp(file.Length - offset, 0, bytesMax)];
        return new(bytes.AsMemory(0, await file.ReadAtAsync(offset, bytes, ct)), file.Length);
    }

    private void ThrowIfFull()
    {
        if (Refusal is { } reason)
        {
            throw MiniMilvusException.Unavailable(ErrorReason.DiskFull, reason);
        }
    }

    private ValueTask<T> WithReplicaAsync<T>(ReplicaId id, Func<Replica, ValueTask<T>> call, CancellationToken ct) =>
        TranslateErrorsAsync($"log segment {id}", async () => await call(await OpenAsync(id, ct)));

    private async ValueTask<Replica> OpenAsync(ReplicaId id, CancellationToken ct)
    {
        lock (_lock)
        {
            if (_replicas.TryGetValue(id, out var open) && open is { IsCompletedSuccessfully: true, Result.HasFailed: false })
            {
                return open.Result;
            }
        }

        return await await BeginOpenAsync(id, ct); // Wait outside the gate, so that other replicas can open.
    }

    private async ValueTask<Task<Replica>> BeginOpenAsync(ReplicaId id, CancellationToken ct)
    {
        using var gateLock = await _openGate.EnterAsync(ct);
        if (id.Segment < await GetFloorAsync(id.Log, ct))
        {
            throw MiniMilvusException.Fenced($"log segment {id}: it has been deleted");
        }

        lock (_lock)
        {
            var isOpen = _replicas.TryGetValue(id, out var opening) && !opening.IsFaulted;
            return isOpen && opening is not { IsCompletedSuccessfully: true, Result.HasFailed: true }
                ? opening!
                : _replicas[id] = RecoverAsync(id, isOpen ? opening!.Result : null);
        }
    }

    /// <param name="failed">The previous instance, if its disk failed. It is closed first.</param>
    private async Task<Replica> RecoverAsync(ReplicaId id, Replica? failed)
    {
        await (failed?.DisposeAsync() ?? default);
        await disk.CreateFolderAsync(ReplicaPaths.Folder(id.Log), CancellationToken.None);
        return await Replica.OpenAsync(disk, id, options, _flushes, time, CancellationToken.None);
    }

    private async ValueTask<long> GetFloorAsync(string log, CancellationToken ct) =>
        _floors.TryGetValue(log, out var floor) ? floor : _floors[log] = await MarkerFile.ReadAsync(disk, ReplicaPaths.Floor(log), ct);

    private static async ValueTask<T> TranslateErrorsAsync<T>(string operation, Func<ValueTask<T>> call)
    {
        try
        {
            return await call();
        }
        catch (IOException e)
        {
            throw DiskErrors.ToUnavailable(e, operation);
        }
        catch (ObjectDisposedException e)
        {
            throw MiniMilvusException.Unavailable($"{operation}: it was closed concurrently", e);
        }
    }
}
