using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;

namespace MiniMilvus.Index.Filters;

/// <summary>A hash set of a filter's constants. It compares values by the same rules as <see cref="FilterValue.AreEqual"/>.</summary>
internal sealed class ConstantSet
{
    private readonly HashSet<long> _integers = [];
    private readonly HashSet<double> _floats = [];
    private readonly HashSet<string> _texts = new(StringComparer.Ordinal), _arrays = new(StringComparer.Ordinal);
    private readonly bool _hasTrue, _hasFalse;

    public ConstantSet(ImmutableArray<FilterValue> values)
    {
        foreach (FilterValue value in values)
        {
            switch (value.Kind)
            {
                case FilterValueKind.Int: _integers.Add(value.Int); break;
                case FilterValueKind.Float: _floats.Add(value.Number); break;
                case FilterValueKind.Text: _texts.Add(value.Text); break;
                case FilterValueKind.Array: _arrays.Add(value.Text); break;
                case FilterValueKind.Bool when value.Bool: _hasTrue = true; break;
                case FilterValueKind.Bool: _hasFalse = true; break;
            }
        }
    }

    public bool HasOnlyIntegers => _floats.Count == 0 && _texts.Count == 0 && !_hasTrue && !_hasFalse;

    public bool Contains(long value) => _integers.Contains(value);

    public bool Contains(ReadOnlySpan<byte> utf8)
    {
        Span<char> text = utf8.Length <= 256 ? stackalloc char[utf8.Length] : new char[utf8.Length];
        return _texts.GetAlternateLookup<ReadOnlySpan<char>>().Contains(text[..Encoding.UTF8.GetChars(utf8, text)]);
    }

    public bool Contains(in FilterValue value) => value.Kind switch
    {
        // Beyond 2^53, several integers round to the same double, so require exact equality.
        FilterValueKind.Int => _integers.Contains(value.Int)
            || (_floats.Count > 0 && _floats.Contains(value.Number) && FilterValue.AreEqual(value, FilterValue.Of(value.Number))),
        // Integer arithmetic that overflows 64 bits yields a Float value that also keeps the exact result. Its Number is then only an
        // approximation, so require exact equality here too.
        FilterValueKind.Float => (_floats.Contains(value.Number) || ContainsInteger(value.Number))
            && FilterValue.AreEqual(value, FilterValue.Of(value.Number)),
        FilterValueKind.Text => _texts.Contains(value.Text),
        FilterValueKind.Array => _arrays.Contains(value.Text),
        FilterValueKind.Bool => value.Bool ? _hasTrue : _hasFalse,
        _ => false,
    };

    private bool ContainsInteger(double value) =>
        value == Math.Floor(value) && value is >= -9223372036854775808.0 and < 9223372036854775808.0 && _integers.Contains((long)value);
}

/// <summary>Evaluates IN on an integer column.</summary>
internal sealed class IntegerInNode(Core.FieldId field, ConstantSet set, bool isNegated) : PredicateNode
{
    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        into.Clear();
        Column? column = batch.Find(field);
        if (column is ScalarColumn<int> int32Column)
        {
            ReadOnlySpan<int> values = int32Column.Values.Span[..batch.Rows];
            for (int row = 0; row < values.Length; row++)
            {
                if (set.Contains((long)values[row])) into[row >> 6] |= 1UL << row;
            }
        }
        else if (column is ScalarColumn<long> int64Column)
        {
            ReadOnlySpan<long> values = int64Column.Values.Span[..batch.Rows];
            for (int row = 0; row < values.Length; row++)
            {
                if (set.Contains(values[row])) into[row >> 6] |= 1UL << row;
            }
        }
        else
        {
            return;
        }

        ApplyNegationAndNulls(into, batch.Rows, isNegated, column.Valid);
    }
}

/// <summary>Evaluates a comparison, IN or LIKE on the UTF-8 bytes of a VarChar column.</summary>
internal sealed class TextNode(Core.FieldId field, Func<ReadOnlySpan<byte>, CancellationToken, bool> test, bool isNegated) : PredicateNode
{
    public override bool IsRowWise => true;

    public override void Evaluate(in ColumnBatch batch, Span<ulong> into)
    {
        into.Clear();
        if (batch.Find(field) is not StringColumn column) return;
        for (int row = 0; row < batch.Rows; row++)
        {
            batch.Stop.ThrowIfCancellationRequested();
            if (!column.IsNull(row) && test(column.BytesAt(row).Span, batch.Stop) != isNegated) into[row >> 6] |= 1UL << row;
        }
    }
}
