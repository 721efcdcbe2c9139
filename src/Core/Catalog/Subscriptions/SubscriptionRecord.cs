using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// What consumers of a collection still need. It is either a named subscription, or one proxy's report on its connected subscribers.
/// </summary>
/// <param name="Name">A report's name starts with '~'.</param>
/// <param name="Positions">By pchannel. The log is kept from there (C5).</param>
/// <param name="ExpiresAt">From then on the record holds nothing back.</param>
public sealed record SubscriptionRecord(
    CollectionId Collection, string Name, ImmutableSortedDictionary<string, LogPosition> Positions, DateTimeOffset ExpiresAt)
{
    /// <summary>Deleted rows are kept at most this long for a snapshot that is being delivered.</summary>
    private static readonly TimeSpan s_snapshotTimeMax = TimeSpan.FromHours(1);

    /// <summary>The timestamp of the oldest snapshot that is being delivered, if any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public Timestamp? SnapshotAt { get; init; }

    /// <summary>Of a named subscription: the user who created it, or empty without authentication.</summary>
    public string Owner { get; init => field = value ?? ""; } = "";

    /// <summary>Of a named subscription: the acknowledged token.</summary>
    public string Token { get; init => field = value ?? ""; } = "";

    /// <summary>Of a named subscription: the timestamp of that token.</summary>
    public Timestamp Acknowledged { get; init; }

    /// <summary>Of a named subscription: each "database/name or alias" through which it was opened. Null if not recorded.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? OpenedAs { get; init; }

    /// <summary>Of the metadata key. It distinguishes the subscription from a dropped one with the same name.</summary>
    [JsonIgnore]
    public long CreateRevision { get; init; }

    /// <summary>The history revision of its creation, if the metadata has since moved to another store.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? OriginalRevision { get; init; }

    /// <summary>Of a report.</summary>
    public ImmutableArray<SubscriberRecord> Subscribers { get; init => field = value.IsDefault ? [] : value; } = [];

    [JsonIgnore]
    public bool IsNamed => Token.Length > 0;

    /// <summary>Lowers a compaction's horizon so that the snapshots being delivered stay readable (Q7).</summary>
    public static Timestamp KeepSnapshots(IEnumerable<SubscriptionRecord> records, Timestamp horizon) => records
        .Where(r => r.ExpiresAt.ToUnixTimeMilliseconds() > horizon.UnixMilliseconds && r.SnapshotAt > horizon.Minus(s_snapshotTimeMax))
        .Select(r => r.SnapshotAt!.Value).Append(horizon).Min();
}
