namespace MiniMilvus.Course;

// Chapter 14.

/// <summary>The log of your chapters 1 to 6, already recovered.</summary>
public interface IChangeLog
{
    /// <summary>Gives the change a timestamp, and returns that when it is durable. After an exception, the process exits.</summary>
    Task<long> WriteAsync(Change change);

    /// <summary>Starts a reader, which passes on every insert, delete and tick above <paramref name="after"/>, once and in order.</summary>
    void Follow(long after, Action<Change> apply);

    /// <summary>Asks the sequencer for a tick. There is no reply, and the signal may be lost.</summary>
    void Signal();
}

/// <param name="ChangesMax">A seal is due when this many inserts and deletes are above the checkpoint.</param>
public sealed record SealPolicy(int ChangesMax);

/// <summary>One process that feeds both nodes of chapter 11 from the log, runs their jobs, and serves Strong searches.</summary>
/// <remarks>
/// <see cref="IChangeLog"/>, <see cref="ILifecycleDataNode"/>, <see cref="ILifecycleQueryNode"/>, <see cref="ISealedStorage"/>,
/// <see cref="SealPolicy"/>, <see cref="ISafeTime"/>, <see cref="IOracle"/>.
/// </remarks>
[Chapter(14)]
public interface IDatabase
{
    /// <summary>Called first. Completes when the other methods may be called, and leaves the background work running.</summary>
    Task OpenAsync();

    /// <summary>As <see cref="IChangeLog.WriteAsync"/>.</summary>
    Task<long> WriteAsync(Change change);

    /// <summary>The result reflects every write that was acknowledged before the call, also by an earlier process.</summary>
    Task<IReadOnlyList<Hit>> SearchAsync(VectorHandle query, int limit);
}
