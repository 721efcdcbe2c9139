using System.Buffers;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Storage;

/// <summary>
/// Ties a deployment's metadata to the storage of its logs and segments. Otherwise, a missing mount or a mistyped bucket would look like a
/// set of empty logs, and their ends would be decided accordingly, permanently (W4).
/// <para>
/// The version of the mark in the metadata is the cluster version. Every release rejects a mark that is newer than itself, so an older
/// coordinator cannot take over an upgraded cluster.
/// </para>
/// </summary>
public static class DeploymentMark
{
    public const string MetaKey = "deployment";
    public const string ObjectKey = "deployment.json";

    /// <summary>Marks a place that is used for the first time; afterwards requires that metadata and place belong together.</summary>
    /// <param name="place">The place as messages name it.</param>
    /// <param name="newId">What to call the deployment if it has no id yet.</param>
    /// <param name="lacksLogs">Asked before a place is marked: whether it has nothing of logs that the metadata knows. A deployment of
    /// before there were marks is as easily missed as any.</param>
    /// <exception cref="MiniMilvusException">Invalid: they do not; nothing must be read or written there. Unavailable: one of them does not
    /// answer.</exception>
    public static async ValueTask RequireAsync(IMetaStore meta, IObjectStore objects, string place, string newId,
        Func<CancellationToken, ValueTask<bool>> lacksLogs, CancellationToken ct)
    {
        // Read the storage first, because the metadata is written first.
        var there = await FindAsync(objects, ct);
        if (there is not null && FindMismatch(there, await meta.RangeAsync(MetaKey, ct), place) is { } mismatch)
        {
            throw mismatch.ToError();
        }

        if (await FindAsync(meta, ct) is null)
        {
            await meta.TransactAsync(
                [MetaCompare.IsAbsent(MetaKey)], [new MetaOperation.Put(MetaKey, new Mark(newId, IsPlaced: false).Encode())], ct);
        }

        var known = await FindAsync(meta, ct)
            ?? throw MiniMilvusException.Unavailable(
                $"metadata {MetaKey}: expected the deployment's id, which was just written, found nothing");
        there ??= await FindAsync(objects, ct);
        if (there is null && known.IsPlaced)
        {
            throw Refused($"{place} has no {ObjectKey}", $"the storage of deployment {known.Id}, according to the metadata. "
                + "Check that the folder is mounted and the bucket name and root path are correct.");
        }

        if (there is not null && there.Id != known.Id)
        {
            throw Refused($"{place} belongs to deployment {there.Id}", $"the storage of deployment {known.Id}, according to the metadata");
        }

        if (!known.IsPlaced)
        {
            if (there is null && await lacksLogs(ct))
            {
                throw Refused($"{place} is empty",
                    "the logs listed in the metadata. Check that the folder is mounted and the bucket name and root path are correct.");
            }

            var placed = (known with { IsPlaced = true }).Encode();
            await objects.PutAsync(ObjectKey, new ReadOnlySequence<byte>(placed), PutCondition.Always, ct);
            await meta.TransactAsync([], [new MetaOperation.Put(MetaKey, placed)], ct); // whoever else does so writes the same
        }
    }

    /// <summary>The deployment that a metadata store belongs to; null when it has no place for its data yet.</summary>
    public static async ValueTask<string?> FindIdAsync(IMetaStore meta, CancellationToken ct) => (await FindAsync(meta, ct))?.Id;

    /// <summary>Raises the cluster version to that of this release. Only the active coordinator may call it.</summary>
    internal static async ValueTask RaiseVersionAsync(IMetaStore meta, Mark mark, CancellationToken ct) =>
        await meta.TransactAsync([], [new MetaOperation.Put(MetaKey, (mark with { Version = ProtocolVersion.Current }).Encode())], ct);

    /// <summary>Returns null if this is the current copy of the metadata of the deployment that marked the storage.</summary>
    internal static MetadataProblem? FindMismatch(Mark stored, MetaRange metadata, string place)
    {
        var known = Find(metadata);
        var id = known?.Id;
        if ((id is null || id == stored.Id) && MetadataMove.FindProblem(stored.Move, known?.Move) is { } moved)
        {
            return new(moved, IsMove: true);
        }

        return id == stored.Id ? null : new($"storage: {place} belongs to deployment {stored.Id}" + (id is null
            ? ", which is unknown to this metadata store: the metadata is missing, or this is the wrong folder, bucket or root path"
            : $"; expected the storage of deployment {id}, according to the metadata"));
    }

    internal static Mark? Find(MetaRange metadata) =>
        metadata.Entries.FirstOrDefault(e => e.Key == MetaKey) is { } entry ? Mark.Decode(entry.Value.Span, $"metadata {MetaKey}") : null;

    internal static async ValueTask<Mark?> FindAsync(IMetaStore meta, CancellationToken ct) =>
        await meta.GetAsync(MetaKey, ct) is { } entry ? Mark.Decode(entry.Value.Span, $"metadata {MetaKey}") : null;

    internal static async ValueTask<Mark?> FindAsync(IObjectStore objects, CancellationToken ct)
    {
        try
        {
            return Mark.Decode((await objects.GetAsync(ObjectKey, ct)).Span, ObjectKey);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.NotFound)
        {
            return null;
        }
    }

    private static MiniMilvusException Refused(string found, string expected) =>
        MiniMilvusException.Invalid($"storage: {found}; expected {expected}");

    /// <param name="IsPlaced">The place has been marked; in the mark itself always true.</param>
    internal sealed record Mark(string Id, bool IsPlaced, int Version = ProtocolVersion.Current)
    {
        /// <summary>The last move that involved this copy of the metadata. In the storage, the last one that was decided.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public MetadataMove? Move { get; init; }

        [JsonIgnore]
        public bool IsInactive => Move is { State: not CopyState.Active };

        public byte[] Encode() => VersionedJson.Encode(this);

        public static Mark Decode(ReadOnlySpan<byte> bytes, string where)
        {
            // A later version is reported below, as a process that is too old and not as corruption.
            var mark = VersionedJson.Decode<Mark>(
                bytes, $"{where}, a deployment's mark", m => Math.Min(m.Version, ProtocolVersion.Current), ProtocolVersion.Current);
            return mark.Version <= ProtocolVersion.Current ? mark : throw MiniMilvusException.Invalid(
                $"{where}: expected cluster version {ProtocolVersion.Current} or earlier, found {mark.Version}; upgrade this process");
        }
    }
}
