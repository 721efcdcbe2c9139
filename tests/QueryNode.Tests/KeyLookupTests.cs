using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Sealed;

namespace MiniMilvus.QueryNode.Tests;

public sealed class KeyLookupTests
{
    [Theory, InlineData(true, true), InlineData(true, false), InlineData(false, true), InlineData(false, false)]
    public void Unsorted_keys_find_the_same_rows_and_are_sorted_after_many_lookups(bool isText, bool isTickOrdered)
    {
        var random = new Random(1);
        var numbers = Enumerable.Range(0, 2000).Select(_ => (long)random.Next(-400, 400)).ToArray();
        Column column = isText
            ? new StringColumn(World.Id, Array.ConvertAll(numbers, n => $"größe-{n}"))
            : new ScalarColumn<long>(World.Id, DataType.Int64, numbers);
        var ticks = isTickOrdered ? default(ReadOnlyMemory<long>?) : Array.ConvertAll(numbers, _ => (long)random.Next(1, 5));
        var (sorted, deferred) = (new KeyLookup(column, ticks, defersSort: false), new KeyLookup(column, ticks, defersSort: true));
        Assert.Equal(sorted.Bytes, deferred.Bytes);
        Assert.Equal(column.Count, deferred.Candidates(column)!.Length);
        for (var number = -500; number < 500; number++)
        {
            Assert.False(number < 0 && deferred.IsSorted);
            var key = EncodedKey.Of(isText ? new PrimaryKey($"größe-{number}") : new PrimaryKey(number));
            Assert.Equal(sorted.RowsOf(key), deferred.RowsOf(key));
        }

        Assert.True(deferred.IsSorted);
    }

    [Fact]
    public void Keys_with_the_same_hash_are_told_apart()
    {
        var (random, seen) = (new Random(1), new Dictionary<uint, string>());
        string key;
        do
        {
            key = random.GetHexString(24);
        }
        while (seen.TryAdd(HashOf(key), key));

        var keys = new KeyLookup(new StringColumn(World.Id, new[] { seen[HashOf(key)], key }), null, defersSort: true);
        Assert.Equal([1], keys.RowsOf(EncodedKey.Of(new PrimaryKey(key))).ToArray());

        static uint HashOf(string text) => KeyBloomFilter.HashOf(System.Text.Encoding.UTF8.GetBytes(text));
    }
}
