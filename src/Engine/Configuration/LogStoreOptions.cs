namespace MiniMilvus.Host;

/// <summary>Of the role LogStore (docs/replication.md).</summary>
public sealed record LogStoreOptions
{
    /// <summary>
    /// The machine, rack or data centre whose loss this store shares with others: a log segment takes stores
    /// of different zones where it can.
    /// </summary>
    public string Zone { get; init; } = "";

    /// <summary>
    /// Where it takes appends, beside the services between roles; 0 = any free port. Writers that cannot reach it send them through
    /// those services, at a higher cost.
    /// </summary>
    public int AppendPort { get; init; }

    /// <summary>Takes no new segments, and says how many are left: at none the store can go.</summary>
    public bool Drains { get; init; }

    /// <summary>
    /// How long a store that is gone counts as up. Its clients find out by themselves; new segments go elsewhere from then on.
    /// </summary>
    public TimeSpan SessionTimeToLive { get; init; } = TimeSpan.FromSeconds(10);
}
