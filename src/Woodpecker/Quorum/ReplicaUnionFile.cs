using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Presents a segment's replicas as one read-only file. Each read starts with the replica that served the previous read and falls back to
/// the others. A lagging replica therefore never makes the segment appear shorter (W7), and a dead one does not block readers.
/// </summary>
internal sealed class ReplicaUnionFile(ReplicaSet set, ReplicaId id, StoreHealth health) : IDiskFile
{
    private readonly Dictionary<string, Task<ReplicaEnd>> _locateCalls = new(StringComparer.Ordinal);
    private int _preferred = Math.Max(0, set.Stores.IndexOf(set.Stores.FirstOrDefault(s => !health.IsSuspected(s)) ?? ""));

    /// <summary>Calls a store, with or without retries.</summary>
    private delegate ValueTask<ReplicaBytes> StoreCall(
        string store, long bytes, Func<ILogStore, CancellationToken, ValueTask<ReplicaBytes>> read, CancellationToken ct);

    /// <summary>
    /// The length is not known in advance. A read detects the end of the file when a quorum of replicas reports no data at its offset.
    /// </summary>
    public long Length => long.MaxValue;

    public int Replicas => set.Stores.Length;

    /// <summary>Switches to the next replica after the current one returned invalid data.</summary>
    public void SwitchReplica() => _preferred = (_preferred + 1) % set.Stores.Length;

    /// <summary>
    /// Asks all replicas for a block boundary at or before an entry, and returns the first answer. Later reads avoid the replicas that have
    /// not answered yet, so a hung store causes no delay.
    /// </summary>
    public async ValueTask<ReplicaEnd> LocateAsync(long entry, CancellationToken ct)
    {
        foreach (var store in set.Stores.Where(store => !health.IsSuspected(store)))
        {
            _locateCalls[store] = health.CallOnceAsync(store, bytes: 0, (s, token) => s.LocateAsync(id, entry, token), ct).AsTask();
            Replies.IgnoreFailure(_locateCalls[store]);
        }

        for (var pending = _locateCalls.Values.ToList(); pending.Count > 0;)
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
        await ReadAtAsync(offset, buffer, health.CallOnceAsync, ct) ?? await ReadAtAsync(offset, buffer, health.CallAsync, ct)
        ?? throw MiniMilvusException.Unavailable(
            $"log segment {id}, offset {offset}: fewer than {set.Size.FenceReplies} of its log stores "
            + $"{string.Join(", ", set.Stores)} replied, too few to tell whether the segment ends here");

    private async ValueTask<int?> ReadAtAsync(long offset, Memory<byte> buffer, StoreCall call, CancellationToken ct)
    {
        var (emptyReplies, damaged) = (0, 0);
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

                emptyReplies++;
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.NotFound or ErrorKind.Fenced)
            {
                emptyReplies++; // The replica was deleted.
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Unavailable or ErrorKind.Corrupted)
            {
                if (e.Kind == ErrorKind.Corrupted && ++damaged == set.Stores.Length)
                {
                    throw;
                }

                continue; // A failure is not evidence of absence.
            }

            if (UnionRead.Decide(set.Size, emptyReplies) == UnionReadOutcome.NoData)
            {
                return 0; // The remaining replies cannot change the result.
            }
        }

        return null;
    }

    private bool IsUnresponsive(string store) =>
        health.IsSuspected(store) || _locateCalls.GetValueOrDefault(store) is { IsCompleted: false };

    public ValueTask DisposeAsync() => default;

    public ValueTask WriteAtAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct) => throw ReadOnlyError();

    public ValueTask WriteAtAsync(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes, CancellationToken ct) => throw ReadOnlyError();

    public ValueTask FlushAsync(CancellationToken ct) => throw ReadOnlyError();

    public ValueTask PreallocateAsync(long length, CancellationToken ct) => throw ReadOnlyError();

    public ValueTask SetLengthAsync(long length, CancellationToken ct) => throw ReadOnlyError();

    private MiniMilvusException ReadOnlyError() => MiniMilvusException.Internal($"log segment {id}: its replicas are read-only here");
}
