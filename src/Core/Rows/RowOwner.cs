namespace MiniMilvus.Core.Rows;

/// <summary>Whom a row belongs to.</summary>
/// <param name="Partition">Never a part.</param>
/// <param name="Tenant">The value of the partition key, which has one of the types of a primary key. The default if there is none.</param>
public readonly record struct RowOwner(PartitionId Partition, PrimaryKey Tenant)
{
    public static RowOwner Of(PartitionId partition, Column? tenants, int row) =>
        new(partition.Whole, tenants is null ? default : RowBatch.KeyOf(tenants, row));
}
