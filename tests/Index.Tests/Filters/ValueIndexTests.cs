using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Tests.Filters;

/// <summary>Scalar indexes, as <see cref="SegmentFilter"/> uses them.</summary>
public sealed class ValueIndexTests
{
    private static readonly CollectionSchema s_schema = ColumnPredicateTests.Schema;

    [Fact]
    [Trait("Speed", "Slow")]
    public void A_filter_passes_the_same_rows_with_indexes_by_value_as_without()
    {
        var random = new Random(7);
        for (var round = 0; round < 3000; round++)
        {
            int rows = random.Next(100, 300);
            ImmutableArray<Column> columns = ColumnPredicateTests.Columns(random, rows);
            string text = random.Next(2) == 0
                ? ColumnPredicateTests.Condition(random, 2)
                : $"({ColumnPredicateTests.Condition(random, 1)}) and s like '{"ab"[random.Next(2)]}{"ab"[random.Next(2)]}%' and i == 3";
            var filter = ColumnPredicate.Compile(FilterExpression.Parse(text, s_schema)!);
            var source = new FilterSource(columns, blockRows: random.Next(30, 150), indexedRows: rows - random.Next(10))
            {
                Unindexed = columns[random.Next(columns.Length)].Field,
            };
            BitSet all = new FilterSource(columns).Select(filter);

            Assert.True(all.Words.SequenceEqual(source.Select(filter).Words), text);
        }
    }

    [Theory]
    [InlineData("s == 'tenant 7'", 10)]
    [InlineData("s in ['tenant 7', 'tenant 8', 'nobody']", 20)]
    [InlineData("s like 'tenant 99%'", 110)]
    [InlineData("s == 'tenant 7' and id < 100000", 10)]
    [InlineData("s == 'nobody' or id >= 9990", 10)]
    [InlineData("9998 <= id", 2)]
    [InlineData("id in []", 0)]
    [InlineData("s != 'tenant 7'", 9990)]
    [InlineData("id >= 5000", 5000)]
    public void Indexed_conditions_scan_no_row(string text, int expected)
    {
        const int rows = 10_000;
        ImmutableArray<Column> columns =
        [
            new ScalarColumn<long>(new FieldId(100), DataType.Int64, Enumerable.Range(0, rows).Select(i => (long)i).ToArray()),
            new StringColumn(new FieldId(104), Enumerable.Range(0, rows).Select(i => $"tenant {i % 1000}").ToArray()),
        ];
        var (source, filter) = (new FilterSource(columns, rows, rows), ColumnPredicate.Compile(FilterExpression.Parse(text, s_schema)!));

        Assert.Equal((expected, 0), (source.Select(filter).Count(), source.RowsScanned));
    }
}
