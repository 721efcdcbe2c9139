using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Tests.Filters;

/// <summary>Every plan must select the same rows as one without indexes, which other tests compare with an interpreter.</summary>
public sealed class SegmentFilterTests
{
    private static readonly CollectionSchema s_schema = ColumnPredicateTests.Schema;

    private static readonly string[] s_values =
    [
        "0", "-0.0", "1", "1.0", "2.5", "9007199254740992", "9007199254740993", "9007199254740992.0", "1e300", "true", "false", "\"\"",
        "\"1\"", "\"a\"", "\"ab\"", "\"\uFFFD\"", "\"\U0001F600\"", "[]", "[1]", "[1.0, \"a\", true]", "[[1], 0]",
    ];

    [Fact]
    [Trait("Speed", "Slow")]
    public void Random_filters_select_the_rows_of_a_scan()
    {
        var random = new Random(3);
        for (int round = 0; round < 1000; round++)
        {
            AssertSame(ColumnPredicateTests.Condition(random, round % 3), s_schema, ColumnPredicateTests.Columns(random, 300), random);
            if (round % 4 > 0) continue;
            RandomFilter.Row[] rows = [.. Enumerable.Range(0, 100).Select(_ => RandomFilter.RandomRow(random, hasNulls: true))];
            AssertSame(RandomFilter.Next(random, round % 3).Text, RandomFilter.Schema, RandomFilter.Columns(rows), random);
        }
    }

    [Fact]
    public void Mixed_types_nulls_and_missing_keys_keep_their_meaning()
    {
        var random = new Random(4);
        string[] all = [.. s_values.Append("null").Append("{}").Select(value => $$"""{"x":{{value}}}"""), "{}"];
        var columns = Documents(400, row => all[random.Next(all.Length)], hasNulls: true);
        foreach (string value in s_values)
        {
            string[] filters = value[0] is '[' or 't' or 'f' ? [] : [$"x < {value}", $"{value} <= x", $"x > {value}", $"x in [{value}]"];
            foreach (string filter in (string[])[.. filters, $"x == {value}", $"x != {value}", $"json_contains(x, {value})"])
                AssertSame(filter, s_schema, columns, random);
        }

        foreach (string filter in (string[])["array_length(x) == 0", "1 < array_length(x)", "array_length(x) + 1 in [1, 3] or x == 1"])
            AssertSame(filter, s_schema, columns, random);

        foreach (string filter in (string[])["x / 2 == 0", "x like 'a%'", "x like 'a_'", "grade == 3", "mark > 'a'", "late < 1"])
            AssertSame(filter, s_schema, columns, random);
    }

    [Theory]
    [InlineData("x == 7", 1)]
    [InlineData("x >= 500 and not (y == 3)", 4050)]
    [InlineData("x % 1000 == 0 or json_contains_any(tags, ['t1', 't2'])", 105)]
    [InlineData("name like 'file-49%' and exists y", 111)]
    [InlineData("array_length(tags) == 0 or array_contains_any(tags, ['t1', 't2'])", 100)]
    [InlineData("not (array_length(tags) > 0) or tags is null or tags == [] or array_contains(tags, 't1')", 50)]
    public void Indexed_filter_reads_no_row(string filter, int expected)
    {
        var (source, rows) = (new FilterSource(Numbered(), blockRows: 2500, indexedRows: 5000), new BitSet(5000, true));
        Assert.Null(new SegmentFilter(source, 0, default).Apply(Compile(filter, s_schema), rows, wanted: null));
        Assert.Equal((expected, 0), (rows.Count(), source.Reads));
    }

    [Theory]
    [InlineData("x > y", true, 4990)]
    [InlineData("x == y", false, 10)]
    [InlineData("x > y and y == 3", false, 499)]
    public void Only_a_wide_filter_without_an_index_is_deferred(string filter, bool isDeferred, int expected)
    {
        var (source, rows) = (new FilterSource(Numbered(), blockRows: 2500, indexedRows: 5000), new BitSet(5000, true));
        Func<int, bool>? recheck = new SegmentFilter(source, 0, default).Apply(Compile(filter, s_schema), rows, wanted: 10);
        Assert.Equal(isDeferred, recheck is not null);
        Assert.Equal(expected, Enumerable.Range(0, 5000).Count(row => rows[row] && recheck?.Invoke(row) != false));
    }

    private static ImmutableArray<Column> Numbered() =>
        Documents(5000, row => $$"""{"x":{{row}},"y":{{row % 10}},"tags":["t{{row % 100}}"],"name":"file-{{row}}"}""", hasNulls: false);

    private static ImmutableArray<Column> Documents(int rows, Func<int, string> json, bool hasNulls) =>
    [
        new JsonColumn(
            new FieldId(107), Enumerable.Range(0, rows).Select(row => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(json(row))).ToArray(),
            hasNulls ? [.. Enumerable.Range(0, rows).Select(row => row % 11 > 0)] : null),
    ];

    private static ColumnPredicate Compile(string text, CollectionSchema schema) =>
        ColumnPredicate.Compile(PlainLiterals.Parse(text, schema));

    private static void AssertSame(string filter, CollectionSchema schema, ImmutableArray<Column> columns, Random random)
    {
        var source = new FilterSource(columns, random.Next(20, 200), columns[0].Count - random.Next(30));
        foreach (string text in (string[])[filter, $"not ({filter})"])
        {
            // The index may cover rows that the read does not see, and the reverse.
            var (rows, density) = (new BitSet(columns[0].Count - random.Next(30)), random.Next(3) == 0 ? 0.2 : 0.95);
            for (int row = 0; row < rows.Length; row++) rows[row] = random.NextDouble() < density;
            int[] expected = [.. FilterPropertyTests.Matching(text, columns, schema).Where(row => row < rows.Length && rows[row])];
            new SegmentFilter(source, 0, default).Apply(Compile(text, schema), rows, wanted: null);
            Assert.True(expected.SequenceEqual(Enumerable.Range(0, rows.Length).Where(rows.Get)), text);
        }
    }
}
