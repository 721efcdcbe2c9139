using System.Globalization;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core;

/// <summary>
/// A partition's id; <see cref="All"/> (−1, as in Milvus) means "every partition" in a delete. The rows of an import lie in a part of
/// their partition: its id has the partition's below, and above it a number from 1 on, so that every reader of the log knows what
/// belongs together.
/// </summary>
[method: JsonConstructor]
public readonly record struct PartitionId(long Value) : IComparable<PartitionId>
{
    private const int WholeBits = 42;

    public static readonly PartitionId All = new(-1);

    /// <summary>The highest number that a part can have.</summary>
    public const int PartNumberMax = (1 << (62 - WholeBits)) - 1;

    /// <summary>Whether partitions with this id can have parts.</summary>
    [JsonIgnore]
    public bool CanHaveParts => Value is > 0 and < 1L << WholeBits;

    [JsonIgnore]
    public bool IsPart => Value >= 1L << WholeBits;

    /// <summary>The partition that a part belongs to; else itself.</summary>
    [JsonIgnore]
    public PartitionId Whole => IsPart ? new PartitionId(Value & ((1L << WholeBits) - 1)) : this;

    /// <summary>0 unless this is a part.</summary>
    internal int PartNumber => IsPart ? (int)(Value >> WholeBits) : 0;

    public PartitionId Part(int number) => new(((long)number << WholeBits) | Value);

    /// <summary>Whether a delete that names this partition concerns rows that lie in another.</summary>
    public bool Covers(PartitionId rows) => this == All || this == rows || this == rows.Whole;

    public int CompareTo(PartitionId other) => Value.CompareTo(other.Value);

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}
