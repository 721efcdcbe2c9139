using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Spatial;
using MiniMilvus.Index.Values;
using NetTopologySuite.IO;
using NetTopologySuite.Operation.RelateNG;
using static System.FormattableString;

namespace MiniMilvus.Index.Tests.Filters;

public sealed class FilterLimitTests // (Q11)
{
    private static readonly FieldId s_field = new(102);
    private static readonly CancellationToken s_cancelled = new(canceled: true);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Relation_with_too_many_intersections_is_rejected_whether_the_shape_is_stored_or_in_the_filter()
    {
        string tangle = $"LINESTRING {Ring(1200, 2.9)}", diagonal = "LINESTRING (-2 -2, 2 2)";
        AssertTooComplex(tangle, $"st_touches(shape, '{diagonal}')", "500000 pairs");
        AssertTooComplex(diagonal, $"st_crosses(shape, '{tangle}')", "500000 pairs");
        Assert.True(Matches(tangle, $"st_intersects(shape, '{diagonal}') and st_isvalid(shape)"));
        Assert.False(Matches(tangle, "st_contains(shape, 'POINT (0 0)')"));
        Assert.False(Matches($"POLYGON ({Ring(1200, 2.9)})", "st_isvalid(shape)"));
    }

    [Theory]
    [InlineData("MULTIPOLYGON", "", "st_touches(shape, 'LINESTRING (-1 0, 1 0)')")]
    [InlineData("MULTIPOLYGON", "", "st_isvalid(shape)")]
    [InlineData("GEOMETRYCOLLECTION", "POLYGON ", "st_intersects(shape, 'POINT (0 0)')")]
    public void Too_many_edges_at_one_point_are_rejected(string type, string part, string filter)
    {
        IEnumerable<string> triangles = Enumerable.Range(0, 400).Select(i => $"{part}((0 0, {2 * i} 9, {(2 * i) + 1} 9, 0 0))");
        AssertTooComplex($"{type} ({string.Join(", ", triangles)})", filter, "at one point");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Large_ordinary_polygons_are_within_the_limits()
    {
        string circle = $"POLYGON ({Ring(20_000, Math.Tau / 20_000)})";
        Assert.True(Matches(circle, $"st_equals(shape, '{circle}') and st_isvalid(shape) and st_crosses(shape, 'LINESTRING (0 0, 2 1)')"));
    }

    [Fact]
    public void Work_within_one_row_observes_the_token()
    {
        var shape = new WKTReader().Read("LINESTRING (0 0, 1 1)");
        Assert.Throws<OperationCanceledException>(() => new PreparedShape(shape, s_cancelled).Evaluate(shape, RelatePredicate.Touches()));
        Assert.Throws<OperationCanceledException>(() => new SphericalCap(new(5, 5), 1).Intersects(shape, s_cancelled));
        Assert.Throws<OperationCanceledException>(() => new LikePattern("%a_b%").IsMatch("aaaa"u8, s_cancelled));
        RowOperand sum = RowOperand.Bind(((CompareFilter)Parse("x + x > 1")).Left, new ColumnBatch([], 1, s_cancelled));
        Assert.Throws<OperationCanceledException>(() => sum.At(0));
    }

    [Theory]
    [InlineData("string")]
    [InlineData("words")]
    [InlineData("any")]
    public void No_row_is_tested_after_the_deadline(string kind)
    {
        using var deadline = new CancellationTokenSource();
        int tested = 0;
        PredicateNode node = kind switch
        {
            "string" => new TextNode(s_field, (_, _) => Test(), isNegated: false),
            "words" => new WordsNode(s_field, TextQuery.AnyOf(new TextAnalyzer(Analyze), "", 1), isNegated: false),
            _ => new CallingNode(Test),
        };
        var batch = new ColumnBatch([new StringColumn(s_field, Enumerable.Repeat("a", 64).ToArray())], 64, deadline.Token);
        Assert.Throws<OperationCanceledException>(() => node.Evaluate(batch, new ulong[1]));
        Assert.Equal(3, tested);

        IEnumerable<TextToken> Analyze(string text) => text.Where(_ => Test()).Select(_ => default(TextToken));

        bool Test()
        {
            if (++tested == 3) deadline.Cancel();
            return false;
        }
    }

    [Fact]
    public void Memory_does_not_grow_with_conditions_times_rows()
    {
        var rows = new BitSet(1 << 24);
        var known = new KnownWords((_, _) => rows);
        Assert.Equal(16, Enumerable.Range(0, 100).Count(_ => known.RowsOf(s_field, TextQuery.AnyOf(new(_ => []), "", 1)) is not null));

        var batch = new ColumnBatch([new StringColumn(s_field, Enumerable.Repeat("a", 2).ToArray())], 1, default) { Picked = new int[1] };
        Assert.Same(batch.Find(s_field), batch.Find(s_field));
    }

    private static FilterExpression Parse(string text) => PlainLiterals.Parse(text, RandomFilter.Schema);

    private static string Ring(int vertices, double step) =>
        $"({string.Concat(Enumerable.Range(0, vertices).Select(i => Invariant($"{Math.Cos(i * step)} {Math.Sin(i * step)}, ")))}1 0)";

    private static bool Matches(string shape, string filter) =>
        FilterPropertyTests.Matching(filter, [new StringColumn(s_field, new[] { shape })]).Length == 1;

    private static void AssertTooComplex(string shape, string filter, string limit)
    {
        MiniMilvusException e = Assert.Throws<MiniMilvusException>(() => Matches(shape, filter));
        Assert.Equal(ErrorKind.Invalid, e.Kind);
        Assert.Contains(limit, e.Message, StringComparison.Ordinal);
    }

    private sealed class CallingNode(Func<bool> test) : RowNode(isNegated: false)
    {
        protected override Func<int, bool?> Bind(in ColumnBatch batch) => _ => test();
    }
}
