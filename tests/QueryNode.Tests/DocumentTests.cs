using System.Numerics.Tensors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Rows;
using MiniMilvus.Index.Filters;
using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Postings;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Filters on metadata that has no declared index.</summary>
public sealed class DocumentTests
{
    private static readonly long[] s_keys = [.. Enumerable.Range(0, 8000).Select(key => (long)key)];

    [Theory]
    [InlineData("version > 0", false)]
    [InlineData("version > 0", true)]
    [InlineData("version + id > id", false)]
    [InlineData("version + id > id", true)]
    [Trait("Speed", "Slow")]
    public async Task Filter_that_excludes_the_neighborhood_of_the_query_keeps_the_recall(string filter, bool isSealed)
    {
        // The version is 1 in one half of the space, and a condition on two fields has no index.
        var middle = s_keys.Select(key => World.VectorOf(key)[0]).Average();
        var passing = Array.FindAll(s_keys, key => World.VectorOf(key)[0] > middle);
        ReadOnlyMemory<byte>[] documents = ["""{"version":0}"""u8.ToArray(), """{"version":1}"""u8.ToArray()];
        var metadata = new JsonColumn(World.Meta, Array.ConvertAll(s_keys, key => documents[passing.Contains(key) ? 1 : 0]));
        await using var world = await World.ReadyAsync();
        world.Insert(10, new RowBatch(World.Id, World.Rows(s_keys).Columns.SetItem(3, metadata)));
        if (isSealed)
        {
            await world.IndexAsync(await world.FlushAsync(1));
            await world.Journal.WaitAsync(6003);
        }

        var (found, vectors) = (0, passing.ToDictionary(key => key, key => World.VectorOf(key)));
        for (var i = 0; i < 30; i++)
        {
            var query = World.VectorOf(10_000 + i);
            query[0] = middle - (0.2f * (i - 5));
            var hits = World.Keys((await world.SearchAsync(10, query, filter: filter)).Keys);
            Assert.Equal(10, hits.Count(vectors.ContainsKey));
            found += passing.OrderBy(key => TensorPrimitives.Distance(query, vectors[key])).Take(10).Intersect(hits).Count();
        }

        Assert.InRange(found / 300.0, 0.98, 1);
        Assert.Equal(passing[3..8], await world.KeysAsync(10, filter, query => query with { Offset = 3, Limit = 5 }));
        Assert.Equal(passing.Length, (await world.RetrieveAsync(10, filter, query => query with { CountOnly = true })).Count);
    }

    [Fact]
    public void Forty_keys_stay_indexed_while_they_are_in_use()
    {
        var indexes = new ValueIndexes(fullness: () => 0);
        IndexedValue[] keys = [.. Enumerable.Range(0, 40).Select(i => KeyOf($"key{i}"))];
        Assert.All(keys, key => Assert.True(indexes.Use([key], TimeSpan.Zero)));
        Assert.False(indexes.Use([keys[39]], ValueIndexes.IdleMax / 2));
        Assert.True(indexes.Use([keys[0]], ValueIndexes.IdleMax));
        Assert.Equal([keys[0], keys[39]], indexes.All.Select(index => index.Key));
    }

    [Fact]
    public void New_keys_replace_only_indexes_that_are_idle()
    {
        var indexes = new ValueIndexes(fullness: () => 0);
        IndexedValue[] keys = [.. Enumerable.Range(0, 300).Select(i => KeyOf($"key{i}"))];
        Assert.False(indexes.Use([KeyOf("id")], TimeSpan.Zero));
        Assert.True(indexes.Use(keys, TimeSpan.Zero));
        Assert.False(indexes.Use([keys[0], keys[^1]], ValueIndexes.IdleMin / 2));
        Assert.Equal(keys[..ColumnPredicate.KeysMax], indexes.All.Select(index => index.Key));

        indexes.Use([keys[^1]], ValueIndexes.IdleMin);
        indexes.Use([keys[^1]], ValueIndexes.IdleMin);
        Assert.Equal([keys[0], keys[^1]], indexes.All.Select(index => index.Key));
    }

    [Theory]
    [InlineData(10, 0.9, 200)]
    [InlineData(10, 1, 0)]
    [InlineData(2000, 0.1, 200)]
    [InlineData(2000, 0.9, 100)]
    public void Index_on_first_use_grows_as_its_budget_allows_and_is_never_abandoned(int length, double fullness, int indexed)
    {
        var index = new FieldValues(new(KeyOf("text"), () => fullness));
        Extend(100);
        Assert.Equal(indexed, Extend(200));
        fullness = 0;
        Assert.Equal(300, Extend(300));

        int Extend(int count)
        {
            var texts = Array.ConvertAll(s_keys[..count], ReadOnlyMemory<byte> (key) =>
                System.Text.Encoding.UTF8.GetBytes($$"""{"text":"{{key}}{{new string('x', length)}}"}"""));
            var rows = new RowBatch(World.Id, World.Rows(s_keys[..count]).Columns.SetItem(3, new JsonColumn(World.Meta, texts)));
            var segment = BareShard.PartsOf(new()).Resident(rows, new long[count]);
            while (index.HasWork(segment))
            {
                index.Extend(segment, default);
            }

            return index.Rows;
        }
    }

    private static IndexedValue KeyOf(string name) =>
        ColumnPredicate.Compile(FilterExpression.Parse($"{name} > 1", World.Schema)!).Keys[0];
}
