namespace MiniMilvus.Course;

/// <summary>Serves Strong searches over all shards. Writes reach the shards through other proxies.</summary>
/// <remarks><see cref="IOracle"/>, and an <c>IReadOnlyList&lt;IShard&gt;</c>.</remarks>
[Chapter(12)]
public interface IRouter
{
    /// <summary>The nearest rows of all shards as of one timestamp, which covers every write acknowledged or seen earlier.</summary>
    Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit);
}

/// <summary>The copy of one shard in the memory of one query node.</summary>
/// <remarks>
/// <see cref="FollowLog"/>, <see cref="ISafeTime"/>, the shard's <see cref="Catalog"/>, and a <c>Func&lt;IQueryNode&gt;</c> that creates an
/// empty instance of your class from chapter 5. Its handoff may throw <see cref="IOException"/> if a download fails.
/// </remarks>
[Chapter(12)]
public interface IReplica
{
    /// <summary>Called first, and runs forever. The other calls may arrive at any time afterwards.</summary>
    Task RunAsync();

    /// <summary>The shard has been flushed. Calls do not overlap each other, and may throw <see cref="IOException"/>.</summary>
    Task HandOffAsync();

    /// <summary>The shard's nearest rows as of exactly this timestamp. Waits for as long as the replica cannot know them.</summary>
    Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit, long at);
}

/// <summary>Decides, for the owner of one log, how much of that log its readers still need.</summary>
[Chapter(12)]
public interface IRetention
{
    /// <summary>A reader's latest request protects its position for at least this long, and at most twice as long.</summary>
    const int LeaseMs = 1_000;

    /// <summary>A reader has asked for the messages above this position. A query node keeps its name when it restarts.</summary>
    void Renew(string reader, long position);

    /// <summary>The highest timestamp up to which the log may now be truncated.</summary>
    long TruncationPoint(long checkpoint);
}

/// <summary>A shard, as the router sees it.</summary>
public interface IShard
{
    /// <summary>One for each query node, in the same order for every shard.</summary>
    IReadOnlyList<SearchReplica> Replicas { get; }

    /// <summary>Asks this shard's sequencer for a tick. There is no reply, and the signal may be lost.</summary>
    void Signal();

    /// <summary>The position of the last durable insert or delete in this shard's log. May throw <see cref="IOException"/>.</summary>
    Task<long> EndAsync();
}

/// <summary>
/// Calls <see cref="IReplica.SearchAsync"/> over the network. Throws <see cref="IOException"/> if the node is down or a message is lost. If
/// the node is paused, or dies after the call was sent, the task may never complete.
/// </summary>
public delegate Task<IReadOnlyList<Hit>> SearchReplica(Vector2 query, int limit, long at);

/// <summary>
/// Runs your <see cref="ITailer"/> on the shard's log, and passes on ticks too. It ends only with a <see cref="LogTruncatedException"/>.
/// </summary>
public delegate Task FollowLog(long after, Action<Message> apply);

/// <summary>The reader's next message is no longer in the log. It is in a file that the catalog lists.</summary>
public sealed class LogTruncatedException(string message) : Exception(message);
