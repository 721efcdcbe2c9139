using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Sealed;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>What deletes cost where a shard has many segments: each is searched for where its key is, and hardly anywhere else.</summary>
public sealed class DeleteCostTests
{
    private const int RowsPerSegment = 200, RowsPerDelete = 10;

    [Theory]
    [InlineData("rising numbers", 5), InlineData("rising numbers", 50), InlineData("random numbers", 5), InlineData("random numbers", 50)]
    [InlineData("texts", 5), InlineData("texts", 50)]
    public void Searches_grow_with_the_deletes_and_not_with_the_segments_too(string kind, int count)
    {
        var random = new Random(1);
        var segments = new List<SealedSegment>();
        var deleted = new List<Column>();
        for (var i = 0; i < count; i++)
        {
            var numbers = Enumerable.Range(i * RowsPerSegment, RowsPerSegment)
                .Select(n => kind == "rising numbers" ? n : random.NextInt64(long.MinValue, long.MaxValue)).ToArray();
            var ticks = numbers.Select(_ => 10L).ToArray();
            segments.Add(new SealedSegment(new SegmentId(i), World.Partition, new RowBatch(World.Id, [Keys(kind, numbers)]), ticks));
            deleted.Add(Keys(kind, [.. numbers.Where((_, row) => row % RowsPerDelete == 0)]));
        }

        foreach (var keys in deleted)
        {
            segments.ForEach(s => s.Delete(keys, new Timestamp(20), new Timestamp(20)));
        }

        var deletes = count * RowsPerSegment / RowsPerDelete;
        Assert.Equal(deletes, segments.Sum(s => s.Deletes.Count));
        Assert.InRange(segments.Sum(s => s.Keys.Sorted.Searches), deletes, kind == "rising numbers" ? deletes : 2 * deletes);
    }

    private static Column Keys(string kind, long[] numbers) => kind == "texts"
        ? new StringColumn(World.Id, numbers.Select(n => $"{n:x16}").ToArray())
        : new ScalarColumn<long>(World.Id, DataType.Int64, numbers);
}
