namespace MiniMilvus.Core.Errors;

/// <summary>
/// The condition behind a failure. Proxy/Errors maps it to a Milvus code. Its number is sent between processes, so add new ones at the end.
/// </summary>
public enum ErrorReason
{
    Unspecified,
    InvalidParameter,
    CollectionNotFound,
    CollectionAlreadyExists,
    CollectionNotLoaded,
    CollectionNotFullyLoaded,
    IllegalSchema,
    SchemaMismatch,
    PartitionNotFound,
    PartitionAlreadyExists,
    FieldNotFound,
    IndexNotFound,
    IndexAlreadyExists,
    IndexNotSupported,
    SegmentNotFound,
    DatabaseNotFound,
    DatabaseAlreadyExists,
    AliasNotFound,
    AliasAlreadyExists,
    AliasNameConflict,
    NotReady,
    RateLimited,
    DiskFull,
    CapacityExceeded,
    MessageTooLarge,
    NotSupported,
    ChannelNotFound,
    SegmentLoadFailed,

    /// <summary>A compaction has purged rows that were visible at the timestamp of a read. A later timestamp can be read.</summary>
    RowsPurged,

    /// <summary>A position of the log below the first that remains.</summary>
    Truncated,

    /// <summary>A read of a partition that is not loaded, of a collection that is.</summary>
    PartitionNotLoaded,

    /// <summary>A database has as many collections as it may.</summary>
    TooManyCollections,

    /// <summary>An import that there is not.</summary>
    ImportFailed,

    ResourceGroupNotFound,

    /// <summary>A resource group of that name asks for something else.</summary>
    ResourceGroupAlreadyExists,
    TooManyResourceGroups,
    IllegalResourceGroup,

    /// <summary>A resource group has fewer query nodes than a request needs.</summary>
    TooFewNodes,

    /// <summary>A query node that there is not, or not where the request expects it.</summary>
    NodeNotFound,

    /// <summary>A property of the database denies the operation.</summary>
    DeniedByAdministrator,

    /// <summary>The collection's schema rules the operation out.</summary>
    NotAllowedBySchema,

    SnapshotNotFound,
    SnapshotPinned,

    /// <summary>A snapshot or fork names a time before the history that its collection retains.</summary>
    HistoryNotRetained,

    /// <summary>The owner of a log no longer knows whether it has applied a repeated write. Asking again cannot help.</summary>
    CannotDeduplicate,

    /// <summary>Some shards have applied a write and others have not. It must not be retried automatically.</summary>
    PartlyApplied,
}
