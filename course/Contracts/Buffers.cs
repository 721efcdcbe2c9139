namespace MiniMilvus.Course;

// Chapter 13. Store messages as the text of Message.Encode: the checker looks for it in the bucket and in the log stores.

/// <summary>When the messages in memory become a block, which is one object in the bucket.</summary>
/// <param name="IntervalMs">How long a message may wait for others.</param>
/// <param name="BlockMessagesMax">The size of a full block, which does not wait.</param>
/// <param name="RequestsMax">How many requests to the bucket a writer may have in flight.</param>
public sealed record FlushPolicy(int IntervalMs, int BlockMessagesMax, int RequestsMax);

/// <summary>One log segment. Its writer only appends. Each later server creates an instance of its own, and only recovers.</summary>
public interface ILogBuffer
{
    /// <summary>
    /// Completes when this message and all earlier ones are durable and certain to be recovered. Calls overlap. Throws
    /// <see cref="FencedException"/> if a recovery has stopped the writer. Any exception also fails all later messages.
    /// </summary>
    Task AppendAsync(Message message);

    /// <summary>
    /// Stops the writer, which may still be running, and returns a durable prefix of its messages. The prefix includes every message that
    /// is ever acknowledged, and every message that an earlier recovery has returned.
    /// </summary>
    Task<IReadOnlyList<Message>> RecoverAsync();
}

/// <summary>Acknowledges from the bucket. It repeats a request until the bucket answers, and all recoveries return the same.</summary>
/// <remarks>
/// <see cref="Bucket"/>, <see cref="FlushPolicy"/>, and the log segment's name as a string. For the starter,
/// <see cref="IObjectSegments"/> and <see cref="NewGroupCommit"/>.
/// </remarks>
[Chapter(13)]
public interface IMemoryBuffer : ILogBuffer;

/// <summary>Acknowledges from the log stores, and moves the messages to the bucket afterwards.</summary>
/// <remarks>
/// <see cref="IQuorumSegments"/>, <see cref="NewGroupCommit"/>, <see cref="FlushPolicy"/>, the log segment's name as a string, and an
/// <see cref="IMemoryBuffer"/> with that name and policy.
/// </remarks>
[Chapter(13)]
public interface IQuorumBuffer : ILogBuffer;

/// <summary>Creates your class of chapter 2 in front of a log.</summary>
public delegate IGroupCommit NewGroupCommit(IAppender log);
