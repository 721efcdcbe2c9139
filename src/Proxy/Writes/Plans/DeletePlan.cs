using System.Buffers.Binary;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// A delete. Unless its filter lists primary keys, it reads the keys that pass (S18). Rows that are written after that read stay, but a
/// partial upsert of a matched row makes the read stale (S13).
/// </summary>
/// <param name="keys">The keys that the filter lists, or null.</param>
internal sealed class DeletePlan(PlanServices services, string partitionName, FilterExpression filter, Column? keys) : WritePlan
{
    public override bool ReservesTurn => true;

    /// <summary>A receipt records how many rows matched, because a repeat no longer finds them.</summary>
    public static int DecodeRows(ReadOnlyMemory<byte> result) => result.IsEmpty ? 0 : BinaryPrimitives.ReadInt32LittleEndian(result.Span);

    public override async ValueTask<ImmutableArray<ShardWrite>> PlanAsync(
        CollectionRecord collection, ImmutableArray<VChannel> shards, CancellationToken ct)
    {
        var partition = partitionName.Length > 0 ? Catalog.Partition(collection, partitionName).Id : PartitionId.All;
        if (keys is not null)
        {
            return services.Router.RouteDeletes(collection, partition, keys).RemoveAll(write => !shards.Contains(write.Channel));
        }

        var matches = await services.Matcher.MatchAsync(collection, new Selection(filter, partition), ct);
        var condition = new AppendCondition(matches.At, Against.PartialUpserts);
        return ImmutableArray.CreateRange(matches.Deletes.RemoveAll(write => !shards.Contains(write.Channel)),
            write => write with { Condition = condition, Result = EncodeRows(write.Rows) });
    }

    private static byte[] EncodeRows(int rows)
    {
        var result = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(result, rows);
        return result;
    }
}
