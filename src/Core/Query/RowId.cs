using System.Collections.Immutable;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Query;

/// <summary>What a result has at most once (Q5). Partitions may share a key, so the key alone does not identify a row.</summary>
/// <param name="Partition">Never a part. The default if the read did not ask for <see cref="PartitionField"/>.</param>
internal readonly record struct RowId(PrimaryKey Key, PartitionId Partition) : IComparable<RowId>
{
    /// <summary>A read returns the partition of each row as this Int64 output field.</summary>
    public static readonly FieldId PartitionField = new(97);

    public static RowId Of(Column keys, ImmutableArray<Column> columns, int row)
    {
        foreach (var column in columns)
        {
            if (column.Field == PartitionField)
            {
                return new RowId(RowBatch.KeyOf(keys, row), new PartitionId(((ScalarColumn<long>)column).Values.Span[row]));
            }
        }

        return new RowId(RowBatch.KeyOf(keys, row), default);
    }

    public static IEnumerable<RowId> AllOf(Column keys, ImmutableArray<Column> columns) =>
        Enumerable.Range(0, keys.Count).Select(row => Of(keys, columns, row));

    public int CompareTo(RowId other)
    {
        var order = Key.CompareTo(other.Key);
        return order != 0 ? order : Partition.CompareTo(other.Partition);
    }
}
