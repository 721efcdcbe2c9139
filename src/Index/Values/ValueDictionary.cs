using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Index.Values;

/// <summary>
/// Distinct values, sorted by type and then by value, each with the rows that contain it. A value's position is its code.
/// <code>
/// code    0         1     2     3
/// value   3         7.5   "a"   missing
/// rows    1 4 5  │  0  │  2  │  3
/// </code>
/// </summary>
internal sealed class ValueDictionary
{
    private readonly PackedValues _values; // The kind, followed by UTF-8 text or eight bytes.
    private readonly int[] _starts;
    private readonly ushort[] _rows;

    private ValueDictionary(Dictionary<FilterValue, int> ids, List<(int Id, ushort Row)> entries)
    {
        FilterValue[] sorted = [.. ids.Keys];
        Array.Sort(sorted, Compare);
        var codeOf = new int[sorted.Length];
        for (int code = 0; code < sorted.Length; code++) codeOf[ids[sorted[code]]] = code;

        _starts = new int[sorted.Length + 1];
        foreach (var (id, _) in entries) _starts[codeOf[id] + 1]++;
        for (int code = 0; code < sorted.Length; code++) _starts[code + 1] += _starts[code];

        _rows = new ushort[entries.Count];
        int[] next = [.. _starts];
        foreach (var (id, row) in entries) _rows[next[codeOf[id]]++] = row;

        _values = PackedValues.Of(sorted.Length, code => BytesOf(sorted[code]), (to, code) => Encode(sorted[code], to));
        TypeStarts = [.. Enumerable.Range(0, Count).Where(code => code == 0 || TypeOf(sorted[code]) != TypeOf(sorted[code - 1]))];
    }

    public int Count => _values.Count;

    /// <summary>The first code of each type. All numbers are one type.</summary>
    public int[] TypeStarts { get; }

    public long Bytes => _values.Bytes + (4L * _starts.Length) + (2L * _rows.Length);

    public FilterValue this[int code] => _values[code].Span is var bytes && bytes[0] == (byte)FilterValueKind.Text
        ? FilterValue.Of(Encoding.UTF8.GetString(bytes[1..]))
        : FilterValue.OfBits((FilterValueKind)bytes[0], MemoryMarshal.Read<long>(bytes[1..]));

    public ReadOnlySpan<ushort> RowsOf(Range codes) => _rows.AsSpan(_starts[codes.Start.Value].._starts[codes.End.Value]);

    /// <summary>The codes that sort like a value. There can be several, such as those of 1 and 1.0.</summary>
    public Range CodesOf(FilterValue value) => CodesOf(value, v => Compare(v, value) < 0, v => Compare(v, value) > 0);

    /// <summary>The codes of the strings in a range.</summary>
    public Range CodesOf(ValueRange range) => CodesOf(
        FilterValue.Of(""),
        v => range.LowText is { } low && Utf8Order.Compare(v.Text, low) < 0,
        v => range.HighText is { } high && Utf8Order.Compare(v.Text, high) > 0
            && !(range.IsPrefix && v.Text.StartsWith(high, StringComparison.Ordinal)));

    /// <summary>The codes of the values that have the type of <paramref name="like"/> and are within two bounds.</summary>
    public Range CodesOf(FilterValue like, Func<FilterValue, bool> isBelow, Func<FilterValue, bool> isAbove)
    {
        int type = TypeOf(like), first = PartitionPoint(0, isBelow);
        return first..PartitionPoint(first, v => !isAbove(v));

        int PartitionPoint(int low, Func<FilterValue, bool> precedes)
        {
            for (int high = Count; low < high;)
            {
                int middle = (low + high) >>> 1;
                FilterValue value = this[middle];
                (low, high) = (TypeOf(value) == type ? precedes(value) : TypeOf(value) < type) ? (middle + 1, high) : (low, middle);
            }

            return low;
        }
    }

    // NaN is unordered, so it counts as a type of its own.
    private static int TypeOf(in FilterValue value) =>
        (int)(value.IsNumber && !double.IsNaN(value.Number) ? FilterValueKind.Int : value.Kind);

    private static int Compare(FilterValue a, FilterValue b) =>
        TypeOf(a) != TypeOf(b) ? TypeOf(a) - TypeOf(b)
        : a.IsNumber ? FilterValue.OrderOfNumbers(a, b) ?? 0
        : a.Kind == FilterValueKind.Text ? Utf8Order.Compare(a.Text, b.Text)
        : a.Bool.CompareTo(b.Bool);

    private static int BytesOf(in FilterValue value) =>
        1 + (value.Kind == FilterValueKind.Text ? Encoding.UTF8.GetByteCount(value.Text) : sizeof(long));

    private static void Encode(in FilterValue value, Span<byte> to)
    {
        to[0] = (byte)value.Kind;
        if (value.Kind == FilterValueKind.Text) Encoding.UTF8.GetBytes(value.Text, to[1..]);
        else MemoryMarshal.Write(to[1..], value.Int);
    }

    internal sealed class Builder
    {
        private readonly Dictionary<FilterValue, int> _ids = [];
        private readonly List<(int Id, ushort Row)> _entries = [];

        /// <summary>The number of (value, row) pairs whose value can equal a constant.</summary>
        public int Pairs { get; private set; }

        /// <summary>The total length of the distinct strings.</summary>
        public long Characters { get; private set; }

        public void Add(FilterValue value, int firstRow, params ReadOnlySpan<ushort> rows)
        {
            if (!_ids.TryGetValue(value, out int id))
            {
                _ids.Add(value, id = _ids.Count);
                Characters += value.Text.Length;
            }

            foreach (ushort row in rows) _entries.Add((id, (ushort)(firstRow + row)));
            Pairs += FilterValue.AreEqual(value, value) ? rows.Length : 0;
        }

        public void Add(ValueDictionary other, int firstRow)
        {
            for (int code = 0; code < other.Count; code++) Add(other[code], firstRow, other.RowsOf(code..(code + 1)));
        }

        public ValueDictionary Build() => new(_ids, _entries);
    }
}
