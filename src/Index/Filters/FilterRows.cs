using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>Finds the rows whose value is in a range, using a scalar index. Returns null if the field or JSON path has no index.</summary>
public delegate FoundRows? FindValues(IndexedValue of, ValueRange range);

/// <summary>
/// Translates a filter into range lookups for the released <see cref="ColumnPredicate.FindFew"/>. The candidates include every matching
/// row, and the caller rechecks them. The server uses <see cref="SegmentFilter"/> instead, which reads whole index blocks.
/// </summary>
internal static class FilterRows
{
    /// <summary>
    /// The maximum length of a value list, as in IN, for which an index is used. Each value needs one lookup, and 64 lookups take a few
    /// milliseconds on ten million rows.
    /// </summary>
    private const int ConstantsMax = 64;

    /// <summary>Lookups are limited because they cannot be canceled.</summary>
    private const int LookupsMax = 1024;

    /// <summary>Returns null if more than 1/16 of the rows are candidates, because a scan is then as cheap.</summary>
    public static FoundRows? Find(FilterExpression filter, FindValues find, int rows)
    {
        int lookups = 0;
        return Find(filter, (key, range) => ++lookups <= LookupsMax ? find(key, range) : null, rows, rows / 16);
    }

    private static FoundRows? Find(FilterExpression filter, FindValues find, int rows, long candidatesMax)
    {
        FoundRows? found = filter switch
        {
            AndFilter f => MostSelective(f.Parts.Select(p => Find(p, find, rows, candidatesMax)), rows),
            OrFilter f => UnionOf(f.Parts.Select(p => Find(p, find, rows, candidatesMax))),
            CompareFilter { Left: var left, Right: ConstantOperand right } f => Find(left, f.Operator, [right.Value], find),
            CompareFilter { Left: ConstantOperand left, Right: var right } f =>
                Find(right, PredicateCompiler.Mirror(f.Operator), [left.Value], find),
            InFilter f => Find(f.Operand, CompareOperator.Equal, f.Values, find),
            LikeFilter { Pattern.Prefix: { Length: > 0 } prefix } f when IndexedValue.Of(f.Operand) is { } key =>
                find(key, ValueRange.Prefix(prefix)),
            SpatialFilter f => FindSpatial(f, find),
            ContainsFilter { Mode: ContainsMode.Any } f => Find(f.Operand, CompareOperator.Equal, f.Values, find),
            ContainsFilter { Values.Length: <= ConstantsMax } f =>
                MostSelective(f.Values.Select(v => Find(f.Operand, CompareOperator.Equal, [v], find)), rows),
            _ => null,
        };
        return found?.CountOf(rows) <= candidatesMax ? found : null;
    }

    private static FoundRows? Find(
        FilterOperand operand, CompareOperator op, ImmutableArray<FilterValue> constants, FindValues find)
    {
        if (constants.Length > ConstantsMax || IndexedValue.Of(operand) is not { } key) return null;
        bool isFloat32 = key.Field.Type == DataType.Float;
        return UnionOf(constants.Select(
            c => ValueRange.Of(op, isFloat32 ? RowOperand.RoundToFloat32(c) : c) is { } range ? find(key, range) : null));
    }

    /// <summary>This is a separate method so that Native AOT can compile the caller without the optional geometry package.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    private static FoundRows? FindSpatial(SpatialFilter filter, FindValues find) => SpatialNode.KeyRanges(filter) is { } ranges
        ? UnionOf(ranges.Select(range => find(new IndexedValue(filter.Operand.Field, []), range)))
        : null;

    private static FoundRows? MostSelective(IEnumerable<FoundRows?> parts, int rows) =>
        parts.OfType<FoundRows>().MinBy(f => f.CountOf(rows));

    /// <summary>The union, or null if any part is null.</summary>
    private static FoundRows? UnionOf(IEnumerable<FoundRows?> parts)
    {
        var found = new List<FoundRows>();
        foreach (FoundRows? part in parts)
        {
            if (part is null) return null;
            found.Add(part);
        }

        // An empty union, as for IN [], matches nothing. Report all rows as indexed, so that none becomes a candidate.
        return found.Count == 0 ? new FoundRows(int.MaxValue, []) : FoundRows.Union(found);
    }
}
