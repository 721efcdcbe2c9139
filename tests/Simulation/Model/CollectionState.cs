using System.Collections.Immutable;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Simulation.Model;

internal readonly record struct StoredRow(string Partition, long Key, long Value)
{
    public override string ToString() => $"{Partition}/{Key}={Value}";
}

internal sealed record ModelRow(StoredRow Stored, Timestamp WrittenAfter)
{
    public string Partition => Stored.Partition;

    public long Key => Stored.Key;
}

/// <summary>What a collection must hold, according to the requests of its only client.</summary>
/// <param name="TimeToLive">In seconds; 0 = none.</param>
/// <param name="Expired">Rows up to this timestamp may have expired under earlier times to live.</param>
internal sealed record CollectionState(
    ImmutableList<ModelRow> Rows, ImmutableSortedSet<string> Partitions, ImmutableSortedSet<string> Aliases, int TimeToLive,
    Timestamp Expired)
{
    public Timestamp ExpiredAt(Timestamp at) =>
        TimeToLive == 0 ? Expired : Timestamp.Later(Expired, at.Minus(TimeSpan.FromSeconds(TimeToLive)));

    /// <summary>The rows that a copy must have. An expired row is optional, so it counts only if the copy has it.</summary>
    public IEnumerable<StoredRow> Expected(CollectionContent copy, Timestamp at) =>
        Rows.Where(row => row.WrittenAfter > ExpiredAt(at) || copy.Rows.Contains(row.Stored)).Select(row => row.Stored);
}

/// <summary>A state that began between two timestamps.</summary>
/// <param name="IsAtomic">False for a write, which each shard commits at a tick of its own.</param>
internal sealed record CollectionChange(CollectionState State, Timestamp After, Timestamp Before, bool IsAtomic);

/// <summary>What a fork, a backup or a restored collection holds.</summary>
internal sealed record CollectionContent(
    List<StoredRow> Rows, ImmutableSortedSet<string> Partitions, ImmutableSortedSet<string> Aliases, int TimeToLive)
{
    /// <summary>Returns null if both have the same rows, equally often.</summary>
    public static string? Difference(IEnumerable<StoredRow> expected, IEnumerable<StoredRow> found)
    {
        var (missing, extra) = (expected.ToList(), found.ToList());
        extra.RemoveAll(missing.Remove);
        return missing.Count + extra.Count == 0 ? null : $"lacks [{string.Join(' ', missing)}] and has [{string.Join(' ', extra)}] too";
    }

    /// <summary>Returns null if it has these partitions and this time to live.</summary>
    public string? Difference(ImmutableSortedSet<string> partitions, int timeToLive) =>
        TimeToLive != timeToLive ? $"expected a time to live of {timeToLive}, found {TimeToLive}"
        : Partitions.SetEquals(partitions) ? null
        : $"expected the partitions [{string.Join(' ', partitions)}], found [{string.Join(' ', Partitions)}]";
}
