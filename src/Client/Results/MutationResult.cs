using MiniMilvus.Contracts;
using Wire = MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Client;

/// <summary>What an insert, upsert or delete did.</summary>
public sealed class MutationResult
{
    internal MutationResult(Contracts.Wire.Milvus.MutationResult wire)
    {
        Ids = MilvusIds.FromWire(wire.IDs);
        Acknowledged = wire.Acknowledged;
        (InsertCount, DeleteCount, UpsertCount, Timestamp) = (wire.InsertCnt, wire.DeleteCnt, wire.UpsertCnt, wire.Timestamp);
        (SuccessIndex, ErrorIndex) = (wire.SuccIndex, wire.ErrIndex);
        SkipCount = DocumentVersions.SkippedIn(wire);
    }

    /// <summary>The keys of the rows, in row order.</summary>
    public MilvusIds Ids { get; }
    /// <summary>Rows that were written.</summary>
    public IReadOnlyList<uint> SuccessIndex { get; }
    /// <summary>Rows that were not.</summary>
    public IReadOnlyList<uint> ErrorIndex { get; }
    /// <summary>Whether the server vouches for the result.</summary>
    public bool Acknowledged { get; }
    /// <summary>Rows inserted.</summary>
    public long InsertCount { get; }
    /// <summary>Rows deleted.</summary>
    public long DeleteCount { get; }
    /// <summary>Rows upserted.</summary>
    public long UpsertCount { get; }
    /// <summary>
    /// Rows that were not written, because their document has a higher version or was deleted. <see cref="Ids"/>,
    /// <see cref="InsertCount"/> and <see cref="UpsertCount"/> include them.
    /// </summary>
    public long SkipCount { get; }
    /// <summary>The hybrid timestamp of the write; a read that guarantees it sees the write.</summary>
    public ulong Timestamp { get; }
}
