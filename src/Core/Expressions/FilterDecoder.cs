using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Expressions;

/// <summary>
/// Reads what <see cref="FilterEncoder"/> wrote, and binds its field ids to a schema. It checks structure, depth and size. The proxy's
/// parser has already checked that the types of operands fit together.
/// </summary>
internal ref struct FilterDecoder
{
    /// <summary>A level that the parser counts can be an OR inside an AND, and the innermost condition can hold the longest sum.</summary>
    public const int DepthMax = 4 * FilterExpression.DepthMax;

    /// <summary>One token can become several nodes: <c>flag</c> is <c>flag == true</c>.</summary>
    public const int NodesMax = 4 * FilterExpression.PartsMax;

    private readonly CollectionSchema _schema;
    private ReadOnlySpan<byte> _rest;
    private int _nodes;

    private FilterDecoder(ReadOnlySpan<byte> bytes, CollectionSchema schema)
    {
        _rest = bytes;
        _schema = schema;
    }

    /// <exception cref="MiniMilvusException">Invalid: the bytes are not a filter on this schema.</exception>
    public static FilterExpression Decode(ReadOnlySpan<byte> bytes, CollectionSchema schema)
    {
        var decoder = new FilterDecoder(bytes, schema);
        var filter = decoder.Filter(depth: 1);
        return decoder._rest.IsEmpty ? filter : throw Invalid("the end", $"{decoder._rest.Length} more bytes");
    }

    private static MiniMilvusException Invalid(string expected, object found) =>
        MiniMilvusException.Invalid($"encoded filter: expected {expected}, found {found}");

    private FilterExpression Filter(int depth) => Tag(depth++) switch
    {
        FilterTag.False => new ConstantFilter(false),
        FilterTag.True => new ConstantFilter(true),
        FilterTag.And => new AndFilter(Parts(depth)),
        FilterTag.Or => new OrFilter(Parts(depth)),
        FilterTag.Not => new NotFilter(Filter(depth)),
        FilterTag.Compare => new CompareFilter(Operand(depth), Choice<CompareOperator>(), Operand(depth)),
        FilterTag.In => new InFilter(Operand(depth), Values(FilterExpression.PartsMax)),
        FilterTag.Like => new LikeFilter(Operand(depth), new LikePattern(Text())),
        FilterTag.StartsWith => new StartsWithFilter(Operand(depth), Operand(depth)),
        FilterTag.IsNull => new IsNullFilter(Operand(depth)),
        FilterTag.Exists => new ExistsFilter(Operand<JsonOperand>(depth)),
        FilterTag.Contains => new ContainsFilter(Operand<JsonOperand>(depth), Choice<ContainsMode>(), Values(FilterExpression.PartsMax)),
        FilterTag.TextMatch => new TextMatchFilter(
            Operand<FieldOperand>(depth), TextFilter.CheckQuery(Text()), (int)Integer(1, TextMatchFilter.MinimumMax)),
        FilterTag.PhraseMatch => new PhraseMatchFilter(
            Operand<FieldOperand>(depth), Text(PhraseMatchFilter.PhraseLengthMax), Integer(0, uint.MaxValue)),
        FilterTag.Spatial => new SpatialFilter(Operand<FieldOperand>(depth), Choice<SpatialPredicate>(), Text(), Real()),
        FilterTag.Sample => new SampleFilter(Real()),
        var other => throw Invalid("a condition", $"tag {other}"),
    };

    private FilterOperand Operand(int depth) => Tag(depth++) switch
    {
        FilterTag.Constant => new ConstantOperand(Value()),
        FilterTag.Field => new FieldOperand(Field(isJson: false)),
        FilterTag.Json => new JsonOperand(Field(isJson: true), Path()),
        FilterTag.Arithmetic => new ArithmeticOperand(Operand(depth), Choice<ArithmeticOperator>(), Operand(depth)),
        FilterTag.ArrayLength => new ArrayLengthOperand(Operand<JsonOperand>(depth)),
        FilterTag.StringToDouble => new StringToDoubleOperand(Operand<JsonOperand>(depth)),
        FilterTag.Interval => new IntervalOperand(
            Operand<FieldOperand>(depth), new Interval((int)Integer(int.MinValue, int.MaxValue), Integer())),
        var other => throw Invalid("an operand", $"tag {other}"),
    };

    private T Operand<T>(int depth)
        where T : FilterOperand
    {
        var operand = Operand(depth);
        return operand as T ?? throw Invalid($"a {typeof(T).Name}", operand.GetType().Name);
    }

    private FilterTag Tag(int depth)
    {
        if (depth > DepthMax || ++_nodes > NodesMax)
        {
            throw Invalid($"at most {DepthMax} levels and {NodesMax} nodes", "more");
        }

        return (FilterTag)Take(1)[0];
    }

    /// <summary>The list grows as it is read, because nested lists could each claim all the remaining bytes.</summary>
    private ImmutableArray<FilterExpression> Parts(int depth)
    {
        var parts = ImmutableArray.CreateBuilder<FilterExpression>();
        for (var left = Integer(1, NodesMax); left > 0; left--)
        {
            parts.Add(Filter(depth));
        }

        return parts.DrainToImmutable();
    }

    private FieldSchema Field(bool isJson)
    {
        var id = new FieldId(Integer());
        return _schema.Find(id) is { IsVector: false } field && (field.Type == DataType.Json) == isJson
            ? field
            : throw Invalid($"a {(isJson ? "JSON" : "scalar")} field of collection {_schema.Name}", $"field id {id.Value}");
    }

    /// <summary>The name of a dynamic field adds a step to those that the parser counts.</summary>
    private ImmutableArray<JsonStep> Path() => ImmutableArray.CreateRange(Values(FilterExpression.DepthMax + 1), static step => step switch
    {
        { Kind: FilterValueKind.Text } => new JsonStep(step.Text),
        { Kind: FilterValueKind.Int, Int: >= 0 and <= int.MaxValue } => new JsonStep(null, (int)step.Int),
        _ => throw Invalid("a key or an index", step),
    });

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private ImmutableArray<FilterValue> Values(int countMax)
    {
        var values = new FilterValue[Integer(0, Math.Min(countMax, _rest.Length / 2))]; // A value has at least two bytes.
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = Value();
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(values);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private FilterValue Value() => (FilterValueKind)Take(1)[0] switch
    {
        FilterValueKind.Int => FilterValue.Of(Integer()),
        FilterValueKind.Text => FilterValue.Of(Text()),
        FilterValueKind.Float => FilterValue.Of(Real()),
        FilterValueKind.Bool => FilterValue.Of(Integer(0, 1) == 1),
        FilterValueKind.Array => FilterValue.OfArrayText(Text()),
        var other => throw Invalid("a constant", $"kind {other}"),
    };

    private string Text(int lengthMax = int.MaxValue)
    {
        var length = (int)Integer(-_rest.Length / sizeof(char), _rest.Length);
        var text = length >= 0
            ? Encoding.UTF8.GetString(Take(length))
            : new string(MemoryMarshal.Cast<byte, char>(Take(-length * sizeof(char))));
        return text.Length <= lengthMax ? text : throw Invalid($"at most {lengthMax} characters", text.Length);
    }

    private T Choice<T>()
        where T : struct, Enum
    {
        var choice = Unsafe.BitCast<int, T>(Take(1)[0]);
        return Enum.IsDefined(choice) ? choice : throw Invalid($"a {typeof(T).Name}", choice);
    }

    private double Real() => BinaryPrimitives.ReadDoubleLittleEndian(Take(sizeof(double)));

    private long Integer(long least, long most)
    {
        var value = Integer();
        return value >= least && value <= most ? value : throw Invalid($"a number from {least} to {most}", value);
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private long Integer()
    {
        var bits = 0UL;
        for (var shift = 0; shift < 64; shift += 7)
        {
            var next = Take(1)[0];
            bits |= (next & 0x7FUL) << shift;
            if (next < 0x80)
            {
                return (long)(bits >> 1) ^ -(long)(bits & 1);
            }
        }

        throw Invalid("a number of 64 bits", "a longer one");
    }

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    private ReadOnlySpan<byte> Take(int count)
    {
        if (count > _rest.Length)
        {
            throw Invalid("more bytes", "the end");
        }

        var taken = _rest[..count];
        _rest = _rest[count..];
        return taken;
    }
}
