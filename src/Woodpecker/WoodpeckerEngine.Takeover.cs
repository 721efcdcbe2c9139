using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Woodpecker;

// The takeover of a command that changes a stored log, such as a repair. It is that of a writer, but begins no new segment.
public abstract partial class WoodpeckerEngine
{
    /// <summary>
    /// Fences every older writer (W3) and decides the end of each open segment (W4). A segment that cannot be recovered stays open, because
    /// the caller is there to repair or report it. The engine must not be used for writing afterwards.
    /// </summary>
    internal async ValueTask TakeOverAsync(string log, Term term, CancellationToken ct)
    {
        _metadata.SegmentEnded = null; // Log compaction would replace segments while the caller reads them.
        var record = await _metadata.RaiseEpochAsync(log, term, ct);
        await using var guard = await _backend.FenceAsync(log, record, ct);
        try
        {
            await StaleLogMetadata.RejectAsync(log, _metadata, _backend, ct); // Old metadata must not decide an end (D2).
            await EndOldSegmentsAsync(log, term, guard, ct);
        }
        catch (MiniMilvusException e) when (IsDamage(e))
        {
            // The old writer is fenced regardless: by the epoch, or by log stores that have fenced or rejected their replicas.
        }
    }

    private static bool IsDamage(Exception? error) => error switch
    {
        MiniMilvusException { Kind: ErrorKind.Corrupted } => true,
        MiniMilvusException { Kind: ErrorKind.Unavailable } => IsDamage(error.InnerException),
        IOException io => DiskErrors.IsDamage(io, isRemote: false),
        _ => false,
    };
}
