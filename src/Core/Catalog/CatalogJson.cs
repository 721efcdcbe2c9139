using System.Text.Json.Serialization;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// JSON of catalog records: source-generated, so that shapes are fixed at build time. What is promised is there: a null or an absent
/// parameter is refused. An absent init-only property gets its type's default and not its initializer's value, so their accessors fill that
/// in.
/// </summary>
[
    JsonSourceGenerationOptions(WriteIndented = false, UseStringEnumConverter = true, RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(CollectionSchema))]
[JsonSerializable(typeof(CollectionRecord))]
[JsonSerializable(typeof(DatabaseRecord))]
[JsonSerializable(typeof(AccessRecord))]
[JsonSerializable(typeof(AliasRecord))]
[JsonSerializable(typeof(SegmentRecord))]
[JsonSerializable(typeof(DeleteFileRecord))]
[JsonSerializable(typeof(CompactionRecord))]
[JsonSerializable(typeof(ImportRecord))]
[JsonSerializable(typeof(SnapshotRecord))]
[JsonSerializable(typeof(ChannelCheckpoint))]
[JsonSerializable(typeof(LogCheckpoint))]
[JsonSerializable(typeof(ChannelAssignment))]
[JsonSerializable(typeof(NodeSession))]
[JsonSerializable(typeof(ShardReplicas))]
[JsonSerializable(typeof(SubscriptionRecord))]
[JsonSerializable(typeof(ResourceGroups))]
[JsonSerializable(typeof(DdlCommand))]
[JsonSerializable(typeof(SegmentCommit))]
public sealed partial class CatalogJson : JsonSerializerContext;
