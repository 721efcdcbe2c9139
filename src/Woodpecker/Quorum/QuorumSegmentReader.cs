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
    private readonly LocalSegmentReader _blocks = new(file, id.Log, id.Segment, readBytes, budget);
    private bool _isPositioned;

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        if (!_isPositioned && await file.LocateAsync(fromEntry, ct) is { Offset: > 0 } boundary)
        {
            _blocks.Seek(boundary.Offset, boundary.Entries);
        }

        _isPositioned = true;
        var read = await ReadWithRetryAsync(fromEntry, ct);
        for (var other = 1; read.Kind == BlockReadKind.Bad && other < file.Replicas; other++)
        {
            file.LeaveReplica();
            read = await _blocks.NextAsync(fromEntry, ct);
        }

        return read;
    }

    /// <summary>
    /// Retries once: a replica may disappear between header and payload, while another replica or the sealed copy has both.
    /// </summary>
    private async ValueTask<BlockRead> ReadWithRetryAsync(long fromEntry, CancellationToken ct)
    {
        try
        {
            return await _blocks.NextAsync(fromEntry, ct);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
        {
            _blocks.ReleaseReadAhead();
            return await _blocks.NextAsync(fromEntry, ct);
        }
    }

    public void ReleaseReadAhead() => _blocks.ReleaseReadAhead();

    public ValueTask<LogPosition> FindConfirmedAheadAsync(CancellationToken ct) => _blocks.FindConfirmedAheadAsync(ct);

    public ValueTask DisposeAsync() => _blocks.DisposeAsync();
}
