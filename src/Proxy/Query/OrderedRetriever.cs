using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Query;

/// <summary>
/// Queries with an order of their own: first the keys of all matching rows and what they are ordered by, then, at the same timestamp, the
/// rows of the window.
/// </summary>
internal sealed class OrderedRetriever(Retriever retriever, ProxyOptions options)
{
    /// <param name="read">As without an order. The primary key is among its output fields.</param>
    /// <param name="limit">Null = every row.</param>
    public async ValueTask<RetrieveResult> RetrieveAsync(
        CollectionRecord collection, RetrieveRequest read, RowOrder order, long? limit, ReadSnapshot snapshot, CancellationToken ct)
    {
        var key = collection.Schema.PrimaryKey;
        var all = await retriever.RetrieveAsync(collection, read with
        {
            Offset = 0,
            Limit = options.UnlimitedRowsMax + 1L,
            OutputFields = [.. (limit is null ? read.OutputFields : [key.Id]).Concat(order.Fields).Distinct()],
        }, snapshot, ct);
        if (all.Columns[0].Count > options.UnlimitedRowsMax)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.MessageTooLarge, $"order_by_fields: more than {options.UnlimitedRowsMax} rows match; narrow the expression");
        }

        var rows = order.Sort(all.Columns, Enumerable.Range(0, all.Columns[0].Count), ct)
            .AsSpan((int)Math.Min(read.Offset, all.Columns[0].Count));
        if (limit is not { } wanted)
        {
            return Take(all, rows.ToArray());
        }

        var keys = all.Columns.First(c => c.Field == key.Id).Take(rows[..(int)Math.Min(wanted, rows.Length)]);
        var named = new InFilter(new FieldOperand(key), [.. Enumerable.Range(0, keys.Count).Select(row => keys.ValueAt(row))]);
        // A newer row of one of these keys, inserted again or in another partition, may not pass the filter.
        FilterExpression filter = FilterExpression.ParseWritten(read.Filter, collection.Schema) is { } given
            ? new AndFilter([given, named])
            : named;
        var window = await retriever.RetrieveAsync(
            collection, read with { Filter = filter.ToText(), Offset = 0, Limit = keys.Count }, snapshot, ct);
        var found = window.Columns.First(c => c.Field == key.Id);
        var places = Enumerable.Range(0, found.Count).ToDictionary(row => RowBatch.KeyOf(found, row));
        return Take(window, [.. Enumerable.Range(0, keys.Count).Select(row => places[RowBatch.KeyOf(keys, row)])]);
    }

    private static RetrieveResult Take(RetrieveResult result, int[] rows) =>
        result with { Columns = [.. result.Columns.Select(c => c.Take(rows))], Count = rows.Length };
}
