using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>
/// Removes a log that is marked as deleted, regardless of retention time and readers. This runs when a log is deleted, when a log of the
/// same name is created, and during garbage collection after a crash. It deletes the data, then the segment records, then the log record,
/// so an interrupted deletion can always be resumed.
/// </summary>
internal sealed class LogDeletion(ILogBackend backend, LogMetadata metadata)
{
    public async ValueTask FinishAsync(string log, CancellationToken ct)
    {
        if (await metadata.RetireAsync(log, ct) is { } deleted)
        {
            await backend.DeleteLogAsync(deleted, ct);
            await metadata.RemoveAsync(deleted, ct);
        }
    }
}
