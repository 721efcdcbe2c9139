using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.GarbageCollection;

/// <summary>
/// Removes a log that is marked as deleted. It is run by the delete, by a create of the same name, or by the garbage collector after a
/// crash. Data goes first, then segment records, then the log record, so it can restart after any step. Retention and readers are ignored.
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
