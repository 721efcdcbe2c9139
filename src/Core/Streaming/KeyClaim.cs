using MiniMilvus.Core.Rows;

namespace MiniMilvus.Core.Streaming;

/// <summary>The keys that a write is about to give rows, and the owner of each.</summary>
/// <param name="Keys">Primary keys, or the names of documents (S24).</param>
/// <param name="Tenants">The partition key of each row, or null if the collection or the write has none.</param>
public sealed record KeyClaim(PartitionId Partition, Column Keys, Column? Tenants, KeyScope Scope)
{
    /// <summary>The scope in which a stored row of the key in <paramref name="row"/> blocks the claim, or None.</summary>
    public KeyScope ConflictWith(int row, RowOwner stored)
    {
        if (stored.Partition != Partition.Whole)
        {
            return Scope & KeyScope.OtherPartitions;
        }

        if (Scope.HasFlag(KeyScope.OwnPartition))
        {
            return KeyScope.OwnPartition;
        }

        return Tenants is not null && stored.Tenant != RowBatch.KeyOf(Tenants, row) ? Scope & KeyScope.OtherTenants : KeyScope.None;
    }

    public KeyClaim Take(ReadOnlySpan<int> rows) =>
        rows.Length == Keys.Count ? this : this with { Keys = Keys.Take(rows), Tenants = Tenants?.Take(rows) };
}
