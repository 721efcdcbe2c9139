using MiniMilvus.Core;
using MiniMilvus.Woodpecker.Compaction;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>Compacts completed segments into the object store, then deletes their replicas from the log stores.</summary>
/// <param name="unreplicated">The sealer for unreplicated segments; null if they are not compacted.</param>
internal sealed class QuorumSealer(
    ISegmentSealer replicated, ISegmentSealer? unreplicated,
    Func<string, long, CancellationToken, ValueTask> deleteReplicas) : ISegmentSealer
{
    public bool ShouldSeal(LogSegmentRecord segment) => segment.Replicas is not null || unreplicated is not null;

    public ValueTask WriteAsync(string log, LogSegmentRecord completed, Term epoch, string name, bool isPaced, CancellationToken ct) =>
        (completed.Replicas is null ? unreplicated! : replicated).WriteAsync(log, completed, epoch, name, isPaced, ct);

    public async ValueTask SweepAsync(string log, long segment, string name, CancellationToken ct)
    {
        await replicated.SweepAsync(log, segment, name, ct);
        await deleteReplicas(log, segment, ct);
    }

    public ValueTask DropAsync(string log, long segment, string name, CancellationToken ct) => replicated.DropAsync(log, segment, name, ct);
}
