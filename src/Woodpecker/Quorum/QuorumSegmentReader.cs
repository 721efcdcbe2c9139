using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Reads a segment from its replicas, block by block, as a local one is read from its file. What does not verify at one replica is looked
/// for at the others.
/// </summary>
internal sealed class QuorumSegmentReader(ReplicaUnionFile file, ReplicaId id, int readBytes, MemoryQuota budget) : ISegmentReader
{
    private readonly LocalSegmentReader _blocks = new(file, id.Log, id.Segment, readBytes, budget);
    private bool _isPlaced;

    public async ValueTask<BlockRead> NextAsync(long fromEntry, CancellationToken ct)
    {
        if (!_isPlaced && await file.LocateAsync(fromEntry, ct) is { Offset: > 0 } boundary)
        {
            _blocks.Seek(boundary.Offset, boundary.Entries);
        }

        _isPlaced = true;
        var read = await LookAsync(fromEntry, ct);
        for (var other = 1; read.Kind == BlockReadKind.Bad && other < file.Replicas; other++)
        {
            file.LeaveReplica();
            read = await _blocks.NextAsync(fromEntry, ct);
        }

        return read;
    }

    /// <summary>
    /// Twice: a replica may go between a header and its payload, and another one, or the segment's sealed form, has both.
    /// </summary>
    private async ValueTask<BlockRead> LookAsync(long fromEntry, CancellationToken ct)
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
