using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Tests.Expressions;

public sealed class FilterEncodingTests
{
    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new() { Id = new(100), Name = "id", Type = DataType.Int64, IsPrimaryKey = true },
            new() { Id = new(101), Name = "s", Type = DataType.VarChar },
            new() { Id = new(102), Name = "doc", Type = DataType.Json },
            new() { Id = new(103), Name = CollectionSchema.DynamicFieldName, Type = DataType.Json, IsDynamic = true },
            new() { Id = new(104), Name = "v", Type = DataType.FloatVector },
        ],
    };

    private readonly Random _random = new(1);
    private readonly HashSet<Type> _generated = [];

    [Fact]
    public void Every_kind_of_node_survives_the_round_trip()
    {
        for (var round = 0; round < 3000; round++)
        {
            var filter = NextFilter(depth: 4);
            Assert.Equal(filter.ToText(), RoundTrip(filter).ToText());
        }

        Assert.All(
            typeof(FilterExpression).Assembly.GetExportedTypes().Where(type => !type.IsAbstract
                && (type.IsSubclassOf(typeof(FilterExpression)) || type.IsSubclassOf(typeof(FilterOperand)))),
            type => Assert.Contains(type, _generated));
    }

    [Fact]
    public void Bytes_are_those_of_the_documented_example() => Assert.Equal(
        "0721C801060202020302D804", Convert.ToHexString(FilterEncoder.Encode(FilterExpression.Parse("id in [1, -2, 300]", s_schema)!)));

    [Fact]
    public void Deepest_filter_that_the_parser_accepts_is_decoded()
    {
        var text = $"id{string.Concat(Enumerable.Repeat(" + id", FilterExpression.DepthMax - 1))} > 0";
        for (var level = 0; level < FilterExpression.DepthMax; level++)
        {
            text = $"id == 1 and (id == 2 or {text})";
        }

        var filter = FilterExpression.Parse(text, s_schema)!;
        Assert.Equal(filter.ToText(), RoundTrip(filter).ToText());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Too_many_levels_nodes_or_values_are_rejected()
    {
        AssertRejected([.. Enumerable.Repeat((byte)FilterTag.Not, 1_000_000), (byte)FilterTag.True], "levels");
        AssertRejected([(byte)FilterTag.IsNull, .. Enumerable.Repeat((byte)FilterTag.Arithmetic, 1_000_000)], "levels");

        var wide = new OrFilter([.. Enumerable.Repeat(new ConstantFilter(true), FilterDecoder.NodesMax / 64)]);
        AssertRejected(FilterEncoder.Encode(new AndFilter([.. Enumerable.Repeat(wide, 64)])), "nodes");

        var key = new FieldOperand(s_schema.PrimaryKey);
        var values = Enumerable.Repeat(FilterValue.Of(0L), FilterExpression.PartsMax + 1);
        AssertRejected(FilterEncoder.Encode(new InFilter(key, [.. values])), $"to {FilterExpression.PartsMax}");
        AssertRejected(FilterEncoder.Encode(new InFilter(key, [.. values.Take(1000)]))[..100], "found 1000");
    }

    [Theory]
    [InlineData(102), InlineData(104), InlineData(105)]
    public void Field_that_is_unknown_or_of_another_kind_is_rejected(long id) => AssertRejected(
        FilterEncoder.Encode(new IsNullFilter(new FieldOperand(s_schema.PrimaryKey with { Id = new(id) }))), $"field id {id}");

    [Fact]
    [Trait("Speed", "Slow")]
    public void Damaged_bytes_are_rejected_as_invalid_or_are_another_filter()
    {
        for (var round = 0; round < 3000; round++)
        {
            var bytes = FilterEncoder.Encode(NextFilter(depth: 2));
            AssertRejected(bytes[.._random.Next(bytes.Length)], "expected");
            AssertRejected([.. bytes, 0], "the end");

            bytes[_random.Next(bytes.Length)] = (byte)_random.Next(256);
            var error = Record.Exception(() => FilterDecoder.Decode(bytes, s_schema));
            Assert.True(error is null or MiniMilvusException { Kind: ErrorKind.Invalid }, error?.ToString());
        }
    }

    private static FilterExpression RoundTrip(FilterExpression filter) => FilterDecoder.Decode(FilterEncoder.Encode(filter), s_schema);

    private static void AssertRejected(byte[] bytes, string message)
    {
        var error = Assert.Throws<MiniMilvusException>(() => FilterDecoder.Decode(bytes, s_schema));
        Assert.Equal(ErrorKind.Invalid, error.Kind);
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    private FilterExpression NextFilter(int depth) => Noted<FilterExpression>(_random.Next(depth == 0 ? 3 : -5, 15) switch
    {
        <= 0 and > -3 => new AndFilter(Many(2, () => NextFilter(depth - 1))),
        <= 1 => new OrFilter(Many(2, () => NextFilter(depth - 1))),
        2 => new NotFilter(NextFilter(depth - 1)),
        3 => new ConstantFilter(Pick(true, false)),
        4 => new CompareFilter(NextOperand(3), Pick(Enum.GetValues<CompareOperator>()), NextOperand(3)),
        5 => new InFilter(NextOperand(1), Many(0, NextValue)),
        6 => new LikeFilter(NextOperand(0), new LikePattern(NextText())),
        7 => new StartsWithFilter(NextOperand(0), NextOperand(0)),
        8 => new IsNullFilter(NextOperand(0)),
        9 => new ExistsFilter(NextJson()),
        10 => new ContainsFilter(NextJson(), Pick(Enum.GetValues<ContainsMode>()), Many(0, NextValue)),
        11 => new TextMatchFilter(NextField(), NextText(), Pick(1, 2, TextMatchFilter.MinimumMax)),
        12 => new PhraseMatchFilter(NextField(), NextText(), Pick<long>(0, 3, uint.MaxValue)),
        13 => new SpatialFilter(NextField(), Pick(Enum.GetValues<SpatialPredicate>()), NextText(), _random.NextDouble()),
        _ => new SampleFilter(_random.NextDouble()),
    });

    private FilterOperand NextOperand(int depth) => Noted<FilterOperand>(_random.Next(depth == 0 ? 6 : 9) switch
    {
        0 => new ConstantOperand(NextValue()),
        1 => NextField(),
        2 => NextJson(),
        3 => new ArrayLengthOperand(NextJson()),
        4 => new StringToDoubleOperand(NextJson()),
        5 => new IntervalOperand(NextField(), new Interval(_random.Next(-99, 99), NextInteger())),
        _ => new ArithmeticOperand(NextOperand(depth - 1), Pick(Enum.GetValues<ArithmeticOperator>()), NextOperand(depth - 1)),
    });

    private FieldOperand NextField() => new(s_schema.Fields[_random.Next(2)]);

    private JsonOperand NextJson() => new(
        s_schema.Fields[_random.Next(2, 4)], Many(0, () => Pick(new JsonStep(NextText()), new JsonStep(null, _random.Next()))));

    private FilterValue NextValue() => _random.Next(5) switch
    {
        0 => FilterValue.Of(Pick(true, false)),
        1 => FilterValue.Of(NextInteger()),
        2 => FilterValue.Of(Pick(-0.0, 1.0, double.Epsilon, double.MaxValue, _random.NextDouble())),
        3 => FilterValue.Of(NextText()),
        _ => FilterValue.OfArray([FilterValue.Of(NextInteger()), FilterValue.Of(NextText())]),
    };

    private long NextInteger() => Pick(long.MinValue, long.MaxValue, _random.NextInt64(long.MinValue, long.MaxValue) >> _random.Next(64));

    private string NextText() => string.Concat(Many(0, () => Pick("a", "'", "\\", "%", "\0", "é", "文", "\U0001F600", "\uD800")));

    private ImmutableArray<T> Many<T>(int least, Func<T> next) => [.. Enumerable.Range(0, _random.Next(least, 4)).Select(_ => next())];

    private T Pick<T>(params T[] choices) => choices[_random.Next(choices.Length)];

    private T Noted<T>(T node)
        where T : notnull
    {
        _generated.Add(node.GetType());
        return node;
    }
}
