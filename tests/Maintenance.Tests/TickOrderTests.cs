using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>Eight partitions were written in turn, so all their segments are open at once.</summary>
public sealed class TickOrderTests
{
    private const int Partitions = 8, Rows = 2000, BatchBytes = 32 << 10;
    private static readonly FieldSchema s_key = new() { Id = new(100), Name = "id", Type = DataType.Int64, IsPrimaryKey = true };
    private static readonly FieldSchema s_text = new() { Id = new(101), Name = "text", Type = DataType.VarChar, IsNullable = true };

    [Theory, InlineData(1000, 1000), InlineData(20_000, 10)]
    [Trait("Speed", "Slow")]
    public async Task Interleaved_partitions_of_16_MB_are_read_at_most_2_MiB_at_a_time(int firstLength, int laterLength) =>
        Assert.InRange(await ReadAsync(row => row < 100 ? firstLength : laterLength, hasBlocks: true), 1, 2 << 20);

    [Fact]
    public Task Segments_without_block_tables_are_merged() => ReadAsync(_ => 100, hasBlocks: false);

    [Fact]
    public void Single_rows_are_not_buffered_by_their_size_alone()
    {
        var (batches, row) = (new PartitionBatches(BatchBytes), new RowBatch(s_key.Id, [Keys([1])]));
        var first = Enumerable.Range(0, BatchBytes).SelectMany(_ => batches.Add(new(1), row)).First();
        Assert.InRange(first.Rows.Count, 100, 1024);
    }

    private static ScalarColumn<long> Keys(long[] keys) => new(s_key.Id, s_key.Type, keys);

    /// <summary>Checks every row, and returns the most bytes that were read for one batch.</summary>
    private static async Task<long> ReadAsync(Func<int, int> lengthOf, bool hasBlocks)
    {
        string? TextOf(long key) => key % 7 == 0 ? null : $"{key}".PadRight(lengthOf((int)key / Partitions), 'x');

        using var store = new CountingObjectStore(new MemoryObjectStore());
        var (segments, shard) = (new List<BackupSegment>(), VChannel.Of(new("p"), new(1), 0));
        for (var partition = 0; partition < Partitions; partition++)
        {
            long[] keys = [.. Enumerable.Range(0, Rows).Select(row => (row * Partitions) + partition)];
            var texts = new StringColumn(s_text.Id, Array.ConvertAll(keys, k => TextOf(k) ?? ""), [.. keys.Select(k => k % 7 != 0)]);
            var origin = new SegmentOrigin(new(partition + 1), new(1), new(partition + 1), shard, 0, new(1), 1, default, default);
            var (manifest, path) = await SegmentWriter.WriteAsync(store, origin, new(s_key.Id, [Keys(keys), texts]), keys, default);
            var stored = manifest with { Files = [.. manifest.Files.Select(file => hasBlocks ? file : file with { Blocks = default })] };
            await store.PutAsync(path, new(stored.Encode()), PutCondition.Always, default);
            segments.Add(new(path, 0, shard, origin.Partition, Rows, manifest.MinTick, manifest.MaxTick));
        }

        var schema = new CollectionSchema { Name = "c", Fields = [s_key, s_text] };
        using var order = new TickOrder(
            segments, schema, (segment, ct) => SegmentReader.OpenAsync(store, segment.ManifestPath, ct), BatchBytes);
        var (read, most, counts) = (0L, 0L, new int[Partitions]);
        await foreach (var (partition, rows) in order.ReadUntilAsync(Timestamp.Max, default))
        {
            (read, most) = (store.Totals.GetBytes, Math.Max(most, store.Totals.GetBytes - read));
            var (texts, index) = ((StringColumn)rows.Find(s_text.Id)!, partition.Value - 1);
            for (var row = 0; row < rows.Count; row++)
            {
                var key = (counts[index]++ * Partitions) + index;
                Assert.Equal((key, TextOf(key)), (rows.KeyAt(row).Number, texts.IsNull(row) ? null : texts.Values.Span[row]));
            }
        }

        Assert.All(counts, count => Assert.Equal(Rows, count));
        return most;
    }
}
