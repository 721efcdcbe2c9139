using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Proxy.Errors;

/// <summary>
/// The only place that maps our errors to those of Milvus: the code (pymilvus, C#), the legacy error_code (Node, old clients) and the
/// retriable flag. Success is code 0 and error_code 0; in a failure both are non-zero.
/// </summary>
internal static class StatusMapper
{
    public const int UnexpectedCode = 65535;

    /// <summary>The call had no effect, and can be repeated.</summary>
    public const int UnavailableCode = 1;

    /// <summary>The Milvus code for a timeout. It is not retriable, because the call may have taken effect.</summary>
    public const int TimeoutCode = 10001;

    /// <summary>The Milvus code for an unimplemented feature.</summary>
    public const int NotSupportedCode = 3000;

    public const int TooLargeCode = 1102;

    public const int CollectionNotFoundCode = 100;

    public const int SchemaMismatchCode = 109;

    private const string InDoubt = "the outcome is unknown: check the result, or retry only if the operation is idempotent";

    public static Status Success() => new() { Code = 0, ErrorCode = ErrorCode.Success };

    public static Status Of(MiniMilvusException error)
    {
        var (code, legacy) = error.Kind == ErrorKind.OutcomeUnknown ? OfKind(error.Kind) : Codes(error);
        var reason = error.Kind == ErrorKind.OutcomeUnknown ? $"{error.Message}; {InDoubt}" : error.Message;
        return new Status { Code = code, ErrorCode = legacy, Reason = reason, Detail = reason, Retriable = error.IsRetriable };
    }

    public static Status Unexpected(string rpc, Exception error) => new()
    {
        Code = UnexpectedCode,
        ErrorCode = ErrorCode.UnexpectedError,
        Reason = $"{rpc}: unexpected {error.GetType().Name}: {error.Message}",
    };

    private static (int Code, ErrorCode Legacy) Codes(MiniMilvusException error) => error.Reason switch
    {
        ErrorReason.NotReady => (UnavailableCode, ErrorCode.NotReadyServe),
        ErrorReason.DiskFull => (7, ErrorCode.UnexpectedError),
        ErrorReason.RateLimited => (8, ErrorCode.RateLimit),
        ErrorReason.DeniedByAdministrator => (9, ErrorCode.ForceDeny),
        ErrorReason.CollectionNotFound => (CollectionNotFoundCode, ErrorCode.CollectionNotExists),
        ErrorReason.CollectionNotLoaded => (101, ErrorCode.UnexpectedError),
        ErrorReason.TooManyCollections => (102, ErrorCode.UnexpectedError),
        ErrorReason.CollectionNotFullyLoaded => (103, ErrorCode.UnexpectedError),
        ErrorReason.IllegalSchema => (105, ErrorCode.UnexpectedError),
        ErrorReason.SchemaMismatch => (SchemaMismatchCode, ErrorCode.SchemaMismatch),
        ErrorReason.PartitionNotFound => (200, ErrorCode.MetaFailed),
        ErrorReason.PartitionNotLoaded => (201, ErrorCode.UnexpectedError),
        ErrorReason.CapacityExceeded => (250, ErrorCode.UnexpectedError),
        ErrorReason.ResourceGroupNotFound => (300, ErrorCode.UnexpectedError),
        ErrorReason.ResourceGroupAlreadyExists => (301, ErrorCode.UnexpectedError),
        ErrorReason.TooManyResourceGroups => (302, ErrorCode.UnexpectedError),
        ErrorReason.IllegalResourceGroup => (303, ErrorCode.UnexpectedError),
        ErrorReason.TooFewNodes => (304, ErrorCode.UnexpectedError),
        ErrorReason.ChannelNotFound => (500, ErrorCode.UnexpectedError),
        ErrorReason.SegmentNotFound => (600, ErrorCode.SegmentNotFound),
        ErrorReason.SegmentLoadFailed => (604, ErrorCode.UnexpectedError),
        ErrorReason.IndexNotFound => (700, ErrorCode.IndexNotExist),
        ErrorReason.IndexNotSupported => (701, ErrorCode.UnexpectedError),
        ErrorReason.IndexAlreadyExists => (702, ErrorCode.UnexpectedError),
        ErrorReason.DatabaseNotFound => (800, ErrorCode.UnexpectedError),
        ErrorReason.NodeNotFound => (901, ErrorCode.UnexpectedError),
        ErrorReason.InvalidParameter => (1100, ErrorCode.IllegalArgument),
        ErrorReason.NotAllowedBySchema => (1100, ErrorCode.UnexpectedError), // The Node SDK sees only error_code, which matches Milvus.
        ErrorReason.CollectionAlreadyExists => (1100, ErrorCode.IllegalArgument),
        ErrorReason.PartitionAlreadyExists => (1100, ErrorCode.IllegalArgument),
        ErrorReason.DatabaseAlreadyExists => (1100, ErrorCode.IllegalArgument),
        ErrorReason.MessageTooLarge => (TooLargeCode, ErrorCode.IllegalArgument),
        ErrorReason.AliasNotFound => (1600, ErrorCode.UnexpectedError),
        ErrorReason.AliasNameConflict => (1601, ErrorCode.UnexpectedError),
        ErrorReason.AliasAlreadyExists => (1602, ErrorCode.UnexpectedError),
        ErrorReason.FieldNotFound => (1700, ErrorCode.UnexpectedError),
        ErrorReason.ImportFailed => (2100, ErrorCode.UnexpectedError),
        ErrorReason.SnapshotNotFound => (2600, ErrorCode.UnexpectedError),
        ErrorReason.SnapshotPinned => (2601, ErrorCode.UnexpectedError),
        ErrorReason.NotSupported => (NotSupportedCode, ErrorCode.UnexpectedError),
        ErrorReason.HistoryNotRetained => (1100, ErrorCode.IllegalArgument),
        ErrorReason.RowsPurged => (UnavailableCode, ErrorCode.NotReadyServe),
        ErrorReason.PartlyApplied => OfKind(error.Kind), // Not the failed shard's own code, on which an SDK might send all rows again.
        _ => OfKind(error.Kind),
    };

    private static (int Code, ErrorCode Legacy) OfKind(ErrorKind kind) => kind switch
    {
        ErrorKind.Invalid => (1100, ErrorCode.IllegalArgument),
        ErrorKind.Unavailable or ErrorKind.Fenced => (UnavailableCode, ErrorCode.NotReadyServe),
        ErrorKind.OutcomeUnknown => (TimeoutCode, ErrorCode.UnexpectedError),
        _ => (UnexpectedCode, ErrorCode.UnexpectedError),
    };
}
