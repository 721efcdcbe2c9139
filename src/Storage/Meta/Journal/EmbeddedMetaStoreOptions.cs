namespace MiniMilvus.Storage.Meta;

/// <summary>Numbers of the embedded store.</summary>
public sealed record EmbeddedMetaStoreOptions
{
    /// <summary>A journal of this size is followed by a snapshot and a new one.</summary>
    public long JournalBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>Further preallocated bytes, in which a journal continues while the disk has no space for the next one.</summary>
    public long JournalReserveBytes { get; init; }

    /// <summary>How long a commit waits for the disk before the store fails (W13).</summary>
    public TimeSpan CommitTimeMax { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>How many revisions a watch can go back; a restart shortens it to what the journal still holds.</summary>
    public int HistoryRevisions { get; init; } = 10_000;

    /// <summary>
    /// The store lives in the process that took its leases, so at open they are all dead: revoke them at once, and a restart never waits
    /// for its own old lease. False keeps them for another full time to live.
    /// </summary>
    public bool DropLeasesAtOpen { get; init; } = true;
}
