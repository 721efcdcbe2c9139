using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Index.Tests.Filters;

public sealed class SampleTests
{
    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c", Fields = [new FieldSchema { Id = new FieldId(101), Name = "i", Type = DataType.Int32 }],
    };

    [Fact]
    public void A_random_sample_has_about_its_share_of_the_rows_and_others_for_another_seed()
    {
        var filter = ColumnPredicate.Compile(FilterExpression.Parse("i > 0 and random_sample(0.25)", s_schema)!);
        var (first, again, other) = (Sample(1, 10_000), Sample(1, 777), Sample(2, 10_000));
        Assert.InRange(first.Count(), 2_200, 2_800);
        Assert.Equal(first.Words.ToArray(), again.Words.ToArray());
        Assert.NotEqual(first.Words.ToArray(), other.Words.ToArray());
        foreach (var wrong in new[] { "i > 0 or random_sample(0.5)", "not random_sample(0.5)", "random_sample(1)", "random_sample(i)" })
        {
            Assert.Throws<MiniMilvusException>(() => FilterExpression.Parse(wrong, s_schema));
        }

        BitSet Sample(ulong seed, int batch) => new FilterSource(
            [new ScalarColumn<int>(new FieldId(101), DataType.Int32, Enumerable.Repeat(1, 10_000).ToArray())], runRows: batch)
            .Select(filter, seed);
    }
}
