using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Catalog;

/// <summary>Values of the catalog's keys: JSON of the records in Core, numbers as text.</summary>
public static class CatalogCodec
{
    /// <summary>A collection's record lists all its partitions, and every DDL step and segment commit reads it.</summary>
    private static readonly ConditionalWeakTable<MetaEntry, CollectionRecord> s_decodedCollections = [];

    public static ReadOnlyMemory<byte> Encode(DatabaseRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.DatabaseRecord);

    public static ReadOnlyMemory<byte> Encode(CollectionRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.CollectionRecord);

    public static ReadOnlyMemory<byte> Encode(AccessRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.AccessRecord);

    public static ReadOnlyMemory<byte> Encode(AliasRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.AliasRecord);

    public static ReadOnlyMemory<byte> Encode(SegmentRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.SegmentRecord);

    public static ReadOnlyMemory<byte> Encode(DeleteFileRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.DeleteFileRecord);

    public static ReadOnlyMemory<byte> Encode(CompactionRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.CompactionRecord);

    public static ReadOnlyMemory<byte> Encode(ImportRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.ImportRecord);

    public static ReadOnlyMemory<byte> Encode(SnapshotRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.SnapshotRecord);

    public static ReadOnlyMemory<byte> Encode(ChannelCheckpoint record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.ChannelCheckpoint);

    public static ReadOnlyMemory<byte> Encode(LogCheckpoint record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.LogCheckpoint);

    public static ReadOnlyMemory<byte> Encode(ChannelAssignment record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.ChannelAssignment);

    public static ReadOnlyMemory<byte> Encode(NodeSession record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.NodeSession);

    public static ReadOnlyMemory<byte> Encode(ShardReplicas record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.ShardReplicas);

    public static ReadOnlyMemory<byte> Encode(SubscriptionRecord record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.SubscriptionRecord);

    public static ReadOnlyMemory<byte> Encode(ResourceGroups record) =>
        JsonSerializer.SerializeToUtf8Bytes(record, CatalogJson.Default.ResourceGroups);

    public static ReadOnlyMemory<byte> Encode(long number) => Encoding.ASCII.GetBytes(number.ToString(CultureInfo.InvariantCulture));

    public static DatabaseRecord Database(MetaEntry entry) => Decode(entry, CatalogJson.Default.DatabaseRecord);

    public static CollectionRecord Collection(MetaEntry entry) =>
        s_decodedCollections.GetValue(entry, static stored => Decode(stored, CatalogJson.Default.CollectionRecord));

    public static AccessRecord Access(MetaEntry entry) => InitialGrants.RemoveFrom(Decode(entry, CatalogJson.Default.AccessRecord));

    public static AliasRecord Alias(MetaEntry entry) => Decode(entry, CatalogJson.Default.AliasRecord);

    public static SegmentRecord Segment(MetaEntry entry) => Decode(entry, CatalogJson.Default.SegmentRecord);

    public static DeleteFileRecord DeleteFile(MetaEntry entry) => Decode(entry, CatalogJson.Default.DeleteFileRecord);

    public static CompactionRecord Compaction(MetaEntry entry) => Decode(entry, CatalogJson.Default.CompactionRecord);

    public static ImportRecord Import(MetaEntry entry) => Decode(entry, CatalogJson.Default.ImportRecord);

    public static SnapshotRecord Snapshot(MetaEntry entry) => Decode(entry, CatalogJson.Default.SnapshotRecord);

    public static ChannelCheckpoint Checkpoint(MetaEntry entry) => Decode(entry, CatalogJson.Default.ChannelCheckpoint);

    public static LogCheckpoint LogCheckpoint(MetaEntry entry) => Decode(entry, CatalogJson.Default.LogCheckpoint);

    public static ChannelAssignment Assignment(MetaEntry entry) => Decode(entry, CatalogJson.Default.ChannelAssignment);

    public static NodeSession Session(MetaEntry entry) => Decode(entry, CatalogJson.Default.NodeSession);

    public static ShardReplicas Replicas(MetaEntry entry) => Decode(entry, CatalogJson.Default.ShardReplicas);

    public static SubscriptionRecord Subscription(MetaEntry entry) =>
        Decode(entry, CatalogJson.Default.SubscriptionRecord) with { CreateRevision = entry.CreateRevision };

    public static ResourceGroups ResourceGroups(MetaEntry entry) => Decode(entry, CatalogJson.Default.ResourceGroups);

    public static long Number(MetaEntry entry) =>
        long.TryParse(entry.Value.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw MiniMilvusException.Corrupted($"metadata key '{entry.Key}' at revision {entry.ModRevision}: expected a number, "
                + $"found {entry.Value.Length} invalid bytes");

    private static T Decode<T>(MetaEntry entry, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(entry.Value.Span, type)
                ?? throw MiniMilvusException.Corrupted(
                    $"metadata key '{entry.Key}' at revision {entry.ModRevision}: expected {typeof(T).Name}, found null");
        }
        catch (Exception e) when (e is JsonException or NotSupportedException)
        {
            throw MiniMilvusException.Corrupted(
                $"metadata key '{entry.Key}' at revision {entry.ModRevision}: expected {typeof(T).Name}: {e.Message}", e);
        }
    }
}
