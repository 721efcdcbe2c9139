using System.Buffers.Binary;
using System.Collections;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Generated primary keys that a receipt can describe with one number. Counting up from that number, each row takes the next id that
/// hashes to the row's shard. With one shard, the ids are consecutive.
/// </summary>
internal static class RepeatableIds
{
    /// <param name="shardOfRow">The same in every attempt.</param>
    /// <param name="isGenerated">For an upsert: which rows use their generated key. Null if all do.</param>
    /// <returns>A key for every row, and the result to store in the receipts.</returns>
    public static async ValueTask<(Column Keys, byte[] Result)> NewAsync(
        KeyGenerator generator, CollectionRecord collection, int[] shardOfRow, BitArray? isGenerated, CancellationToken ct)
    {
        var shards = collection.Channels.Length;
        for (var count = shards == 1 ? shardOfRow.Length : checked((shardOfRow.Length + (shardOfRow.Length / 8) + 16) * shards); ;)
        {
            var first = await generator.AllocateAsync(collection, count, ct);
            var (keys, end) = Derive(collection, first, shardOfRow);
            if (end - first <= count)
            {
                var result = new byte[sizeof(long) + (((isGenerated?.Length ?? 0) + 7) / 8)];
                BinaryPrimitives.WriteInt64LittleEndian(result, first);
                isGenerated?.CopyTo(result, sizeof(long));
                return (keys, result);
            }

            count = checked(2 * count);
        }
    }

    /// <summary>The keys that were stored: for each shard, those of the attempt that it applied.</summary>
    /// <param name="given">The keys in the request, if it has any.</param>
    public static Column Restore(KeyedRequest request, CollectionRecord collection, int[] shardOfRow, Column? given)
    {
        List<Column> sources = given is null ? [] : [given];
        var picks = new RowPick[shardOfRow.Length];
        foreach (var rows in Enumerable.Range(0, picks.Length).GroupBy(row => shardOfRow[row]))
        {
            _ = request.TryGetEarlier(collection.Channels[rows.Key], out var result);
            if (!result.IsEmpty)
            {
                sources.Add(Derive(collection, BinaryPrimitives.ReadInt64LittleEndian(result.Span), shardOfRow).Keys);
            }

            foreach (var row in rows)
            {
                picks[row] = new RowPick(IsGenerated(result.Span, row) ? sources.Count - 1 : 0, row);
            }
        }

        return ResultColumnGather.Pick([.. sources], picks);
    }

    /// <summary>The planned keys, but on each shard that has a receipt, the keys that it has stored.</summary>
    public static Column Adopt(KeyedRequest request, CollectionRecord collection, Column? given, Column planned)
    {
        var shardOfRow = ShardsOf(collection, planned);
        var stored = Restore(request, collection, shardOfRow, given ?? planned);
        return KeyColumns.Choose(planned, stored, row => request.HasReceipt(collection.Channels[shardOfRow[row]]));
    }

    public static int[] ShardsOf(CollectionRecord collection, Column keys) =>
        [.. Enumerable.Range(0, keys.Count).Select(row => RowBatch.KeyOf(keys, row).ShardAmong(collection.Channels.Length))];

    private static bool IsGenerated(ReadOnlySpan<byte> result, int row) =>
        !result.IsEmpty && (result.Length == sizeof(long) || (result[sizeof(long) + (row / 8)] & (1 << (row % 8))) != 0);

    private static (Column Keys, long End) Derive(CollectionRecord collection, long next, int[] shardOfRow)
    {
        var (field, shards) = (collection.Schema.PrimaryKey, collection.Channels.Length);
        var numbers = new long[shardOfRow.Length];
        for (var row = 0; row < numbers.Length; row++)
        {
            do
            {
                numbers[row] = next++;
            }
            while (shards > 1 && GeneratedKeys.ToKey(field, numbers[row]).ShardAmong(shards) != shardOfRow[row]);
        }

        return (GeneratedKeys.ToColumn(field, numbers), next);
    }
}
