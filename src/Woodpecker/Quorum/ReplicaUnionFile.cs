using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Presents a segment's replicas as one read-only file. Reads prefer the replica that served the last one and fall back to the others, so a
/// lagging replica never shortens the segment (W7) and a dead one does not block readers.
/// </summary>
internal sealed class ReplicaUnionFile(ReplicaSet set, ReplicaId id, StoreHealth health) : IDiskFile
{
    private readonly Dictionary<string, Task<ReplicaEnd>> _locates = new(StringComparer.Ordinal);
    private int _preferred = Math.Max(0, set.Stores.IndexOf(set.Stores.FirstOrDefault(s => !health.IsSilent(s)) ?? ""));

    /// <summary>Calls a store, with or without retries.</summary>
    private delegate ValueTask<ReplicaBytes> StoreCall(
        string store, long bytes, Func<ILogStore, CancellationToken, ValueTask<ReplicaBytes>> read, CancellationToken ct);

    /// <summary>The length is unknown: the file ends where a fencing quorum has no data.</summary>
    public long Length => long.MaxValue;

    public int Replicas => set.Stores.Length;

    /// <summary>Switches to the next replica after the current one returned invalid data.</summary>
    public void LeaveReplica() => _preferred = (_preferred + 1) % set.Stores.Length;

    /// <summary>
    /// Asks all replicas for a block boundary at or before an entry, and returns the first answer. Later reads avoid the replicas that have
    /// not answered yet, so a frozen store causes no delay.
    /// </summary>
    public async ValueTask<ReplicaEnd> LocateAsync(long entry, CancellationToken ct)
    {
        foreach (var store in set.Stores.Where(store => !health.IsSilent(store)))
        {
            _locates[store] = health.TryAsync(store, 0, (s, token) => s.LocateAsync(id, entry, token), ct).AsTask();
            Replies.Forget(_locates[store]);
        }

        for (var pending = _locates.Values.ToList(); pending.Count > 0;)
        {
            var reply = await Task.WhenAny(pending);
            if (reply.IsCompletedSuccessfully)
            {
                return await reply;
            }

            pending.Remove(reply);
        }

        return default; // The read that follows reports the failures.
    }

    /// <summary>Tries each replica once, and retries only if too few of them respond.</summary>
    public async ValueTask<int> ReadAtAsync(long offset, Memory<byte> buffer, CancellationToken ct) =>
        await ReadAtAsync(offset, buffer, health.TryAsync, ct) ?? await ReadAtAsync(offset, buffer, health.CallAsync, ct)
        ?? throw MiniMilvusException.Unavailable($"log segment {id}, offset {offset}: expected {set.Size.FenceReplies} of its log stores "
            + $"{string.Join(", ", set.Stores)} to report no data there, found fewer");

    private async ValueTask<int?> ReadAtAsync(long offset, Memory<byte> buffer, StoreCall call, CancellationToken ct)
    {
        var without = 0;
        var rotation = Enumerable.Range(_preferred, set.Stores.Length).Select(i => i % set.Stores.Length);
        foreach (var replica in rotation.OrderBy(i => IsUnresponsive(set.Stores[i])).ToList())
        {
            try
            {
                var store = set.Stores[replica];
                var found = (await call(store, buffer.Length, (s, token) => s.ReadAsync(id, offset, buffer.Length, token), ct)).Bytes;
                if (found.Length > 0)
                {
                    _preferred = replica;
                    found.CopyTo(buffer);
                    return found.Length;
                }

                without++;
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Fenced)
            {
                without++; // The replica was deleted.
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Corrupted)
            {
                continue; // A failure is not evidence of absence.
            }

            if (UnionRead.Judge(set.Size, without) == UnionAnswer.Nothing)
            {
                return 0; // The remaining replies cannot change the result.
            }
        }

        return null;
    }

    private bool IsUnresponsive(string store) => health.IsSilent(store) || _locates.GetValueOrDefault(store) is { IsCompleted: false };

    public ValueTask DisposeAsync() => default;

    public ValueTask WriteAtAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct) => throw ReadOnly();

    public ValueTask WriteAtAsync(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes, CancellationToken ct) => throw ReadOnly();

    public ValueTask FlushAsync(CancellationToken ct) => throw ReadOnly();

    public ValueTask PreallocateAsync(long length, CancellationToken ct) => throw ReadOnly();

    public ValueTask SetLengthAsync(long length, CancellationToken ct) => throw ReadOnly();

    private MiniMilvusException ReadOnly() => MiniMilvusException.Internal($"log segment {id}: its replicas are read-only here");
}
