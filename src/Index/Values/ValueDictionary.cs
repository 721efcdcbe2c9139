using System.Runtime.CompilerServices;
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

    public FilterValue this[int code]
    {
        get
        {
            FilterValue value = At(code, out ReadOnlySpan<byte> utf8);
            return value.Kind == FilterValueKind.Text ? FilterValue.Of(Encoding.UTF8.GetString(utf8)) : value;
        }
    }

    /// <summary>Returns the content of a string only as bytes.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public FilterValue At(int code, out ReadOnlySpan<byte> utf8)
    {
        ReadOnlySpan<byte> bytes = _values[code].Span;
        var kind = (FilterValueKind)bytes[0];
        utf8 = kind == FilterValueKind.Text ? bytes[1..] : default;
        return kind == FilterValueKind.Text ? FilterValue.Utf8Text : FilterValue.OfBits(kind, MemoryMarshal.Read<long>(bytes[1..]));
    }

    public ReadOnlySpan<ushort> RowsOf(Range codes) => _rows.AsSpan(_starts[codes.Start.Value].._starts[codes.End.Value]);

    /// <summary>The codes that sort like a value. There can be several, such as those of 1 and 1.0.</summary>
    public Range CodesOf(FilterValue value)
    {
        byte[]? utf8 = value.ToUtf8();
        int first = PartitionPoint(0, code => Order(code) < 0);
        int end = first;
        while (end < Count && Order(end) == 0) end++;
        return first..end;

        int Order(int code)
        {
            FilterValue stored = At(code, out ReadOnlySpan<byte> text);
            if (stored.Kind != FilterValueKind.Text || value.Kind != FilterValueKind.Text) return Compare(stored, value);
            return utf8 is null ? Compare(this[code], value) : text.SequenceCompareTo(utf8);
        }
    }

    /// <summary>The codes of the strings that start with the pattern's prefix.</summary>
    public Range CodesOf(LikePattern pattern)
    {
        int first = PartitionPoint(0, code => Order(code) < 0);
        return first..PartitionPoint(first, code => Order(code) == 0);

        int Order(int code)
        {
            FilterValue stored = At(code, out ReadOnlySpan<byte> text);
            if (stored.Kind != FilterValueKind.Text) return Compare(stored, FilterValue.Utf8Text);
            return text[..Math.Min(text.Length, pattern.Utf8Prefix.Length)].SequenceCompareTo(pattern.Utf8Prefix);
        }
    }

    /// <summary>The codes of the values that have the type of <paramref name="like"/> and are within two bounds.</summary>
    public Range CodesOf(FilterValue like, Func<FilterValue, bool> isBelow, Func<FilterValue, bool> isAbove)
    {
        int type = TypeOf(like), first = PartitionPoint(0, code => Precedes(this[code], isBelow));
        Func<FilterValue, bool> isNotAbove = value => !isAbove(value);
        return first..PartitionPoint(first, code => Precedes(this[code], isNotAbove));

        bool Precedes(FilterValue value, Func<FilterValue, bool> test) => TypeOf(value) == type ? test(value) : TypeOf(value) < type;
    }

    /// <summary>The first code from <paramref name="low"/> on that does not satisfy the test.</summary>
    private int PartitionPoint(int low, Func<int, bool> precedes)
    {
        for (int high = Count; low < high;)
        {
            int middle = (low + high) >>> 1;
            (low, high) = precedes(middle) ? (middle + 1, high) : (low, middle);
        }

        return low;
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
