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
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Subscriptions.Events;

/// <summary>Converts stored rows to events, with the values that a query returns.</summary>
/// <param name="export">Null unless the stream is an export.</param>
internal sealed class RowEvents(ExportSelection? export)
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

        if (export is not null)
        {
            export.Fields.AddTo(rows.Fields, columns);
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

    /// <summary>
    /// The log stores an upsert as a transaction that deletes keys and inserts rows with the same keys (S6). In a replacement, the deletes
    /// of the other rows come first.
    /// </summary>
    /// <returns>The index of the upsert's first message, or null if the commit has no upsert.</returns>
    public static int? FindUpsert(Commit commit)
    {
        if (commit.Messages.Count == 1)
        {
            return null;
        }

        var bodies = commit.Messages.Select(message => message.Body).ToList();
        var first = bodies.Count;
        var unmatched = bodies.OfType<InsertBody>().Sum(insert => insert.Rows.Count);
        while (unmatched > 0 && first > 0)
        {
            first--;
            unmatched -= bodies[first] is DeleteBody { IsImplied: false } delete ? delete.Keys.Count : 0;
        }

        var deleted = bodies[first..].OfType<DeleteBody>().SelectMany(d => KeyColumns.KeysOf(d.Keys).Select(key => (d.Partition, key)));
        var inserted = bodies.OfType<InsertBody>()
            .SelectMany(insert => KeyColumns.KeysOf(insert.Rows.PrimaryKeyColumn).Select(key => (insert.Partition, key)));
        return unmatched == 0 && first < bodies.Count && deleted.SequenceEqual(inserted) ? first : null;
    }

    /// <summary>How many of these rows precede the first repeated key. An event ends there, so one write can apply it (S17).</summary>
    public static int CountDistinct(Column keys, int first, int count)
    {
        var seen = new HashSet<ulong>();
        return Enumerable.Range(first, count).TakeWhile(row => seen.Add(KeyHash.Of(keys, row, seed: 0))).Count();
    }

    private static OutputFields FieldsOf(CollectionRecord collection, ImmutableArray<Column> columns)
    {
        var schema = collection.NextSchema ?? collection.Schema;
        var present = schema with { Fields = schema.Fields.RemoveAll(field => columns.All(column => column.Field != field.Id)) };
        return OutputFields.Of(["*"], present, withKey: true);
    }
}
