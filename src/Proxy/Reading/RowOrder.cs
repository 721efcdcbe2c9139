using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Proxy.Reading;

/// <summary>
/// <c>order_by_fields</c>, as in <c>price:desc,name</c>: by declared scalar fields. Nulls come last, or first where a field goes down;
/// <c>:nulls_first</c> and <c>:nulls_last</c> say otherwise.
/// </summary>
internal sealed class RowOrder
{
    private readonly ImmutableArray<Term> _terms;

    private RowOrder(ImmutableArray<Term> terms) => _terms = terms;

    /// <summary>The columns that <see cref="Sort"/> needs.</summary>
    public IEnumerable<FieldId> Fields => _terms.Select(t => t.Field.Id);

    /// <summary>Null when no order is asked for.</summary>
    public static RowOrder? Of(RequestParams parameters, CollectionSchema schema) =>
        (parameters.Text("order_by_fields") ?? parameters.Text("order_by")) is { } text and not "[]"
            ? new RowOrder([.. text.Split(',', StringSplitOptions.TrimEntries).Select(t => Parse(t, schema)).DistinctBy(t => t.Field.Id)])
            : null;

    /// <summary>The rows in this order; equal ones stay as they are.</summary>
    public int[] Sort(ImmutableArray<Column> columns, IEnumerable<int> rows, CancellationToken ct)
    {
        var sorted = rows.ToArray();
        var values = _terms.Select(
            t => columns.First(c => c.Field == t.Field.Id)).Select(c => sorted.Select(r => c.ValueAt(r)).ToArray()).ToArray();
        var places = Enumerable.Range(0, sorted.Length).ToArray();
        try
        {
            Array.Sort(places, Compare);
        }
        catch (InvalidOperationException e) when (e.InnerException is OperationCanceledException)
        {
            throw new OperationCanceledException(ct); // Array.Sort wraps the exceptions of its comparer.
        }

        return [.. places.Select(p => sorted[p])];

        int Compare(int a, int b)
        {
            ct.ThrowIfCancellationRequested();
            for (var i = 0; i < values.Length; i++)
            {
                if (_terms[i].Compare(values[i][a], values[i][b]) is not 0 and var order)
                {
                    return order;
                }
            }

            return a.CompareTo(b);
        }
    }

    private static Term Parse(string text, CollectionSchema schema)
    {
        var parts = text.Split(':', StringSplitOptions.TrimEntries);
        var field = schema.Find(parts[0]);
        if (field is null || field.IsVector || field.Type == DataType.Json || field.WireType == DataType.Geometry)
        {
            throw MiniMilvusException.Invalid(
                field is null ? ErrorReason.FieldNotFound : ErrorReason.InvalidParameter,
                $"order_by_fields: expected a declared scalar field, found '{parts[0]}'"
                + (field is null ? "" : $" of type {field.WireType}"));
        }

        var isDescending = Is(1, "desc", "asc");
        return new Term(field, isDescending, parts.Length > 2 ? Is(2, "nulls_first", "nulls_last") : isDescending);

        bool Is(int part, string yes, string no) =>
            parts.Length > 3 ? throw Unexpected()
            : parts.Length > part && parts[part].Equals(yes, StringComparison.OrdinalIgnoreCase)
                || (parts.Length > part && !parts[part].Equals(no, StringComparison.OrdinalIgnoreCase) ? throw Unexpected() : false);

        MiniMilvusException Unexpected() =>
            MiniMilvusException.Invalid(
                $"order_by_fields: expected FIELD:asc or FIELD:desc, optionally with :nulls_first or :nulls_last, found '{text}'");
    }

    private readonly record struct Term(FieldSchema Field, bool IsDescending, bool NullsFirst)
    {
        public int Compare(in FilterValue a, in FilterValue b)
        {
            if (a.IsNothing || b.IsNothing)
            {
                return a.IsNothing == b.IsNothing ? 0 : a.IsNothing == NullsFirst ? -1 : 1;
            }

            var order = a.Kind == FilterValueKind.Bool ? a.Bool.CompareTo(b.Bool)
                : FilterValue.Holds(a, CompareOperator.Less, b) ? -1
                : FilterValue.Holds(a, CompareOperator.Greater, b) ? 1 : 0;
            return IsDescending ? -order : order;
        }
    }
}
