using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Subscriptions.Reading;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <summary>Converts stored rows to events, with the values that a query returns.</summary>
internal sealed class RowEvents
{
    private (CollectionRecord Collection, FieldId[] Columns, OutputFields Fields, TimestampOutput Timestamps)? _last;

    /// <summary>A copy of <paramref name="header"/> with the rows, or with the keys of a delete.</summary>
    public Event Of(Event header, CollectionRecord collection, ImmutableArray<Column> columns)
    {
        var rows = new Event(header) { RowCount = (uint)columns[0].Count };
        if (header.Op == Event.Types.Op.Delete)
        {
            rows.Keys = columns[0].ToIds();
            return rows;
        }

        if (_last is not { } last || !ReferenceEquals(last.Collection, collection)
            || !last.Columns.SequenceEqual(columns.Select(c => c.Field)))
        {
            _last = last = (collection, [.. columns.Select(c => c.Field)], FieldsOf(collection, columns), new TimestampOutput(collection));
        }

        last.Fields.AddTo(rows.Fields, columns);
        last.Timestamps.Format(rows.Fields);
        return rows;
    }

    /// <summary>The log stores an upsert as a transaction that deletes keys and inserts rows with the same keys (S6).</summary>
    public static bool IsUpsert(Commit commit)
    {
        if (commit.Messages.Count == 1)
        {
            return false;
        }

        var bodies = commit.Messages.Select(message => message.Body);
        var deleted = bodies.OfType<DeleteBody>().SelectMany(delete => KeysOf(delete.Keys).Select(key => (delete.Partition, key)));
        var inserted = bodies.OfType<InsertBody>()
            .SelectMany(insert => KeysOf(insert.Rows.PrimaryKeyColumn).Select(key => (insert.Partition, key)));
        return deleted.SequenceEqual(inserted);
    }

    public static IEnumerable<PrimaryKey> KeysOf(Column keys) => Enumerable.Range(0, keys.Count).Select(row => RowBatch.KeyOf(keys, row));

    private static OutputFields FieldsOf(CollectionRecord collection, ImmutableArray<Column> columns)
    {
        var schema = collection.NextSchema ?? collection.Schema;
        var present = schema with { Fields = schema.Fields.RemoveAll(field => columns.All(column => column.Field != field.Id)) };
        return OutputFields.Of(["*"], present, withKey: true);
    }
}
