using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Tests.Filters;

public sealed class FilterPropertyTests
{
    private const int Rows = 60;

    [Fact]
    [Trait("Speed", "Slow")]
    public void Filter_and_its_negation_match_the_reference_and_partition_the_rows_without_nulls()
    {
        for (int seed = 0; seed < 600; seed++)
        {
            var (filter, rows, columns) = Case(seed);
            int[] matching = Matching(filter.Text, columns), others = Matching($"not ({filter.Text})", columns);
            Assert.True(matching.SequenceEqual(Enumerable.Range(0, Rows).Where(r => filter.Truth(rows[r]) == true)), filter.Text);
            Assert.True(others.SequenceEqual(Enumerable.Range(0, Rows).Where(r => filter.Truth(rows[r]) == false)), $"not {filter.Text}");
            if (seed % 2 == 0) Assert.Equal(Enumerable.Range(0, Rows), matching.Concat(others).Order());
        }
    }

    // One degree of a great circle is 111,195 m.
    [Theory]
    [InlineData("st_dwithin(shape, 'POINT (0 0)', 111100)", "0")]
    [InlineData("st_dwithin(shape, 'POINT (0 0)', 111200)", "0,1")]
    [InlineData("st_dwithin(shape, 'POINT (-179.5 0)', 111200)", "2")]
    [InlineData("st_dwithin(shape, 'POINT (10 62)', 111100)", "")]
    [InlineData("st_dwithin(shape, 'POINT (10 62)', 111200)", "3")]
    [InlineData("st_dwithin(shape, 'POINT (180 85)', 1)", "6")]
    [InlineData("not st_isvalid(shape)", "4")]
    [InlineData("st_intersects(shape, 'GEOMETRYCOLLECTION (POINT Z (0 1 9), POINT (20.25 20.5))')", "1,4")]
    [InlineData("st_within(shape, 'POLYGON EMPTY')", "")]
    [InlineData("st_within(shape, 'POLYGON ((-1 0, 30 0, 30 70, -1 70, -1 0))')", "1,3,4")]
    [InlineData("st_touches(shape, 'POLYGON ((-1 0, 30 0, 30 70, -1 70, -1 0))')", "0")]
    [InlineData("not st_intersects(shape, 'POLYGON ((-1 0, 30 0, 30 70, -1 70, -1 0))')", "2,5,6")]
    [InlineData("st_intersects(shape, 'POLYGON ((-1 -1, 30 -1, 30 70, 30 -1, -1 -1))')", "")]
    [InlineData("st_intersects(shape, 'POLYGON ((-1 -1, 30 -1, 30 70, -1 70, -1 -1), (19 19, 22 19, 22 22, 19 22, 19 19))')", "0,1,3")]
    public void Spatial_predicates_handle_distances_and_unusual_shapes(string filter, string expected)
    {
        string[] shapes =
        [
            "POINT (0 0)", "POINT ZM (0 1 5 6)", "POINT (179.5 0)", "LINESTRING (5 61, 15 61)",
            "POLYGON ((20 20, 21 21, 21 20, 20 21, 20 20))", "POINT EMPTY", "POINT (0 95)",
        ];
        ImmutableArray<Column> columns = [new StringColumn(new FieldId(102), shapes)];
        Assert.Equal(expected, string.Join(',', Matching(filter, columns)));
    }

    [Theory]
    [InlineData("f * 26 > 25999.9999", true)]
    [InlineData("25999.9999 < 26 * f", true)]
    [InlineData("f * 26 == 25999.9999", false)]
    [InlineData("f * 26 in [25999.9999, 1]", false)]
    [InlineData("f * 26 not in [25999.9999, 26000]", false)]
    [InlineData("f + 16777217 == 16778217", true)]
    [InlineData("f * 1e38 * 1e200 < 1e300", true)]
    [InlineData("x * 2 > 88", true)]
    [InlineData("not (x * 2 > 88)", false)]
    [InlineData("(x * 4 + 1) - x * 4 == 1", true)]
    [InlineData("x * 2 + 1 in [9223372036854775808.0]", false)]
    [InlineData("x ** 1000 > x ** 3", true)]
    [InlineData("doc['x'] * 2 > 88", true)]
    [InlineData("doc['a'] == [1, 2.0, ['b']]", true)]
    [InlineData("doc['a'] == [1, 2]", false)]
    [InlineData("doc['none'] != []", true)]
    [InlineData("floats == [0.123456789]", true)]
    [InlineData("floats[0] == 0.123456789 and array_contains(floats, 0.123456789)", true)]
    public void Numbers_and_arrays_are_compared_without_losing_digits(string filter, bool expected)
    {
        CollectionSchema schema = RandomFilter.Schema with
        {
            Fields =
            [
                RandomFilter.Schema.Fields[0],
                new() { Id = new FieldId(101), Name = "f", Type = DataType.Float },
                new() { Id = new FieldId(102), Name = "doc", Type = DataType.Json },
                RandomFilter.Schema.Find("tags")! with { Name = "floats", ElementType = DataType.Float },
            ],
        };
        ImmutableArray<Column> columns =
        [
            new ScalarColumn<long>(new FieldId(100), DataType.Int64, new[] { 1L << 62 }),
            new ScalarColumn<float>(new FieldId(101), DataType.Float, new[] { 1000f }),
            Json(102, """{"x":4611686018427387904,"a":[1,2,["b"]]}"""), Json(103, "[0.12345679]"),
        ];
        Assert.Equal(expected, Matching(filter, columns, schema).Length == 1);

        static JsonColumn Json(long id, string json) => new(new FieldId(id), new ReadOnlyMemory<byte>[] { Encoding.UTF8.GetBytes(json) });
    }

    private static (RandomFilter Filter, RandomFilter.Row[] Rows, ImmutableArray<Column> Columns) Case(int seed)
    {
        var random = new Random(seed);
        RandomFilter.Row[] rows = [.. Enumerable.Range(0, Rows).Select(_ => RandomFilter.RandomRow(random, hasNulls: seed % 2 == 1))];
        return (RandomFilter.Next(random, random.Next(4)), rows, RandomFilter.Columns(rows));
    }

    /// <summary>Encoded and decoded, as on the way from a proxy to a query node.</summary>
    private static FilterExpression Parse(string text, CollectionSchema schema) =>
        FilterDecoder.Decode(FilterEncoder.Encode(PlainLiterals.Parse(text, schema)), schema);

    /// <summary>Selects the rows without an index and with one, which must agree.</summary>
    internal static int[] Matching(string text, ImmutableArray<Column> columns, CollectionSchema? schema = null)
    {
        var (predicate, rows) = (ColumnPredicate.Compile(Parse(text, schema ?? RandomFilter.Schema)), columns[0].Count);
        var (scanned, indexed) = (new FilterSource(columns).Select(predicate), new FilterSource(columns, rows, rows).Select(predicate));
        Assert.True(scanned.Words.SequenceEqual(indexed.Words), $"the index changes the result of {text}");
        return [.. Enumerable.Range(0, rows).Where(scanned.Get)];
    }
}
