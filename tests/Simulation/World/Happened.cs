using System.Diagnostics.Metrics;
using System.Text;

namespace MiniMilvus.Simulation.World;

/// <summary>
/// What came to pass in all worlds of this process, by the server's own log events and counts and by what the checkers saw. What is
/// required and never happened fails the run: seeds in which nothing is evicted prove nothing about eviction.
/// </summary>
internal sealed class Happened : IDisposable
{
    public const string HandoffBesideRead = "a handoff beside a running read of its collection";
    public const string TailFellBehind = "a reader at the tail fell behind the tail buffer and went on from the log";
    public const string DeleteByExpression = "rows were deleted by an expression";
    public const string AppendRepeated = "an append whose reply was lost was sent again and answered";
    public const string WriteYielded = "a write yielded to the turn of an older one";
    public const string ClockSet = "the machine's clock was set while the server ran";
    public const string MachineLost = "a server on a bucket moved to a new machine";
    public const string ExitProven = "a new container proved by a lock that its predecessor had exited";
    public const string Compacted = "segments were compacted";
    public const string TextSearch = "a BM25 search had hits";
    public const string KeyRetried = "a write with an idempotency key succeeded after an unknown outcome";
    public const string InsertResent = "an insert without an idempotency key succeeded after a lost reply";
    public const string KeyRepeated = "an idempotency key of an earlier life was recognized";
    public const string SubscriberResumed = "a subscriber resumed from its token";
    public const string SnapshotStreamed = "a subscriber received the rows of a snapshot";
    public const string DeposedLeaderAsked = "a deposed coordinator was asked for a timestamp after the standby had taken over";
    public const string DeposedLeaderWrote = "a coordinator without the lease tried to write";
    public const string ColdRead = "a read included a cold segment";
    public const string SegmentPromoted = "a cold segment became resident";
    public const string SegmentEvicted = "a resident segment was evicted";
    public const string ShardClosed = "an idle shard was closed";
    public const string ReadAtCut = "a Strong read did not wait for a pending write";
    public const string FilteredRead = "a filtered read was answered";
    public const string LogCompactionFailed = "the compaction of a log segment failed";

    public const string ImportBegunAnew = "an import that was interrupted was begun anew";
    public const string ImportFailed = "an import failed";

    /// <summary>The server's log events that count, by the name of their method in its Log.cs.</summary>
    private static readonly Dictionary<string, string> s_events = new(StringComparer.Ordinal)
    {
        ["DeletesCommitted"] = "a delete file was committed",
        ["DeletesMerged"] = "delete files were merged",
        ["ShardFailed"] = "a query node's shard failed and started over",
        ["Promoted"] = SegmentPromoted,
        ["HandedOff"] = "a handoff",
        ["Compacted"] = Compacted,
        ["IndexLoaded"] = "a sealed segment got its index",
        ["Released"] = "a segment was released",
        ["GrowingFull"] = "a shard waited for room for growing rows",
        ["ChannelTaken"] = "a streaming node took a channel over",
        ["AnotherAsked"] = "another query node was asked instead of one that failed",
        ["ShardAssigned"] = "a shard was assigned to query nodes",
        ["ShardStopped"] = "a query node let go of a shard",
        ["ImportBegunAnew"] = ImportBegunAnew,
        ["ImportFailed"] = ImportFailed,
        ["BufferEvicted"] = "a growing buffer was let go and read again",
        ["BuffersReplayedTogether"] = "evicted buffers shared a read of the log",
    };

    private static readonly Dictionary<string, string> s_counters = new(StringComparer.Ordinal)
    {
        ["minimilvus_woodpecker_gc_segments"] = "a truncated log segment was collected",
        ["minimilvus_woodpecker_slowed_appends"] = "an append was slowed",
        ["minimilvus_woodpecker_refused_appends"] = "an append was refused for want of room",
        ["minimilvus_querynode_cold_reads"] = ColdRead,
        ["minimilvus_querynode_evicted_segments"] = SegmentEvicted,
        ["minimilvus_querynode_closed_shards"] = ShardClosed,
        ["woodpecker_reader_demotions"] = "a reader fell behind the tail of its writer and went to the segments",
        ["woodpecker_compaction_segments"] = "a log segment was sealed",
        ["woodpecker_compaction_failures"] = LogCompactionFailed,
        ["woodpecker_compaction_swept_segments"] = "a sealed log segment's small blocks were deleted",
    };

    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly HashSet<Meter> _meters = [];
    private MeterListener? _listener;

    /// <summary>Over all runs of the process; a process runs one world at a time, on one thread.</summary>
    public static Happened Shared { get; } = new();

    public SortedDictionary<string, long> Counts => _counts;

    /// <summary>A world, a walk or an exploration's run begins: what is created from now on is heard.</summary>
    public void Begin()
    {
        End();
        var isNew = false;
        _listener = new MeterListener
        {
            InstrumentPublished = (instrument, listener) =>
            {
                if (isNew || instrument.Meter.Name.StartsWith("MiniMilvus.", StringComparison.Ordinal)) // of whoever began without a word
                {
                    _meters.Add(instrument.Meter);
                }

                if (isNew && s_counters.ContainsKey(instrument.Name))
                {
                    listener.EnableMeasurementEvents(instrument);
                }
            },
        };
        _listener.SetMeasurementEventCallback<long>((instrument, count, _, _) => Add(s_counters[instrument.Name], count));
        _listener.Start();
        isNew = true;
    }

    public void Add(string what, long count = 1) => _counts[what] = _counts.GetValueOrDefault(what) + count;

    public void AddIf(bool hasHappened, string what)
    {
        if (hasHappened)
        {
            Add(what);
        }
    }

    public void Logged(string? name)
    {
        if (name is not null && s_events.TryGetValue(name, out var what))
        {
            Add(what);
        }
    }

    public IReadOnlyList<string> Missing(IEnumerable<string> required) => [.. required.Where(r => !_counts.ContainsKey(r))];

    /// <summary>Forgets what happened, before another order in the same process.</summary>
    public void Clear()
    {
        End();
        _counts.Clear();
    }

    public void Dispose() => End();

    /// <summary>The meters go too: nobody disposes those of a killed process, and each one that is left makes every other dearer.</summary>
    private void End()
    {
        _listener?.Dispose();
        foreach (var meter in _meters)
        {
            meter.Dispose();
        }

        _meters.Clear();
    }

    public override string ToString() => new StringBuilder().AppendJoin('\n', _counts.Select(c => $"{c.Value,8}  {c.Key}")).ToString();
}
