using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Streaming;

/// <summary>The append was planned for a state that may have changed, so nothing was written. Its sender can plan it again.</summary>
public sealed record Stale(StaleCause Cause, string Message) : AppendOutcome
{
    /// <summary>For a sender that gives up.</summary>
    public MiniMilvusException ToError() => Cause switch
    {
        StaleCause.Schema => MiniMilvusException.Conflict(ErrorReason.SchemaMismatch, Message),
        StaleCause.Partition => MiniMilvusException.NotFound(ErrorReason.PartitionNotFound, Message),
        _ => MiniMilvusException.Unavailable(ErrorReason.RateLimited, Message),
    };
}
