namespace MiniMilvus.Course;

// The interfaces that you implement, in the order of the chapters. A class gets what it needs through its constructor, whose parameters
// are matched by type; the remarks list what is available. Every constructor may also ask for an IClock.

[AttributeUsage(AttributeTargets.Interface)]
public sealed class ChapterAttribute(int number) : Attribute
{
    public int Number => number;
}

/// <summary>A file of records that survives crashes. A record is one line of printable ASCII text.</summary>
/// <remarks><see cref="Disk"/>, and the file's name as a string.</remarks>
[Chapter(1)]
public interface IRecordFile
{
    /// <summary>
    /// Called first. Returns the records in order, after making them durable. Removes a torn tail, but never truncates an intact file.
    /// Throws <see cref="InvalidDataException"/> and changes nothing if any byte before the last record is damaged.
    /// </summary>
    Task<IReadOnlyList<string>> RecoverAsync();

    /// <summary>Completes when the record is durable. Calls do not overlap, and none follows one that failed.</summary>
    Task AppendAsync(string record);
}

/// <summary>Lets many callers share a log that takes one append at a time.</summary>
/// <remarks><see cref="IAppender"/>.</remarks>
[Chapter(2)]
public interface IGroupCommit
{
    /// <summary>Completes when this message and all earlier ones are durable. Any exception also fails all later calls.</summary>
    Task AppendAsync(Message message);
}

/// <summary>Follows the log.</summary>
/// <remarks><see cref="Tail"/>.</remarks>
[Chapter(3)]
public interface ITailer
{
    /// <summary>Runs forever. Passes every message with a timestamp above <paramref name="after"/> on, once and in order.</summary>
    Task RunAsync(long after, Action<Message> apply);
}

/// <summary>Rows in memory.</summary>
[Chapter(3)]
public interface ISegment
{
    /// <summary>Takes inserts and deletes, in the order of their timestamps.</summary>
    void Apply(Message message);

    /// <summary>The rows that existed at timestamp <paramref name="at"/>, nearest first by Euclidean distance.</summary>
    IReadOnlyList<Hit> Search(Vector2 query, int limit, long at);
}

/// <summary>The only writer of the log.</summary>
/// <remarks><see cref="IOracle"/>, <see cref="IGroupCommit"/>, <see cref="PublishTick"/>.</remarks>
[Chapter(4)]
public interface ISequencer
{
    /// <summary>Gives the message a timestamp and appends it. Returns the timestamp when the message is durable.</summary>
    Task<long> WriteAsync(Message message);

    /// <summary>A signal has arrived: a reader is waiting for a tick.</summary>
    Task SignalAsync();
}

/// <summary>How far the query node has applied the log.</summary>
[Chapter(4)]
public interface ISafeTime
{
    /// <summary>Every message up to this timestamp has been applied. The timestamps only increase.</summary>
    void Advance(long timestamp);

    /// <summary>Completes when the safe time is at least this timestamp.</summary>
    Task WaitAsync(long timestamp);
}

/// <summary>Serves searches at Strong consistency.</summary>
/// <remarks><see cref="IOracle"/>, <see cref="ISafeTime"/>, <see cref="SendSignal"/>, <see cref="SearchAt"/>.</remarks>
[Chapter(4)]
public interface IProxy
{
    /// <summary>The result reflects every write that was acknowledged before the call.</summary>
    Task<IReadOnlyList<Hit>> SearchAsync(Vector2 query, int limit);
}

/// <summary>Moves messages from the log into files.</summary>
/// <remarks><see cref="SegmentFiles"/>, <see cref="Catalog"/>, <see cref="TruncateLog"/>.</remarks>
[Chapter(5)]
public interface IDataNode
{
    /// <summary>Takes the inserts and deletes above the catalog's checkpoint, in order, also while a flush is in progress.</summary>
    void Apply(Message message);

    /// <summary>Persists the messages applied so far and truncates the log. Calls do not overlap. A failed flush loses nothing.</summary>
    Task FlushAsync();
}

/// <summary>Searches the sealed segments from files together with the growing segment from the log.</summary>
/// <remarks><see cref="SegmentFiles"/>, <see cref="Catalog"/>, and a <c>Func&lt;ISegment&gt;</c> that creates an empty segment.</remarks>
[Chapter(5)]
public interface IQueryNode
{
    /// <summary>The number of rows in the growing segment.</summary>
    int GrowingRows { get; }

    /// <summary>Takes inserts and deletes from the log, in order. The log may be ahead of the catalog or behind it.</summary>
    void Apply(Message message);

    /// <summary>Replaces growing rows by the catalog's new files. Called at startup and after each flush; calls do not overlap.</summary>
    Task HandOffAsync();

    IReadOnlyList<Hit> Search(Vector2 query, int limit, long at);
}

/// <summary>Makes this server the owner of the log.</summary>
/// <remarks><see cref="LogMetadata"/>, <see cref="ISegmentStore"/>.</remarks>
[Chapter(6)]
public interface ITakeover
{
    /// <summary>
    /// Returns the state that it has stored, which has this epoch and no open segment. Every server has its own epoch. Throws
    /// <see cref="FencedException"/> if a server with a higher epoch got there first.
    /// </summary>
    Task<LogState> TakeOverAsync(long epoch);
}

/// <summary>Where log segments are stored. Only one owner ever appends to a segment, one record at a time.</summary>
public interface ISegmentStore
{
    /// <summary>Completes when the record is durable and certain to be counted by any fence. Indexes start at 0 in each segment.</summary>
    Task AppendAsync(string segment, int index, string record);

    /// <summary>Stops the segment's owner and returns a number of records that are durable, including all acknowledged ones.</summary>
    Task<int> FenceAsync(string segment);

    /// <summary>Exactly the first <paramref name="length"/> records of a closed segment.</summary>
    Task<IReadOnlyList<string>> ReadAsync(string segment, int length);

    /// <summary>Deletes the records of a closed segment. If it was fenced, it stays fenced.</summary>
    Task DeleteAsync(string segment, int length);
}

/// <summary>Segments on a disk that all servers share.</summary>
/// <remarks><see cref="Disk"/>, and a <c>Func&lt;string, IRecordFile&gt;</c> that gives the record file of a name.</remarks>
[Chapter(6)]
public interface IDiskSegments : ISegmentStore;

/// <summary>Segments in object storage. A request that times out gets at least five attempts; then the call may throw.</summary>
/// <remarks><see cref="Bucket"/>; for the starter, <see cref="IDiskSegments"/>.</remarks>
[Chapter(7)]
public interface IObjectSegments : ISegmentStore;

/// <summary>Segments on three log stores. Everything must work while any one of them is down.</summary>
/// <remarks>An <c>IReadOnlyList&lt;LogStore&gt;</c>; for the starter, <see cref="IObjectSegments"/>.</remarks>
[Chapter(8)]
public interface IQuorumSegments : ISegmentStore;
