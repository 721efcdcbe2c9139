using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// Encodes a filter's tree for a query node in another process (docs/formats/filter.md). <see cref="FilterDecoder"/> reads it.
/// </summary>
internal sealed class FilterEncoder
{
    private const int IntegerBytesMax = 10;

    private readonly ArrayBufferWriter<byte> _bytes = new();

    public static byte[] Encode(FilterExpression filter)
    {
        var encoder = new FilterEncoder();
        encoder.Filter(filter);
        return encoder._bytes.WrittenSpan.ToArray();
    }

    private FilterEncoder Filter(FilterExpression filter) => filter switch
    {
        ConstantFilter f => Tag(f.Value ? FilterTag.True : FilterTag.False),
        AndFilter f => Tag(FilterTag.And).Parts(f.Parts),
        OrFilter f => Tag(FilterTag.Or).Parts(f.Parts),
        NotFilter f => Tag(FilterTag.Not).Filter(f.Inner),
        CompareFilter f => Tag(FilterTag.Compare).Operand(f.Left).Byte((byte)f.Operator).Operand(f.Right),
        InFilter f => Tag(FilterTag.In).Operand(f.Operand).Values(f.Values),
        LikeFilter f => Tag(FilterTag.Like).Operand(f.Operand).Text(f.Pattern.Text),
        StartsWithFilter f => Tag(FilterTag.StartsWith).Operand(f.Operand).Operand(f.Prefix),
        IsNullFilter f => Tag(FilterTag.IsNull).Operand(f.Operand),
        ExistsFilter f => Tag(FilterTag.Exists).Operand(f.Operand),
        ContainsFilter f => Tag(FilterTag.Contains).Operand(f.Operand).Byte((byte)f.Mode).Values(f.Values),
        TextMatchFilter f => Tag(FilterTag.TextMatch).Operand(f.Operand).Text(f.Text).Integer(f.Minimum),
        PhraseMatchFilter f => Tag(FilterTag.PhraseMatch).Operand(f.Operand).Text(f.Text).Integer(f.Slop),
        SpatialFilter f => Tag(FilterTag.Spatial).Operand(f.Operand).Byte((byte)f.Predicate).Text(f.Shape).Real(f.Meters),
        SampleFilter f => Tag(FilterTag.Sample).Real(f.Share),
        _ => throw new NotSupportedException(filter.GetType().Name),
    };

    private FilterEncoder Operand(FilterOperand operand) => operand switch
    {
        ConstantOperand o => Tag(FilterTag.Constant).Value(o.Value),
        FieldOperand o => Tag(FilterTag.Field).Integer(o.Field.Id.Value),
        JsonOperand o => Tag(FilterTag.Json).Integer(o.Field.Id.Value).Path(o.Path),
        ArithmeticOperand o => Tag(FilterTag.Arithmetic).Operand(o.Left).Byte((byte)o.Operator).Operand(o.Right),
        ArrayLengthOperand o => Tag(FilterTag.ArrayLength).Operand(o.Array),
        StringToDoubleOperand o => Tag(FilterTag.StringToDouble).Operand(o.Operand),
        IntervalOperand o => Tag(FilterTag.Interval).Operand(o.Operand).Integer(o.Interval.Months).Integer(o.Interval.Seconds),
        _ => throw new NotSupportedException(operand.GetType().Name),
    };

    private FilterEncoder Parts(ImmutableArray<FilterExpression> parts)
    {
        Integer(parts.Length);
        foreach (var part in parts)
        {
            Filter(part);
        }

        return this;
    }

    private FilterEncoder Path(ImmutableArray<JsonStep> path) =>
        Values([.. path.Select(step => step.Key is { } key ? FilterValue.Of(key) : FilterValue.Of(step.Index))]);

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private FilterEncoder Values(ImmutableArray<FilterValue> values)
    {
        Integer(values.Length);
        foreach (var value in values)
        {
            Value(value);
        }

        return this;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private FilterEncoder Value(in FilterValue value)
    {
        Byte((byte)value.Kind);
        return value.Kind switch
        {
            FilterValueKind.Text or FilterValueKind.Array => Text(value.Text),
            FilterValueKind.Float => Real(value.Number),
            _ => Integer(value.Int),
        };
    }

    private FilterEncoder Text(string text)
    {
        // An escape can spell half of a surrogate pair, which UTF-8 would replace by another character.
        if (text.AsSpan().ContainsAnyInRange('\uD800', '\uDFFF'))
        {
            Integer(-text.Length);
            _bytes.Write(MemoryMarshal.AsBytes(text.AsSpan()));
            return this;
        }

        var length = Encoding.UTF8.GetByteCount(text);
        Integer(length);
        _bytes.Advance(Encoding.UTF8.GetBytes(text, _bytes.GetSpan(length)));
        return this;
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private FilterEncoder Integer(long value)
    {
        var to = _bytes.GetSpan(IntegerBytesMax);
        var length = 0;
        var rest = (ulong)((value << 1) ^ (value >> 63));
        for (; rest >= 0x80; rest >>= 7)
        {
            to[length++] = (byte)(rest | 0x80);
        }

        to[length++] = (byte)rest;
        _bytes.Advance(length);
        return this;
    }

    private FilterEncoder Real(double value)
    {
        BinaryPrimitives.WriteDoubleLittleEndian(_bytes.GetSpan(sizeof(double)), value);
        _bytes.Advance(sizeof(double));
        return this;
    }

    private FilterEncoder Tag(FilterTag tag) => Byte((byte)tag);

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private FilterEncoder Byte(byte value)
    {
        _bytes.GetSpan(1)[0] = value;
        _bytes.Advance(1);
        return this;
    }
}
