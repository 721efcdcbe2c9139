using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>Reads a replicated segment like a local file. A block that is invalid on one replica is read from another.</summary>
internal sealed class QuorumSegmentReader(ReplicaUnionFile file, ReplicaId id, int readBytes, MemoryQuota budget) : ISegmentReader
{
    private readonly LocalSegmentReader _reader = new(file, id.Log, id.Segment, readBytes, budget);
    private bool _isPositioned;

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        if (!_isPositioned && await file.LocateAsync(fromEntry, ct) is { Offset: > 0 } boundary)
        {
            _reader.Seek(boundary.Offset, boundary.Entries);
        }

        _isPositioned = true;
        var read = await ReadWithRetryAsync(fromEntry, ct);
        for (var replicasTried = 1; IsInvalid(read) && replicasTried < file.Replicas; replicasTried++)
        {
            file.SwitchReplica();
            read = await _reader.NextAsync(fromEntry, ct);
        }

        return read;
    }

    /// <summary>
    /// Reads the next block, retrying once. A replica may disappear after the block's header is read but before its payload is. The block
    /// is then still available from another replica or from the segment's sealed copy.
    /// </summary>
    private async ValueTask<BlockRead> ReadWithRetryAsync(long fromEntry, CancellationToken ct)
    {
        try
        {
            return await _reader.NextAsync(fromEntry, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            _reader.ReleaseReadAhead();
            return await _reader.NextAsync(fromEntry, ct);
        }
    }

    /// <summary>A zeroed header looks like the end of the data.</summary>
    private bool IsInvalid(BlockRead read) => read.Kind == BlockReadKind.Bad
        || (read.Kind == BlockReadKind.NotYet && !_reader.HeaderBytes.IsEmpty);

    public void ReleaseReadAhead() => _reader.ReleaseReadAhead();

    public ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct) => _reader.FindConfirmedAheadAsync(ct);

    public ValueTask DisposeAsync() => _reader.DisposeAsync();
}
