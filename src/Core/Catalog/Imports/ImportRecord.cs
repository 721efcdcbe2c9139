using System.Collections.Immutable;
using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>
/// An import of files that somebody asked for. Its rows go into a part of the partition that no read sees; its end makes all of them
/// visible, or none, in the transaction that writes it down here (S12).
/// </summary>
/// <param name="Partition">The partition's name.</param>
public sealed record ImportRecord(
    long Id, CollectionId Collection, string Partition, ImmutableArray<ImportFile> Files, Timestamp RequestedAt)
{
    /// <summary>The catalog keeps the records of at least this many of a collection's latest imports.</summary>
    public const int EndedKept = 100;

    /// <summary>As they were given, by Milvus's names.</summary>
    public ImmutableSortedDictionary<string, string> Options
    {
        get; init => field = value ?? ImmutableSortedDictionary<string, string>.Empty;
    } = ImmutableSortedDictionary<string, string>.Empty;

    /// <summary>Null if the request had no idempotency key.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImportKey? Key { get; init; }

    /// <summary>The user whose <see cref="FairShare"/> it counts toward, if any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Owner { get; init; }

    /// <summary>Whether the default partition was chosen because the request named none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool NamesNoPartition { get; init; }

    public ImportState State { get; init; }

    /// <summary>Where the newest attempt writes its rows: whoever names another one has lost the import.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public PartitionId Part { get; init; }

    /// <summary>Parts that have the first files whole. They end as the newest part does.</summary>
    public ImmutableArray<PartitionId> Kept { get; init => field = value.IsDefault ? [] : value; } = [];

    /// <summary>How many files the kept parts have: the next attempt goes on behind them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public int FilesKept { get; init; }

    /// <summary>How often somebody has begun it, or has begun another part of it.</summary>
    public int Attempts { get; init; }

    /// <summary>Counts the signs of life of the one who works on it: when it stands still for long, another begins anew.</summary>
    public long Renewals { get; init; }

    /// <summary>When it was completed or failed.</summary>
    public Timestamp EndedAt { get; init; }

    /// <summary>Why it failed.</summary>
    public string Reason { get; init => field = value ?? ""; } = "";

    /// <summary>Where its rows lie; none before it was begun.</summary>
    [JsonIgnore]
    public IEnumerable<PartitionId> Parts => Part == default ? [] : [.. Kept, Part];

    [JsonIgnore]
    public bool HasEnded => State is ImportState.Completed or ImportState.Failed;
}
