using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Tests;

/// <summary>
/// Grants timestamps and ids, and records what nodes report. It has no catalog: a test that needs commands or commits to take effect
/// overrides those calls.
/// </summary>
public class FakeCoordinator : ICoordinator
{
    private ulong _offset;
    private long _nextId = 1000;

    /// <summary>The id that a node gets when it registers.</summary>
    public long NodeId { get; init; } = 1;

    /// <summary>The oracle's clock. The number of timestamps granted so far is added to it.</summary>
    public Func<Timestamp> Oracle { get; set; } = () => new Timestamp(1000);

    public Timestamp LastGranted { get; private set; }

    /// <summary>The only term that is granted ticks (T7).</summary>
    public Term Newest { get; set; } = new(1);

    /// <summary>Thrown once, by the next command or request for timestamps.</summary>
    public Exception? FailNext { get; set; }

    public ConcurrentQueue<SegmentCommit> Commits { get; } = [];

    public List<(PChannel Channel, LogPosition Position)> Reports { get; } = [];

    public static Func<Timestamp> OracleOf(TimeProvider time) =>
        () => Timestamp.FromUnixMilliseconds(time.GetUtcNow().ToUnixTimeMilliseconds());

    public Timestamp Now() => Grant(1).First;

    public void Advance(TimeSpan by) => Interlocked.Add(ref _offset, Timestamp.Zero.Plus(by).Value);

    public ValueTask<TimestampRange> AllocateTimestampsAsync(int count, CancellationToken ct)
    {
        ThrowIfFailing();
        return new(Grant(count));
    }

    public ValueTask<TimestampRange> AllocateTicksAsync(PChannel channel, Term term, int count, CancellationToken ct) =>
        term == Newest ? AllocateTimestampsAsync(count, ct) : throw MiniMilvusException.Fenced($"expected term {Newest}, found {term}");

    public ValueTask<long> AllocateIdsAsync(int count, CancellationToken ct) => new(NextId(count));

    public ValueTask ReportReaderPositionAsync(long nodeId, PChannel channel, LogPosition position, CancellationToken ct)
    {
        lock (Reports)
        {
            Reports.Add((channel, position));
        }

        return default;
    }

    public virtual ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
    {
        Commits.Enqueue(commit);
        return default;
    }

    public virtual ValueTask<long> RegisterAsync(string role, string address, CancellationToken ct) => new(NodeId);

    public virtual ValueTask<long> ExecuteAsync(DdlCommand command, CancellationToken ct) => throw new NotSupportedException();

    public virtual ValueTask<Term> AcquireDataChannelAsync(long nodeId, PChannel channel, CancellationToken ct) =>
        throw new NotSupportedException();

    protected long NextId(int count = 1) => Interlocked.Add(ref _nextId, count) - count;

    protected void ThrowIfFailing()
    {
        if (FailNext is { } failure)
        {
            FailNext = null;
            throw failure;
        }
    }

    private TimestampRange Grant(int count)
    {
        var range = new TimestampRange(Oracle().Plus(Interlocked.Add(ref _offset, (ulong)count) - (ulong)count), count);
        LastGranted = range.Last;
        return range;
    }
}
