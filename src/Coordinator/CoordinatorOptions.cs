using System.ComponentModel.DataAnnotations;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments.Compaction;

namespace MiniMilvus.Coordinator;

/// <summary>Settings of the coordinator (configuration section <c>Coordinator</c>).</summary>
public sealed record CoordinatorOptions
{
    private readonly int? _pChannels;

    /// <summary>Physical channels, each one Woodpecker log. The server adjusts it by <see cref="Channels.ChannelCount"/>.</summary>
    public int PChannels { get => _pChannels ?? 2; init => _pChannels = value; }

    internal bool IsPChannelsSet => _pChannels is not null;

    /// <summary>The prefix of their names, as in Milvus.</summary>
    public string PChannelPrefix { get; init; } = "by-dev-rootcoord-dml";

    /// <summary>Waits while another coordinator has the metadata, and takes over when that one ends; else the start is refused.</summary>
    public bool EnableActiveStandby { get; init; }

    /// <summary>How long a node, or a coordinator with etcd and a standby, may be silent before another takes over its work.</summary>
    [TimeRange("00:00:02", "00:00:10")]
    public TimeSpan FailoverTimeout { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>
    /// How far ahead of the clock timestamps are persisted: one write per window, not per grant. After a restart grants run ahead by so
    /// much at most, and a little more for each restart that follows at once.
    /// </summary>
    public TimeSpan TimestampWindow { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>Ids persisted ahead at a time.</summary>
    public long IdWindow { get; init; } = 1_000_000;

    /// <summary>How long a DDL step may take to reach the logs of its shards.</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan DdlTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a drop waits until what the collection leaves is gone, too.</summary>
    [TimeRange("00:00:00", TimeRangeAttribute.TimerMax)]
    public TimeSpan DropPatience { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>What a compaction that is asked for comes to; the sections <c>DataCoord</c> and <c>Common</c>.</summary>
    public CompactionOptions Compaction { get; init; } = new();

    public RetentionOptions Retention { get; init; } = new();

    /// <summary>The number of collections in all databases. Every process keeps their catalog records in memory.</summary>
    [Range(1, int.MaxValue)]
    public int CollectionsMax { get; init; } = 65_536;

    // The server takes these limits from the section Proxy. Only the coordinator can enforce them against concurrent changes.
    internal int ShardsMax { get; init; } = 16;
    internal int FieldsMax { get; init; } = 64;
    internal int DimMax { get; init; } = 32_768;
    internal int PartitionsMax { get; init; } = 1024;

    /// <summary>The number of snapshots that one collection may have.</summary>
    public int SnapshotsMax { get; init; } = 128;
}
