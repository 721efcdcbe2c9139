using MiniMilvus.Core;

namespace MiniMilvus.Storage.Catalog;

/// <summary>What a metadata key stands for.</summary>
public enum CatalogKeyKind
{
    /// <summary>Not a key of the catalog: the log's, the etcd backend's own, a newer version's.</summary>
    Other,
    Database,
    Collection,
    CollectionName,
    Alias,
    Segment,
    DeleteFile,
    Compaction,
    Import,
    Checkpoint,
    Assignment,
    Session,
    Replicas,
    Term,
    Tso,
    Ids,
    Access,
    ResourceGroups,
    Snapshot,
    Subscription,
    Timeline,
    LogCheckpoint,
}
