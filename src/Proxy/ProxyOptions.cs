using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy;

/// <summary>The proxy's numbers. Defaults are Milvus's where it has one.</summary>
public sealed record ProxyOptions
{
    /// <summary>What GetVersion and Connect report: the Milvus whose protocol this speaks.</summary>
    public string Version { get; init; } = "v2.6.4";

    /// <summary>A log message's bytes at most; a larger insert becomes a transaction of several.</summary>
    public int MessageBytesMax { get; init; } = 4 << 20;

    /// <summary>The bytes of one request's rows at most.</summary>
    public long RequestBytesMax { get; init; } = 256L << 20;

    /// <summary>How long an append may take, retries included.</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan AppendTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How many owners may refuse an append or signal, each of which certainly had no effect, before it is given up.</summary>
    public int AppendAttemptsMax { get; init; } = 8;

    /// <summary>The pause before a timetick signal is sent again to an owner that did not answer.</summary>
    public TimeSpan SignalRetryDelay { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a search or query may take.</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>A search or query that takes this long is logged.</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan SlowReadTime { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a read waits for another query node when none of a shard's answers.</summary>
    internal TimeSpan ReplicaWait { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long a DDL command may take, until the catalog shows it.</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan DdlTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How far behind a Bounded read may be.</summary>
    public TimeSpan GracefulTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A guarantee timestamp further ahead of the oracle's time than this is refused (Q1).</summary>
    public TimeSpan GuaranteeAheadMax { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>limit + offset of a search or query at most.</summary>
    public int ResultWindowMax { get; init; } = 16384;

    /// <summary>Query vectors of one search at most.</summary>
    public int QueriesMax { get; init; } = 16384;

    /// <summary>Rows of a query without a limit, and rows that a delete by expression may match, at most.</summary>
    public int UnlimitedRowsMax { get; init; } = 1_000_000;

    /// <summary>Searches of one hybrid search at most.</summary>
    public int SubSearchesMax { get; init; } = 1024;

    /// <summary>Files of one import at most.</summary>
    public int ImportFilesMax { get; init; } = 1024;

    /// <summary>The bytes of one of them at most.</summary>
    public long ImportFileBytesMax { get; init; } = 16L << 30;

    /// <summary>Imports that one proxy carries out at a time; the others wait.</summary>
    public int ImportsAtOnce { get; init; } = 2;

    /// <summary>How often an import says how far it has come, and that its proxy lives.</summary>
    internal TimeSpan ImportReportInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>How long it may say nothing before another proxy begins it anew.</summary>
    internal TimeSpan ImportLease { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>An import that is interrupted goes on behind the files that were done so long after it began, or after the last such
    /// time. Each has its own part of the partition.</summary>
    internal TimeSpan ImportKeepInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How often an import is begun at most.</summary>
    internal int ImportAttemptsMax { get; init; } = 10;

    /// <summary>Open subscription streams per proxy.</summary>
    public int SubscribersMax { get; init; } = 256;

    /// <summary>Named subscriptions per collection.</summary>
    public int SubscriptionsMax { get; init; } = 64;

    /// <summary>A subscriber whose position is older than this no longer holds back truncation (C5).</summary>
    [TimeRange("00:00:00", "365.00:00:00")]
    public TimeSpan SubscriptionHoldTime { get; init; } = TimeSpan.FromDays(1);

    /// <summary>How long the log is kept for a token after it was sent, even without a named subscription.</summary>
    [TimeRange("00:00:00", "1.00:00:00")]
    public TimeSpan SubscriptionResumeWindow { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Log bytes queued for one subscriber. Each of its pchannels may exceed its share by one transaction (C4).</summary>
    internal long SubscriberBufferBytes { get; init; } = 4 << 20;

    internal TimeSpan WatermarkInterval { get; init; } = TimeSpan.FromSeconds(1);

    internal TimeSpan SubscriberReportInterval { get; init; } = TimeSpan.FromSeconds(5);

    public int ShardsMax { get; init; } = 16;
    public int FieldsMax { get; init; } = 64;
    public int VectorFieldsMax { get; init; } = 10;
    public int PartitionsMax { get; init; } = 1024;
    public int DimMin { get; init; } = 2;
    public int DimMax { get; init; } = 32768;
    public int VarCharBytesMax { get; init; } = 65535;
    public int JsonBytesMax { get; init; } = 65536;
    public int ArrayCapacityMax { get; init; } = 4096;
    public int NameLengthMax { get; init; } = 255;

    /// <summary>A flushed segment with fewer rows is searched exactly and counts as indexed without an index file.</summary>
    public long IndexRowsMin { get; init; } = 1024;
}
