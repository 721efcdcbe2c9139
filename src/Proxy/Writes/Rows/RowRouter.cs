using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Writes;

/// <summary>
/// Station 3: routes each row to a shard by the hash of its primary key, and splits the rows into messages of bounded size. If there is one
/// shard and the rows fit in one message, their vectors are not copied.
/// </summary>
internal sealed class RowRouter(ProxyOptions options, TokenForwarder tokens)
{
    public ImmutableArray<ShardWrite> Route(CollectionRecord collection, PartitionId partition, RowBatch rows)
    {
        var texts = TokenForwarder.Find(rows);
        rows = VectorNarrower.Narrow(collection.Schema, WithNewFields(collection.Schema, rows));
        var bytes = rows.Columns.Sum(ColumnCodec.EncodedBytes);
        if (bytes > options.RequestBytesMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge,
                $"{rows.Count} rows take {bytes} bytes; expected at most {options.RequestBytesMax} in one request");
        }

        if (collection.Channels.Length == 1 && bytes <= options.MessageBytesMax)
        {
            return [new ShardWrite(collection.Channels[0], tokens.Limit([Message(collection, partition, rows, texts)]), rows.Count)];
        }

        var shards = RowsOfShards(rows.PrimaryKeyColumn, collection.Channels.Length);
        var writes = ImmutableArray.CreateBuilder<ShardWrite>();
        for (var shard = 0; shard < shards.Length; shard++)
        {
            if (shards[shard].Count > 0)
            {
                var messages = Chunks(rows, shards[shard])
                    .Select(chunk => Message(collection, partition, rows.Take(chunk.Span), [.. texts.Select(t => t.Take(chunk.Span))]));
                writes.Add(new ShardWrite(collection.Channels[shard], tokens.Limit([.. messages]), shards[shard].Count));
            }
        }

        return writes.ToImmutable();
    }

    /// <summary>For each shard, the delete of the old keys followed by the new rows (S6). A row is in the shard of its old key.</summary>
    public ImmutableArray<ShardWrite> RouteUpsert(CollectionRecord collection, PartitionId partition, Column oldKeys, RowBatch rows)
    {
        var deletes = RouteDeletes(collection, partition, oldKeys).ToDictionary(w => w.Channel);
        var inserts = Route(collection, partition, rows);
        return [.. inserts.Select(w => w with { Messages = [.. deletes[w.Channel].Messages, .. w.Messages] })];
    }

    /// <summary>Makes the rows replace those with the same keys in their partition (S17).</summary>
    public static ImmutableArray<ShardWrite> WithImpliedDeletes(ImmutableArray<ShardWrite> writes) =>
        [.. writes.Select(w => w with { Messages = [.. w.Messages.OfType<InsertBody>().Select(DeleteImpliedBy), .. w.Messages] })];

    private static DeleteBody DeleteImpliedBy(InsertBody insert) =>
        new(insert.Collection, insert.Partition, insert.Rows.PrimaryKeyColumn) { IsImplied = true };

    /// <summary>Groups deletes of the given keys by shard.</summary>
    /// <param name="matchedAt">The timestamp at which a filter matched the keys, or zero if the client listed them.</param>
    public ImmutableArray<ShardWrite> RouteDeletes(
        CollectionRecord collection, PartitionId partition, Column keys, Timestamp matchedAt = default)
    {
        var batch = new RowBatch(keys.Field, [keys]);
        var shards = RowsOfShards(keys, collection.Channels.Length);
        var writes = ImmutableArray.CreateBuilder<ShardWrite>();
        for (var shard = 0; shard < shards.Length; shard++)
        {
            if (shards[shard].Count > 0)
            {
                var messages = Chunks(batch, shards[shard]).Select(
                    chunk => (MessageBody)new DeleteBody(collection.Id, partition, keys.Take(chunk.Span).Pack()) { MatchedAt = matchedAt });
                writes.Add(new ShardWrite(collection.Channels[shard], [.. messages], shards[shard].Count));
            }
        }

        return writes.ToImmutable();
    }

    private static InsertBody Message(
        CollectionRecord collection, PartitionId partition, RowBatch rows, ImmutableArray<AnalyzedTexts> texts) =>
        new(collection.Id, partition, SegmentId.None, collection.Schema.Version,
            new RowBatch(rows.PrimaryKeyColumn.Field, [.. rows.Columns.Select(column => column.Pack())]))
        {
            Texts = texts,
        };

    public static List<int>[] RowsOfShards(Column keys, int shards)
    {
        if (shards == 1)
        {
            return [[.. Enumerable.Range(0, keys.Count)]];
        }

        var of = new List<int>[shards];
        for (var shard = 0; shard < shards; shard++)
        {
            of[shard] = new List<int>((keys.Count / shards) + 1);
        }

        for (var row = 0; row < keys.Count; row++)
        {
            of[RowBatch.KeyOf(keys, row).ShardAmong(shards)].Add(row);
        }

        return of;
    }

    /// <summary>Fields that were added since the rows were validated get their default value or null (S11).</summary>
    private static RowBatch WithNewFields(CollectionSchema schema, RowBatch rows)
    {
        if (rows.Columns.Length == schema.Fields.Length)
        {
            return rows;
        }

        var added = schema.Fields.Where(f => rows.Find(f.Id) is null).Select(f => ColumnTypes.Of(f).NewDefault(f, rows.Count));
        return new RowBatch(rows.PrimaryKeyColumn.Field, [.. rows.Columns, .. added]);
    }

    private List<ReadOnlyMemory<int>> Chunks(RowBatch rows, List<int> selected)
    {
        var all = selected.ToArray();
        var chunks = new List<ReadOnlyMemory<int>>();
        var start = 0;
        long bytes = 0;
        for (var i = 0; i < all.Length; i++)
        {
            var rowBytes = RowBytes(rows, all[i]);
            if (rowBytes > options.MessageBytesMax)
            {
                throw MiniMilvusException.Invalid(
                    ErrorReason.MessageTooLarge, $"row {all[i]} takes {rowBytes} bytes; expected at most {options.MessageBytesMax}");
            }

            if (bytes + rowBytes > options.MessageBytesMax)
            {
                chunks.Add(all.AsMemory(start, i - start));
                start = i;
                bytes = 0;
            }

            bytes += rowBytes;
        }

        chunks.Add(all.AsMemory(start));
        return chunks;
    }

    private static long RowBytes(RowBatch rows, int row)
    {
        long bytes = 0;
        foreach (var column in rows.Columns)
        {
            bytes += column.EncodedBytesAt(row);
        }

        return bytes;
    }
}
