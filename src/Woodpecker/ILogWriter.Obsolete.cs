using System.ComponentModel;

namespace MiniMilvus.Woodpecker;

// Members superseded by AppendBatchAsync, kept for compatibility.
public partial interface ILogWriter
{
    private const string ObsoleteMessage = "Call AppendBatchAsync, which takes all entries that belong together or none.";

    /// <summary>
    /// Appends an entry without applying backpressure. It is meant for the remaining entries of a batch whose first entry was accepted.
    /// </summary>
    [Obsolete(ObsoleteMessage)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    ValueTask<PendingAppend> EnqueueOwedAsync(ReadOnlyMemory<byte> entry, CancellationToken ct) => EnqueueAsync(entry, ct);

    /// <summary>Throws Unavailable (RateLimited, DiskFull) if an entry would be rejected for lack of memory or disk space.</summary>
    [Obsolete(ObsoleteMessage)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    void RequireRoom()
    {
    }

    /// <summary>The fallback for implementations that predate batches.</summary>
    private async ValueTask<IReadOnlyList<PendingAppend>> AppendOneByOneAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> entries, bool isRefusable, CancellationToken ct)
    {
#pragma warning disable CS0618 // Serves log writers written against the released interface, which implement these obsolete members.
        if (isRefusable)
        {
            RequireRoom();
        }

        var appends = new List<PendingAppend>(entries.Count);
        foreach (var entry in entries)
        {
            appends.Add(await EnqueueOwedAsync(entry, ct));
        }
#pragma warning restore CS0618

        return appends;
    }
}
