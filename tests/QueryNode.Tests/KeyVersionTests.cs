using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Keys that have had many versions: a delete finds the rows that are left, and costs no more for those that are gone.</summary>
public sealed class KeyVersionTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void FindKey_matches_a_list_for_random_versions_and_deletes(bool isSealed)
    {
        for (var seed = 0; seed < 100; seed++)
        {
            var random = new Random(seed);
            var rows = Enumerable.Range(0, 60).Select(i => (Key: (long)random.Next(5), Tick: 10UL + (ulong)(2 * i))).ToArray();
            Segment segment = isSealed ? Sealed(rows) : Growing(rows);
            var deletes = Enumerable.Range(0, 30).Select(_ => (Key: (long)random.Next(6), Tick: (ulong)random.Next(1, 140))).ToArray();
            foreach (var (key, tick) in deletes)
            {
                segment.Delete(Keys(key), new Timestamp(tick), new Timestamp(tick));
            }

            for (var key = 0L; key < 6; key++)
            {
                var (before, at) = ((ulong)random.Next(1, 140), (ulong)random.Next(1, 140));
                var found = new List<int>();
                segment.FindKey(new EncodedKey(key), new Timestamp(before), new Timestamp(at), found);
                var expected = Enumerable.Range(0, rows.Length)
                    .Where(
                        r => rows[r].Key == key && rows[r].Tick < before
                            && !deletes.Any(d => d.Key == key && d.Tick <= at && rows[r].Tick < d.Tick)).Reverse();
                Assert.Equal(expected, found);
            }
        }
    }

    [Fact]
    public void Delete_file_with_many_deletes_of_the_same_keys_takes_memory_in_proportion()
    {
        var (few, many) = (AllocatedFor(2_000), AllocatedFor(16_000));
        Assert.InRange(many, 1, 16 * few);
    }

    /// <summary>One key, so many versions, each replaced by the next.</summary>
    private static long AllocatedFor(int versions)
    {
        var segment = Sealed([.. Enumerable.Range(0, versions).Select(i => (7L, 10UL + (ulong)i))]);
        var ticks = Enumerable.Range(1, versions).Select(i => 10L + i).ToArray();
        var batch = new DeleteBatch(World.Collection, LogPosition.Beginning, LogPosition.Max, Keys([.. Enumerable.Repeat(7L, versions)]),
            ticks, new long[versions].Select(_ => World.Partition.Value).ToArray());
        var before = GC.GetAllocatedBytesForCurrentThread();
        segment.Delete(batch, default);
        var allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.Equal(versions, segment.Deletes.Count);
        return allocated;
    }

    private static ScalarColumn<long> Keys(params long[] keys) => new(World.Id, DataType.Int64, keys);

    private static GrowingSegment Growing((long Key, ulong Tick)[] rows)
    {
        var segment = new GrowingSegment(new SegmentId(1), World.Partition, []);
        foreach (var (key, tick) in rows)
        {
            segment.Append(World.Rows([key]), new Timestamp(tick), 0);
        }

        return segment;
    }

    private static SealedSegment Sealed((long Key, ulong Tick)[] rows) =>
        new(new SegmentId(1), World.Partition, World.Rows([.. rows.Select(r => r.Key)]), rows.Select(r => (long)r.Tick).ToArray());
}
