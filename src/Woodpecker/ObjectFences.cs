using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.S3;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker;

/// <summary>
/// Chooses how old writers are fenced: by conditional puts if a probe shows that the object store supports them, otherwise by a lock. The
/// choice is recorded at the first start and must not change, because a writer that uses one method cannot fence a writer that uses the
/// other.
/// </summary>
public static class ObjectFences
{
    /// <summary>The metadata key of the first probe result.</summary>
    public const string Key = "woodpecker/store";

    /// <summary>Records the fencing method, or checks the probe result against the recorded one.</summary>
    /// <exception cref="MiniMilvusException">
    /// Invalid (NotSupported): the store is unsafe or its probe result has changed. Unavailable: the metadata store failed.
    /// </exception>
    public static async ValueTask<ObjectFence> DecideAsync(IMetaStore meta, StoreCapabilities found, CancellationToken ct)
    {
        found.RequireSafe();
        if (await FindAsync(meta, ct) is null)
        {
            // The first writer wins. The result can be ignored, because the record is read back next.
            await meta.TransactAsync([MetaCompare.IsAbsent(Key)], [new MetaOperation.Put(Key, found.Encode())], ct);
        }

        var recorded = await FindAsync(meta, ct)
            ?? throw MiniMilvusException.Unavailable(
                $"metadata {Key}: expected the object store capabilities that were just written, found nothing");
        return recorded.ConditionalPuts == found.ConditionalPuts
            ? FenceOf(recorded)
            : throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported,
                $"object store: expected conditional puts to be {DescribeSupport(recorded)}, as at the first start ({recorded.Store}, "
                + $"{recorded.Evidence}), found {DescribeSupport(found)} ({found.Store}, {found.Evidence}): "
                + "the log was created with another fencing method, so a running writer would not be fenced. "
                + $"Use the original store (metadata {Key} holds the first probe result)");
    }

    /// <summary>Whether the metadata store contains a record of any log.</summary>
    public static async ValueTask<bool> HasLogsAsync(IMetaStore meta, CancellationToken ct) =>
        !(await meta.RangeAsync(LogKeys.Logs, ct)).Entries.IsEmpty;

    /// <summary>Returns the recorded fencing method, or null if no writer has started yet.</summary>
    public static async ValueTask<ObjectFence?> FindFenceAsync(IMetaStore meta, CancellationToken ct) =>
        await FindAsync(meta, ct) is { } found ? FenceOf(found) : null;

    internal static async ValueTask<StoreCapabilities?> FindAsync(IMetaStore meta, CancellationToken ct) =>
        await meta.GetAsync(Key, ct) is { } entry ? StoreCapabilities.Decode(entry.Value.Span) : null;

    private static ObjectFence FenceOf(StoreCapabilities found) => found.NeedsLock ? ObjectFence.Lock : ObjectFence.ConditionalPut;

    private static string DescribeSupport(StoreCapabilities found) => found.NeedsLock ? "unsupported (501)" : "honoured";
}
