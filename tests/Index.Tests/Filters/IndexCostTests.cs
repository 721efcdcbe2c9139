using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Tests.Filters;

/// <summary>An index never makes a filter slower. Work is counted in tests of values, and in allocations, which show decoding.</summary>
public sealed class IndexCostTests
{
    private const int Rows = 4096;

    /// <summary>A vectorized comparison handles this many rows in the time of one test.</summary>
    private const int ColumnarRowsPerTest = 16;

    /// <summary>Covers the lookups of a short condition, but not one string for each of its tests.</summary>
    private const int FixedBytes = 4096;

    private static readonly string s_padding = new('x', 2000);

    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            RandomFilter.Field(100, "n", DataType.Int64), RandomFilter.Field(101, "f", DataType.Double),
            RandomFilter.Field(102, "b", DataType.Bool),
            RandomFilter.Field(103, "s", DataType.VarChar), RandomFilter.Field(104, "doc", DataType.Json),
            RandomFilter.Field(105, "shape", DataType.Geometry),
            RandomFilter.Field(106, "tags", DataType.Array) with { ElementType = DataType.VarChar },
        ],
    };

    private static readonly string[] s_conditions =
    [
        "n == 7", "n != 7", "n < 2000", "n in [1, 2, 3]", $"n in [{List(i => $"{2 * i}")}]", "n % 3 == 1", "n is null", "n < f",
        "f >= 10.5", $"f in [{List(i => $"{i}.5")}]", "b == true",
        "s == '7'", "s > '2'", "s in ['1', '2']", $"s in [{List(i => $"'{i}'")}]",
        "s like '1%'", "s like '%7 %'", "s like '%7'", "s like '1%7'", "s like '%1_3%'", "s like '_2%'", "s like '7'",
        "doc['n'] == 7", "doc['n'] + 1 > 9", "doc['s'] >= '2'", "doc['s'] like '%7%'", $"doc['s'] in [{List(i => $"'{i}'")}]",
        "exists doc['n']", "doc['n'] is null", "json_contains(doc['tags'], 't1')",
        "tags[0] like '%1%'", "tags == []", "array_length(tags) > 1", "array_contains_all(tags, ['t1', 'all'])",
        $"array_contains_any(tags, [{List(i => $"'t{i}'")}])",
        "st_intersects(shape, 'POLYGON ((0 0, 3 0, 3 3, 0 3, 0 0))')", "st_dwithin(shape, 'POINT (1 1)', 1000)",
    ];

    [Theory]
    [InlineData(Rows, 1)]
    [InlineData(Rows, 50)]
    [InlineData(40, 1)]
    [InlineData(40, 50)]
    [Trait("Speed", "Slow")]
    public void No_condition_does_more_work_with_an_index(int distinctValues, int rowStride)
    {
        var columns = Columns(distinctValues);
        var (plain, indexed) = (new FilterSource(columns, runRows: Rows), new FilterSource(columns, Rows, Rows, Rows));
        var among = new BitSet(Rows);
        for (int row = 0; row < Rows; row += rowStride) among.Set(row);

        var failures = new List<string>();
        foreach (string text in s_conditions.SelectMany(condition => (string[])[condition, $"not ({condition})"]))
        {
            var filter = Compile(text);
            var (expected, scanBytes) = Measure(plain, filter, among);
            var (found, indexBytes) = Measure(indexed, filter, among);

            // Selected rows are copied before their test, which doubles its cost.
            double testsPerRow = rowStride > 1 ? 2 : filter.Root.IsRowWise ? 1 : 1.0 / ColumnarRowsPerTest;
            double scanTests = testsPerRow * plain.RowsScanned;
            double indexTests = indexed.ValuesTested + (testsPerRow * indexed.RowsScanned);
            int lookups = filter.Root is IndexedNode { IsExact: false } ? 3 : 0;
            if (!expected.Words.SequenceEqual(found.Words) || indexTests > scanTests + lookups || indexBytes > scanBytes + FixedBytes)
            {
                failures.Add($"{text[..Math.Min(40, text.Length)]}: {found.Count()} of {expected.Count()} rows, "
                    + $"{indexTests} tests against {scanTests}, {indexBytes} bytes against {scanBytes}");
            }
        }

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }

    [Theory]
    [InlineData("s like '%1_3%'")]
    [InlineData("doc['s'] like '%1_3%'")]
    [InlineData("tags[0] like '%1_3%'")]
    public void Pattern_decodes_no_text(string text)
    {
        var (_, bytes) = Measure(new FilterSource(Columns(Rows), runRows: Rows), Compile(text), new BitSet(Rows, true));
        Assert.InRange(bytes, 0, FixedBytes);
    }

    [Fact]
    public void Spatial_filter_tests_only_the_polygons_in_its_box()
    {
        var source = new FilterSource(Columns(Rows), blockRows: 1000, Rows, Rows);
        BitSet found = source.Select(Compile("st_intersects(shape, 'POLYGON ((0.75 0.75, 3.25 0.75, 3.25 2.25, 0.75 2.25, 0.75 0.75))')"));
        Assert.Equal((6, 6), (found.Count(), source.RowsScanned));
    }

    private static (BitSet Rows, long Bytes) Measure(FilterSource source, ColumnPredicate filter, BitSet among)
    {
        source.Select(filter, among: among); // Builds the index, and fills the pools.
        long before = GC.GetAllocatedBytesForCurrentThread();
        BitSet rows = source.Select(filter, among: among);
        return (rows, GC.GetAllocatedBytesForCurrentThread() - before);
    }

    private static ColumnPredicate Compile(string text) => ColumnPredicate.Compile(PlainLiterals.Parse(text, s_schema));

    private static string List(Func<int, string> item) => string.Join(", ", Enumerable.Range(0, 1000).Select(item));

    private static ImmutableArray<Column> Columns(int distinctValues)
    {
        int[] values = [.. Enumerable.Range(0, Rows).Select(row => row % distinctValues)];
        return
        [
            new ScalarColumn<long>(new FieldId(100), DataType.Int64, Array.ConvertAll(values, v => (long)v)),
            new ScalarColumn<double>(new FieldId(101), DataType.Double, Array.ConvertAll(values, v => v + 0.5)),
            new ScalarColumn<bool>(new FieldId(102), DataType.Bool, Array.ConvertAll(values, v => v % 2 == 0)),
            new StringColumn(new FieldId(103), Array.ConvertAll(values, v => $"{v} {s_padding[..(v % 8 == 0 ? 2000 : 200)]} {v}")),
            Json(104, v => $$"""{"n":{{v}},"s":"{{v}}","tags":["t{{v}}"]}"""),
            new StringColumn(new FieldId(105), Array.ConvertAll(values, v => Square(v % 64, v / 64))),
            Json(106, v => $"""["t{v}","all"]"""),
        ];

        JsonColumn Json(long id, Func<int, string> text) =>
            new(new FieldId(id), Array.ConvertAll(values, v => (ReadOnlyMemory<byte>)Encoding.UTF8.GetBytes(text(v))));

        static string Square(int x, int y) => $"POLYGON (({x} {y}, {x}.5 {y}, {x}.5 {y}.5, {x} {y}.5, {x} {y}))";
    }
}
