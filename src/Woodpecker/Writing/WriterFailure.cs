using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Woodpecker.Writing;

/// <summary>Maps a writer's failure to the error that its callers see.</summary>
internal static class WriterFailure
{
    public static MiniMilvusException From(string log, Term term, Exception cause) => cause switch
    {
        MiniMilvusException known => known,
        IOException disk => DiskErrors.ToUnavailable(
            disk, $"log '{log}', writer of term {term}: stopped because its disk failed; unacknowledged entries may or may not be durable"),
        _ => MiniMilvusException.Internal($"log '{log}', writer of term {term}: {cause.Message}", cause),
    };

    /// <summary>
    /// Returns the error for entries that were being written when the writer failed. They may have reached the log, so Unavailable, which
    /// promises that nothing was written, becomes OutcomeUnknown.
    /// </summary>
    public static MiniMilvusException InDoubt(Exception failure) => failure switch
    {
        MiniMilvusException { Kind: ErrorKind.Unavailable } e => new MiniMilvusException(ErrorKind.OutcomeUnknown, e.Reason, e.Message, e),
        MiniMilvusException e => e,
        _ => MiniMilvusException.OutcomeUnknown(failure.Message, failure),
    };
}
