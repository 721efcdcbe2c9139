using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Repair;

/// <summary>What an operator must accept for a step. Each value includes the lower ones.</summary>
internal enum Consent
{
    None,
    Change,
    DataLoss,

    /// <summary>Deleted rows become visible again.</summary>
    Undelete,

    /// <summary>The repair cannot proceed.</summary>
    Impossible,
}

/// <summary>One line of a repair plan and its changes. A plan only reads; it is applied whole, and only with consent.</summary>
internal sealed record RepairStep(Consent Needs, string Text)
{
    public IReadOnlyList<MetaOperation> Records { get; init; } = [];

    /// <summary>Null content deletes the object.</summary>
    public IReadOnlyList<(string Key, byte[]? Content)> Objects { get; init; } = [];

    /// <summary>Writes objects that are too large to be held by a plan.</summary>
    public Func<IObjectStore, CancellationToken, Task>? WriteFiles { get; init; }

    /// <summary>The records change last, so that an interrupted repair is planned again.</summary>
    /// <param name="meta">Only needed if a step changes records.</param>
    public static async Task ApplyAsync(List<RepairStep> steps, IMetaStore? meta, IObjectStore objects, CancellationToken ct)
    {
        foreach (var step in steps.Where(step => step.WriteFiles is not null))
        {
            await step.WriteFiles!(objects, ct);
        }

        foreach (var (key, content) in steps.SelectMany(step => step.Objects))
        {
            await (content is null
                ? objects.DeleteAsync(key, ct).AsTask()
                : objects.PutAsync(key, new ReadOnlySequence<byte>(content), PutCondition.Always, ct).AsTask());
        }

        foreach (var records in steps.SelectMany(step => step.Records.Chunk(MetaLimits.OperationsMax)))
        {
            await (meta ?? throw new ArgumentNullException(nameof(meta))).TransactAsync([], [.. records], ct);
        }
    }

    /// <summary>
    /// The changes that make a log's next owner forget what followed a tick. A later file of idempotency keys is emptied, which marks its
    /// keys as lost: a retry then gets an unknown outcome instead of the result of a lost write (S14).
    /// </summary>
    public static async Task<List<(string Key, byte[]? Content)>> ForgetAfterAsync(
        IObjectStore objects, PChannel log, Timestamp last, CancellationToken ct)
    {
        List<(string, byte[]?)> changes = [(ObjectPaths.RecoveryCheckpoint(log), null)];
        await foreach (var file in objects.ListAsync(ObjectPaths.ReceiptsPrefix(log), ct))
        {
            changes.AddRange(ulong.TryParse(file.Key.Split('/')[^1], out var until) && until > last.Value ? [(file.Key, [])] : []);
        }

        return changes;
    }
}

/// <summary>A deployment as a repair plan reads it.</summary>
/// <param name="Folder">Null if the logs are in a bucket.</param>
/// <param name="Inspect">Reads the logs under the given metadata, which may include planned changes.</param>
internal sealed record RepairSource(MetaRange Metadata, IObjectStore Objects, IDisk? Folder, Func<MetaRange, LogInspector> Inspect)
{
    public LogInspector Logs => Inspect(Metadata);

    /// <summary>The deployment as it would be after these changes.</summary>
    public RepairSource After(IEnumerable<RepairStep> steps)
    {
        var entries = Metadata.Entries.ToDictionary(entry => entry.Key);
        foreach (var put in steps.SelectMany(step => step.Records).Cast<MetaOperation.Put>())
        {
            entries[put.Key] = new(put.Key, put.Value, Metadata.Revision, Metadata.Revision, Version: 1, Lease: 0);
        }

        return this with { Metadata = new([.. entries.Values.OrderBy(e => e.Key, StringComparer.Ordinal)], Metadata.Revision) };
    }
}
