using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Pages of search iterators: together they have every row once, in the order of score and key.</summary>
public sealed class PageTests
{
    [Theory]
    [InlineData(MetricType.L2, 1)]
    [InlineData(MetricType.L2, 97)]
    [InlineData(MetricType.Cosine, 50)]
    public async Task Iterator_pages_contain_every_row_once_even_with_an_index_and_equal_scores(MetricType metric, int size)
    {
        await using var world = await World.ReadyAsync(2);
        long[] keys = [.. Enumerable.Range(0, 600).Select(k => (long)k)];
        world.Insert(10, keys[..200]);
        world.Insert(20, keys[200..400], shard: 1, segment: 2);
        world.Insert(30, keys[400..], segment: 3);
        world.Insert(40, keys[..100], segment: 3); // The same vectors under the same keys, as an insert may bring them.
        world.Delete(50, [7, 8]);
        world.Delete(51, [207], shard: 1);
        world.Tick(60);
        await world.IndexAsync(await world.FlushAsync(1));
        await world.Journal.WaitAsync(6003);
        var expected = keys.Except([7L, 8, 207]).Where(k => k % 100 < 90).ToArray();

        var (found, scores) = (new List<long>(), new List<float>());
        SearchPlace? after = null;
        while (true)
        {
            var page = await world.SearchAsync(
                60, World.VectorOf(-5), size, "age < 90",
                r => r with { Metric = metric, Options = new() { IsPage = true, After = after } });
            if (page.Scores.IsEmpty)
            {
                break;
            }

            Assert.True(page.Scores.Length <= size);
            found.AddRange(World.Keys(page.Keys));
            scores.AddRange(page.Scores);
            after = new SearchPlace(page.Scores[^1], new PrimaryKey(found[^1]));
        }

        Assert.Equal(expected.Where(k => k % 10 != 9), found.Order()); // a null age is not below 90
        Assert.Equal(metric == MetricType.L2 ? scores.Order() : scores.OrderDescending(), scores);
    }

    [Fact]
    public async Task Iterator_without_a_key_skips_the_whole_score()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2, 3]);
        world.Tick(20);
        var first = await world.SearchAsync(20, World.VectorOf(2), 1, change: r => r with { Options = new() { IsPage = true } });
        Assert.Equal([2L], World.Keys(first.Keys));
        var after = new SearchPlace(first.Scores[0], null);
        var rest = await world.SearchAsync(20, World.VectorOf(2), 9,
            change: r => r with { Options = new() { IsPage = true, After = after } });
        Assert.Equal([1L, 3], World.Keys(rest.Keys).Order());
    }
}
