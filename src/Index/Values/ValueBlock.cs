using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Runtime.Intrinsics;
using MiniMilvus.Core.Expressions;

namespace MiniMilvus.Index.Values;

/// <summary>
/// An immutable scalar index of up to <see cref="RowsMax"/> consecutive rows: a field or JSON path as a dictionary-encoded column. A narrow
/// condition reads the rows of its values from the dictionary, and a wide one compares the 16-bit code of every row.
/// </summary>
public sealed class ValueBlock
{
    public const int RowsMax = 1 << 16;

    /// <summary>Comparing this many codes takes as long as setting the bit of one listed row.</summary>
    private const int CodesPerListedRow = 16;

    private readonly ushort[] _codes;

    internal ValueBlock(int firstRow, int rows, ValueDictionary.Builder values, ValueDictionary.Builder elements)
    {
        (FirstRow, Rows, Values, Elements, Count) = (firstRow, rows, values.Build(), elements.Build(), values.Pairs + elements.Pairs);
        _codes = new ushort[(rows + 63) & ~63];
        for (int code = 0; code < Values.Count; code++)
        {
            foreach (ushort row in Values.RowsOf(code..(code + 1))) _codes[row] = (ushort)code;
        }
    }

    /// <summary>The row number of the block's first row in the segment.</summary>
    public int FirstRow { get; }

    public int Rows { get; }

    public int End => FirstRow + Rows;

    /// <summary>The number of (value, row) pairs. A row that holds an array contributes one pair per element.</summary>
    public int Count { get; }

    public long Bytes => Values.Bytes + Elements.Bytes + (2L * _codes.Length) + ((long)BoundingBox.Bytes * Boxes.Length) + 600;

    /// <summary>One value for every row, as a filter sees it. That includes nulls, missing keys and objects.</summary>
    internal ValueDictionary Values { get; }

    /// <summary>The elements of the rows that hold arrays.</summary>
    internal ValueDictionary Elements { get; }

    /// <summary>For a geometry field, the bounding box of each row. Otherwise empty.</summary>
    internal BoundingBox[] Boxes { get; init; } = [];

    /// <summary>The rows whose value is a number in the range.</summary>
    internal ReadOnlySpan<ushort> RowsOfNumbers(ValueRange range) =>
        Values.RowsOf(Values.CodesOf(FilterValue.Of(0L), v => v.Number < range.Low, v => v.Number > range.High));

    /// <summary>Sets the bits of the rows with these codes of <see cref="Values"/>. Bits past the last row may be set too.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    internal void Mark(Range codes, Span<ulong> bits)
    {
        if (Values.RowsOf(codes) is var rows && rows.Length * CodesPerListedRow < Rows)
        {
            Mark(rows, bits);
            return;
        }

        var first = Vector128.Create((ushort)codes.Start.Value);
        var spread = Vector128.Create((ushort)(codes.End.Value - 1 - codes.Start.Value));
        ReadOnlySpan<Vector128<ushort>> all = MemoryMarshal.Cast<ushort, Vector128<ushort>>(_codes);
        Span<ushort> masks = MemoryMarshal.Cast<ulong, ushort>(bits);
        for (int i = 0; i < masks.Length; i++)
        {
            // A code below the range wraps around to a large difference.
            Vector128<short> low = Vector128.LessThanOrEqual(all[2 * i] - first, spread).AsInt16();
            Vector128<short> high = Vector128.LessThanOrEqual(all[(2 * i) + 1] - first, spread).AsInt16();
            masks[i] |= (ushort)Vector128.NarrowWithSaturation(low, high).ExtractMostSignificantBits();
        }
    }

    internal static void Mark(ReadOnlySpan<ushort> rows, Span<ulong> bits)
    {
        foreach (ushort row in rows) bits[row >> 6] |= 1UL << row;
    }
}
