using System.Collections.Immutable;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Texts;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Postings;

namespace MiniMilvus.Index.Tests.Filters;

/// <summary>When a filter tests a phrase on single rows instead of searching for all of its rows. The newest rows have no index.</summary>
public sealed class PhraseFilterTests
{
    private const int Rows = 8000, IndexedRows = 7900;

    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields =
        [
            new() { Id = new(100), Name = "n", Type = DataType.Int64 },
            new()
            {
                Id = new(101),
                Name = "text",
                Type = DataType.VarChar,
                IsNullable = true,
                TypeParams = ImmutableSortedDictionary<string, string>.Empty.Add("enable_match", "true"),
            },
        ],
    };

    [Theory]
    [InlineData("phrase_match(text, 'a b', 3)", 10L, false)]
    [InlineData("phrase_match(text, 'a a b', 30)", 10L, false)]
    [InlineData("not phrase_match(text, 'a b c')", 10L, false)]
    [InlineData("phrase_match(text, 'a b', 1) or phrase_match(text, 'b c', 1) or n % 50 == 0", 10L, false)]
    [InlineData("n % 3 > 0 and phrase_match(text, 'a b', 3)", 10L, false)]
    [InlineData("n > 7860 and phrase_match(text, 'a b c')", null, false)]
    [InlineData("phrase_match(text, 'a b', 3)", null, true)]
    [InlineData("phrase_match(text, 'a b', 3)", 5000L, true)]
    [InlineData("phrase_match(text, 'a b c d a')", 10L, true)]
    [InlineData("phrase_match(text, 'a b', 3) or text_match(text, 'z')", 10L, true)]
    [Trait("Speed", "Slow")]
    public async Task Phrase_selects_the_rows_of_a_scan_and_searches_all_rows_only_if_that_pays(string text, long? wanted, bool searches)
    {
        var random = new Random(1);
        string[] texts = [.. Enumerable.Range(0, Rows).Select(_ => string.Join(' ', random.GetItems<char>("abcd", random.Next(32))))];
        var column = new StringColumn(new(101), texts, [.. texts.Select(_ => random.Next(10) > 0)]);
        ImmutableArray<Column> columns =
            [new ScalarColumn<long>(new(100), DataType.Int64, Enumerable.Range(0, Rows).Select(row => (long)row).ToArray()), column];
        var indexed = (StringColumn)column.Take(Enumerable.Range(0, IndexedRows).ToArray());
        var file = await TextPostingsWriter.BuildAsync(indexed, TextAnalyzer.Of(s_schema.Fields[1]), new Threads(), default);
        var predicate = ColumnPredicate.Compile(FilterExpression.Parse(text, s_schema)!);
        var expected = new FilterSource(columns).Select(predicate);
        Assert.InRange(expected.Count(), 1, Rows - 1);

        Check((plan, rows) => plan.Apply(predicate, rows, wanted));
        Check((plan, rows) => plan.ApplyInKeyOrder(predicate.KeyBounds, rows, wanted ?? Rows));

        void Check(Func<SegmentFilter, BitSet, Func<int, bool>?> apply)
        {
            var source = new FilterSource(columns) { Texts = TextPostings.Open(file, IndexedRows) };
            var rows = new BitSet(Rows, true);
            var recheck = apply(new SegmentFilter(source, seed: 0, default), rows);
            Assert.Equal(
                Enumerable.Range(0, Rows).Where(expected.Get),
                Enumerable.Range(0, Rows).Where(row => rows.Get(row) && recheck?.Invoke(row) != false));
            Assert.Equal(searches, source.TextSearches > 0);
        }
    }
}
