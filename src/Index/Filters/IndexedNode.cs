using System.Collections.Immutable;
using System.Numerics.Tensors;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Values;

namespace MiniMilvus.Index.Filters;

/// <summary>A condition on one field or JSON path, which a <see cref="ValueBlock"/> can answer without reading the rows.</summary>
/// <param name="scan">Evaluates the condition on rows that have no index.</param>
internal abstract class IndexedNode(PredicateNode scan, IndexedValue key) : PredicateNode
{
    /// <summary>Looking up a constant costs as much as testing this many values.</summary>
    private const int TestsPerLookup = 8;

    /// <summary>A columnar condition handles this many rows in the time of one test.</summary>
    private const int ColumnarRowsPerTest = 16;

    private static readonly ConstantOperand s_emptyArray = new(FilterValue.OfArray([]));

    public IndexedValue Key => key;

    public override bool IsRowWise => scan.IsRowWise;

    /// <summary>False if the marked rows are only candidates.</summary>
    public virtual bool IsExact => true;

    /// <summary>Returns <paramref name="scan"/> itself if no index can answer the condition.</summary>
    public static PredicateNode Wrap(FilterExpression filter, PredicateNode scan, bool isNegated)
    {
        if (filter is CompareFilter { Left: ConstantOperand } mirrored)
            filter = new CompareFilter(mirrored.Right, PredicateCompiler.Mirror(mirrored.Operator), mirrored.Left);

        if (filter is CompareFilter { Operator: CompareOperator.Equal or CompareOperator.NotEqual, Left: JsonOperand array } equality
            && equality.Right == s_emptyArray && (!array.Field.IsArray || array.Path.IsEmpty))
        {
            var zero = new ConstantOperand(FilterValue.Of(0L));
            return new ByValue(scan, LengthOf(array), () => new CompareRowNode(array, equality.Operator, zero, isNegated), [zero.Value]);
        }

        FilterOperand? operand = filter switch
        {
            CompareFilter { Right: ConstantOperand { Kind: not FilterValueKind.Array } } f => f.Left,
            ContainsFilter { Values.IsEmpty: false } f when f.Values.All(v => v.Kind != FilterValueKind.Array) => f.Operand,
            InFilter f => f.Operand,
            LikeFilter f => f.Operand,
            ExistsFilter f => f.Operand,
            IsNullFilter { Operand: JsonOperand json } => json,
            _ => null,
        };
        if (KeyOf(operand) is not { Field.WireType: not DataType.Geometry } key) return scan;
        if (operand is not (FieldOperand or JsonOperand)) return scan is RowNode test ? new ByValue(scan, key, () => test, null) : scan;
        return filter switch
        {
            CompareFilter { Right: ConstantOperand constant } f when Round(constant.Value) is var value =>
                new ByValue(scan, key, () => new CompareRowNode(operand, f.Operator, new ConstantOperand(value), isNegated), [value]),
            InFilter f when (key.Field.Type == DataType.Float ? [.. f.Values.Select(Round)] : f.Values) is var values =>
                new ByValue(scan, key, () => new InRowNode(operand, new ConstantSet(values), isNegated), values),
            LikeFilter f => new ByValue(scan, key, () => new LikeRowNode(operand, f.Pattern, isNegated), [], f.Pattern),
            ContainsFilter f => new ByElement(scan, key, f, isNegated),
            _ => new ByValue(scan, key, () => (RowNode)scan, []),
        };

        FilterValue Round(FilterValue value) => PredicateCompiler.ToFieldPrecision(key.Field, value);
    }

    /// <param name="ranges">The index keys outside of which no row matches.</param>
    /// <param name="window">Intersects the bounding box of every row that matches.</param>
    public static PredicateNode Prefiltered(PredicateNode scan, FieldOperand operand, ValueRange[] ranges, BoundingBox window) =>
        new ByRange(scan, new IndexedValue(operand.Field, []), ranges, window);

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into) => scan.Evaluate(batch, into);

    /// <summary>The cost of <see cref="Mark"/>, in rows tested.</summary>
    public abstract long CostOf(ValueBlock block);

    /// <summary>Whether <see cref="Mark"/> costs no more than a scan of some of the block's rows.</summary>
    public bool IsCheaperThanScan(ValueBlock block, int rows)
    {
        long scanCost = 2L * rows; // Selected rows are copied, and then tested.
        if (!IsRowWise) scanCost = Math.Min(scanCost, TestsPerLookup + (block.Rows / ColumnarRowsPerTest));
        return rows > 0 && CostOf(block) <= scanCost;
    }

    /// <summary>Sets the bits of the block's matching rows in an empty bitmap. Bits past the last row are undefined.</summary>
    /// <returns>The number of values that were tested or looked up.</returns>
    public abstract int Mark(ValueBlock block, Span<ulong> bits, CancellationToken stop);

    private static IndexedValue LengthOf(JsonOperand array) => new(array.Field, array.Path) { IsLength = true };

    private static IndexedValue? KeyOf(FilterOperand? operand) => operand switch
    {
        ArithmeticOperand { Right: ConstantOperand } o => KeyOf(o.Left),
        ArithmeticOperand { Left: ConstantOperand } o => KeyOf(o.Right),
        StringToDoubleOperand o => KeyOf(o.Operand),
        ArrayLengthOperand o => LengthOf(o.Array),
        IntervalOperand o => KeyOf(o.Operand),
        _ => operand is null ? null : IndexedValue.Of(operand),
    };

    /// <summary>
    /// In a sorted dictionary, the result of a comparison changes only at a constant or a new type. One value of each interval is tested,
    /// by the same code that tests rows, so nulls, missing keys and mixed types need no rules here.
    /// <code>
    /// x != 7     null │ 1 2 5 │ 7 7.0 │ 8 9 │ "a" "b" │ missing
    ///            no     yes     no      yes   yes       yes
    /// </code>
    /// </summary>
    /// <param name="constants">Null if every value must be tested.</param>
    private sealed class ByValue(
        PredicateNode scan, IndexedValue key, Func<RowNode> compile, ImmutableArray<FilterValue>? constants, LikePattern? like = null)
        : IndexedNode(scan, key)
    {
        private RowNode? _test = key.IsLength ? null : scan as RowNode; // A scan for x == [] compares arrays, not lengths.

        public override long CostOf(ValueBlock block) => like is { IsPrefix: false }
            ? block.Values.CodesOf(like).GetOffsetAndLength(block.Values.Count).Length
            : Math.Min(block.Values.Count, TestsPerLookup * constants?.Length ?? int.MaxValue);

        [MethodImpl(MethodImplOptions.AggressiveOptimization)]
        public override int Mark(ValueBlock block, Span<ulong> bits, CancellationToken stop)
        {
            Func<int, bool> matches = (_test ??= compile()).Bind(block.Values, stop);
            var (starts, singles) = IntervalsOf(block);
            int first = -1, work = singles.End.Value > 0 ? 0 : constants?.Length ?? 0;
            for (int code = 0, next = 0; code < block.Values.Count; work++)
            {
                stop.ThrowIfCancellationRequested();
                bool isMatch = matches(code);
                if (!isMatch && first >= 0) block.Mark(first..code, bits);
                first = !isMatch ? -1 : first < 0 ? code : first;

                while (starts[next] <= code) next++;
                code = code >= singles.Start.Value && code < singles.End.Value ? code + 1 : starts[next];
            }

            if (first >= 0) block.Mark(first..block.Values.Count, bits);
            return work;
        }

        /// <returns>
        /// The first code of each interval, ascending and followed by the size of the dictionary, and the codes that each need a test.
        /// </returns>
        private (List<int> Starts, Range Singles) IntervalsOf(ValueBlock block)
        {
            if (CostOf(block) == block.Values.Count) return ([block.Values.Count], ..block.Values.Count);
            List<int> starts = [.. block.Values.TypeStarts, block.Values.Count];
            Range prefixed = like is null ? default : block.Values.CodesOf(like);
            starts.AddRange(prefixed.Start.Value, prefixed.End.Value);
            foreach (FilterValue constant in constants!.Value)
            {
                Range codes = block.Values.CodesOf(constant);
                starts.AddRange(codes.Start.Value, codes.End.Value);
            }

            starts.Sort();
            return (starts, like is { IsPrefix: false } ? prefixed : default);
        }
    }

    private sealed class ByElement(PredicateNode scan, IndexedValue key, ContainsFilter filter, bool isNegated) : IndexedNode(scan, key)
    {
        public override long CostOf(ValueBlock block) => 2L * filter.Values.Length;

        public override int Mark(ValueBlock block, Span<ulong> bits, CancellationToken stop)
        {
            Span<ulong> next = stackalloc ulong[bits.Length];
            for (int i = 0; i < filter.Values.Length; i++)
            {
                stop.ThrowIfCancellationRequested();
                bool isUnion = i == 0 || filter.Mode == ContainsMode.Any;
                ValueBlock.Mark(block.Elements.RowsOf(block.Elements.CodesOf(filter.Values[i])), isUnion ? bits : next);
                if (isUnion) continue;
                TensorPrimitives.BitwiseAnd<ulong>(bits, next, bits);
                next.Clear();
            }

            if (!isNegated) return filter.Values.Length;
            block.Mark(block.Values.CodesOf(FilterValue.Null), bits); // A null matches neither the condition nor its negation.
            TensorPrimitives.OnesComplement<ulong>(bits, bits);
            return filter.Values.Length + 1;
        }
    }

    private sealed class ByRange(PredicateNode scan, IndexedValue key, ValueRange[] ranges, BoundingBox window) : IndexedNode(scan, key)
    {
        public override bool IsExact => false;

        public override long CostOf(ValueBlock block) => ranges.Sum(range => block.RowsOfNumbers(range).Length);

        public override int Mark(ValueBlock block, Span<ulong> bits, CancellationToken stop)
        {
            ReadOnlySpan<BoundingBox> boxes = block.Boxes;
            foreach (ValueRange range in ranges)
            {
                foreach (ushort row in block.RowsOfNumbers(range))
                {
                    if (boxes[row].Intersects(window)) bits[row >> 6] |= 1UL << row;
                }
            }

            return ranges.Length;
        }
    }
}
