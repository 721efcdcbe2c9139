using System.Collections.Immutable;
using System.Text.Json;
using MiniMilvus.Analysis;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Combines the columns of a partial upsert with the stored rows into complete rows.</summary>
internal sealed class RowMerger(ValidRows given, FieldOperations operations, ProxyOptions options)
{
    private static readonly JsonDocumentOptions s_json = new() { MaxDepth = JsonColumn.DepthMax };

    /// <summary>Whether the new value of a field depends on the stored one. Dynamic keys are replaced one by one.</summary>
    public bool Reads(FieldSchema field) =>
        field.Function is null && (field.IsDynamic || operations.Contains(field) || given.Columns.All(c => c.Field != field.Id));

    /// <param name="rows">The rows of the request to merge.</param>
    /// <param name="stored">A column for each field that <see cref="Reads"/> names.</param>
    /// <param name="places">For each of <paramref name="rows"/>, its index in <paramref name="stored"/>, or -1 for a new row.</param>
    /// <param name="keys">For each of <paramref name="rows"/>, the key that it is written with.</param>
    public RowBatch Merge(
        CollectionSchema schema, int[] rows, ImmutableArray<Column> stored, int[] places, Column keys, CancellationToken ct)
    {
        ImmutableArray<Column> columns = [keys, .. schema.Fields.Where(f => !f.IsPrimaryKey && f.Function is null).Select(MergeField)];
        return new RowBatch(keys.Field, [.. columns, .. FunctionOutputs.Of(schema, columns, rows.Length, ct)]);

        Column MergeField(FieldSchema field)
        {
            var (now, before) = (given.Columns.FirstOrDefault(c => c.Field == field.Id), stored.FirstOrDefault(c => c.Field == field.Id));
            if (!Reads(field))
            {
                return rows.Length == given.Count ? now! : now!.Take(rows);
            }

            var builder = ColumnTypes.Of(field).NewBuilder(field, rows.Length);
            for (var i = 0; i < rows.Length; i++)
            {
                var (from, at) = Value(field, before!, places[i], now, rows[i]);
                builder.Set(i, from, at);
            }

            return builder.Build();
        }
    }

    private (Column From, int At) Value(FieldSchema field, Column before, int place, Column? now, int row)
    {
        if (now is null || now.IsNull(row))
        {
            return place >= 0 ? (before, place) : (Missing(field, row), 0);
        }

        var change = ((JsonColumn)now).Values.Span[row];
        var old = place < 0 || before.IsNull(place) ? default(ReadOnlyMemory<byte>?) : ((JsonColumn)before).Values.Span[place];
        return !field.IsDynamic ? (operations.Apply(field, old, change, row), 0)
            : old is { } document ? (MergeKeys(field, document, change, row), 0)
            : (now, row);
    }

    private Column Missing(FieldSchema field, int row) =>
        field.IsNullable || field.IsDynamic || field.DefaultValueJson is not null ? RowValidator.Missing(field, 1)
        : throw MiniMilvusException.Invalid($"partial_update: row {RowBatch.KeyOf(given.Keys!, row)} does not exist yet, "
            + $"so it needs a value for the field '{field.Name}', found none");

    private JsonColumn MergeKeys(FieldSchema field, ReadOnlyMemory<byte> before, ReadOnlyMemory<byte> now, int row)
    {
        using var old = JsonDocument.Parse(before, s_json);
        using var changes = JsonDocument.Parse(now, s_json);
        var kept = old.RootElement.EnumerateObject().Where(p => !changes.RootElement.TryGetProperty(p.Name, out _));
        var merged = DynamicKeys.ToObject(kept.Concat(changes.RootElement.EnumerateObject()));
        return merged.Length <= options.JsonBytesMax
            ? new JsonColumn(field.Id, new[] { merged })
            : throw MiniMilvusException.Invalid($"dynamic field, row {row}: expected at most {options.JsonBytesMax} bytes of JSON together "
                + $"with the row's existing keys, found {merged.Length}");
    }
}
