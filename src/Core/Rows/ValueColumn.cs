using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Rows;

/// <summary>
/// What the columns of all types have in common: <paramref name="width"/> values a row, row after row. What differs between types is in
/// the classes below this one, and only there.
/// </summary>
public abstract class ValueColumn<T>(FieldId field, DataType type, int width, ReadOnlyMemory<T> values, bool[]? valid)
    : Column(field, type, values.Length / width, valid)
{
    private readonly ReadOnlyMemory<T> _values = values;
    private T[]? _unpacked;

    /// <summary>For stored text and other variable-length values, the first use decodes every row and keeps the result.</summary>
    public ReadOnlyMemory<T> Values
    {
        get
        {
            Verifier?.VerifyAll();
            return Packed is null ? _values : _unpacked ??= [.. Enumerable.Range(0, Count).Select(At)];
        }
    }

    /// <summary>Fixed-length values. The caller must pass the rows that it reads to <see cref="Column.Verifier"/>.</summary>
    internal ReadOnlyMemory<T> Unverified => _values;

    /// <summary>What stands in the place of a null.</summary>
    public abstract T Filler { get; }

    private protected int Width { get; } = width;

    public override FilterValue ValueAt(int row) => IsNull(row)
        ? FilterValue.Null
        : throw MiniMilvusException.Internal($"a column of type {GetType().Name} has no scalars");

    public override Column Take(ReadOnlySpan<int> rows)
    {
        if (Packed is { } packed)
        {
            var taken = rows.ToArray();
            return Over(Field, PackedValues.Of(taken.Length, i => packed[taken[i]]), TakeValid(rows));
        }

        var from = Values.Span;
        var to = new T[rows.Length * Width];
        if (Width == 1)
        {
            for (var i = 0; i < rows.Length; i++)
            {
                to[i] = Detach(from[rows[i]]);
            }
        }
        else
        {
            for (var i = 0; i < rows.Length; i++)
            {
                from.Slice(rows[i] * Width, Width).CopyTo(to.AsSpan(i * Width));
            }
        }

        return New(Field, Width, to, TakeValid(rows));
    }

    public override Column FillNulls(Column filler)
    {
        if (Valid is null)
        {
            return this;
        }

        var values = Values.ToArray();
        for (var row = 0; row < Count; row++)
        {
            if (!Valid[row])
            {
                ((ValueColumn<T>)filler).Values.Span.CopyTo(values.AsSpan(row * Width));
            }
        }

        return New(Field, Width, values, null);
    }

    public override bool HasSameValues(int row, Column other, int otherRow, int count) =>
        Type == other.Type && other is ValueColumn<T> same && Width == same.Width
        && AreSame(Values.Span.Slice(row * Width, count * Width), same.Values.Span.Slice(otherRow * Width, count * Width));

    public override void Check(CollectionSchema schema, FieldSchema field, ValueLimits limits)
    {
    }

    /// <summary>A column of this type with other values.</summary>
    public Column With(FieldSchema field, ReadOnlyMemory<T> values, bool[]? valid) => New(field.Id, WidthOf(field), values, valid);

    public override ColumnBuilder NewBuilder(FieldSchema field, int rows) => new Builder(this, field.Id, WidthOf(field), rows);

    public override ColumnBuilder NewBuilder(int rows) => new Builder(this, Field, Width, rows);

    public override Column NewDefault(FieldSchema field, int rows)
    {
        var json = field.DefaultValueJson ?? (field.IsDynamic ? "{}" : null);
        var values = new T[rows * WidthOf(field)];
        Array.Fill(values, json is null ? Filler : Parse(json));
        return New(field.Id, WidthOf(field), values, json is null ? new bool[rows] : null);
    }

    internal override Column Concat(IReadOnlyList<Column> parts, int count, bool[]? valid)
    {
        if (Packed is not null)
        {
            var all = parts.Select(part => part.Pack()).SelectMany(part => Enumerable.Range(0, part.Count).Select(part.BytesAt)).ToArray();
            return Over(Field, PackedValues.Of(count, row => all[row]), valid);
        }

        var (joined, at) = (GC.AllocateUninitializedArray<T>(checked(count * Width)), 0);
        foreach (var part in parts)
        {
            var from = ((ValueColumn<T>)part).Values.Span;
            LongCopy.Copy(from, joined.AsSpan(at));
            at += from.Length;
        }

        return New(Field, Width, joined, valid);
    }

    internal override ColumnBlock NewBlock(int rows, List<IDisposable> chunks) =>
        IsVariable ? new PackedBlock(Field, Type, rows, chunks) : new Block(Field, Type, Width, Allocate(rows * Width, chunks));

    internal override Column Over(FieldId field, PackedValues values, bool[]? valid)
    {
        var column = (ValueColumn<T>)New(field, 1, default, valid);
        column.SetPacked(values);
        return column;
    }

    /// <summary>The value of a row in a column of width 1. No other row is decoded.</summary>
    internal virtual T At(int row) => RowsAt(row, 1)[0];

    /// <summary>Fixed-length rows. Unlike <see cref="Values"/>, this verifies no others.</summary>
    private protected ReadOnlySpan<T> RowsAt(int first, int count)
    {
        Verifier?.Verify(first, count);
        return _values.Span.Slice(first * Width, count * Width);
    }

    private protected virtual Memory<T> Allocate(int length, List<IDisposable> chunks) => new T[length];

    /// <summary>Copies a value if it references native or mapped memory, because a result outlives its segments (Q4).</summary>
    private protected virtual T Detach(T value) => value;

    /// <summary>A column of this type.</summary>
    private protected abstract Column New(FieldId field, int width, ReadOnlyMemory<T> values, bool[]? valid);

    private protected abstract bool AreSame(ReadOnlySpan<T> values, ReadOnlySpan<T> others);

    /// <summary>A field's default value.</summary>
    private protected abstract T Parse(string json);

    private protected virtual int WidthOf(FieldSchema field) => 1;

    private bool[]? TakeValid(ReadOnlySpan<int> rows)
    {
        if (Valid is null)
        {
            return null;
        }

        var taken = new bool[rows.Length];
        for (var i = 0; i < rows.Length; i++)
        {
            taken[i] = Valid[rows[i]];
        }

        return taken;
    }

#pragma warning disable CA1517 // The analyzer misses that Write copies into the values.
    private sealed class Block(FieldId id, DataType type, int width, Memory<T> values) : ColumnBlock(id, values.Length / width)
#pragma warning restore CA1517
    {
        public override bool Accepts(Column? column) => column is ValueColumn<T> typed && typed.Type == type && typed.Width == width;

        public override Column Write(int at, Column from, int fromRow, int count)
        {
            var source = (ValueColumn<T>)from;
            source.Values.Span.Slice(fromRow * width, count * width).CopyTo(values.Span[(at * width)..]);
            return source.New(Field, width, values[..((at + count) * width)], WriteValid(at, from, fromRow, count));
        }
    }

    private sealed class Builder : ColumnBuilder
    {
        private readonly ValueColumn<T> _type;
        private readonly FieldId _field;
        private readonly int _width;
        private readonly T[] _values;

        public Builder(ValueColumn<T> type, FieldId field, int width, int rows)
            : base(rows) => (_type, _field, _width, _values) = (type, field, width, new T[rows * width]);

        public override Column Build() => _type.New(_field, _width, _values, Valid);

        private protected override void SetFiller(int row) => _values.AsSpan(row * _width, _width).Fill(_type.Filler);

        private protected override void SetValue(int row, Column from, int fromRow)
        {
            if (from is NarrowVectorColumn narrow && _values is float[] floats)
            {
                narrow.Widen(fromRow, floats.AsSpan(row * _width, _width));
                return;
            }

            var source = (ValueColumn<T>)from;
            if (_width == 1)
            {
                _values[row] = _type.Detach(source.At(fromRow));
            }
            else
            {
                source.RowsAt(fromRow, 1).CopyTo(_values.AsSpan(row * _width));
            }
        }
    }
}
