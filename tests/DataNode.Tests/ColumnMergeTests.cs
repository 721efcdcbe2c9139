using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.DataNode.Compaction;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.DataNode.Tests;

/// <summary>Flushes and compactions write vectors from where they are, and the files equal those of a copy.</summary>
public sealed class ColumnMergeTests
{
    [Theory, InlineData(false, false), InlineData(false, true), InlineData(true, false), InlineData(true, true)]
    public void Merged_file_equals_the_file_of_the_copied_rows(bool hasNulls, bool isReordered)
    {
        var random = new Random(1);
        Column[] parts = [Vectors(40, 3, random), Vectors(1, 3, random), Vectors(25, 3, random, hasNulls)];
        int[][] kept = [.. parts.Select(p => Enumerable.Range(0, p.Count).Where(row => row == 0 || random.Next(4) > 0).ToArray())];
        var copy = Columns.Concat([.. parts.Select((p, i) => p.Take(kept[i]))]);
        int[]? order = isReordered ? [.. Enumerable.Range(0, copy.Count).OrderBy(row => row % 7)] : null;

        var merged = ColumnMerge.Merge(parts, kept, order);

        Assert.Equal(ColumnFile.Encode(order is null ? copy : copy.Take(order)).ToArray(), merged.File.ToArray());
    }

    [Theory, InlineData(DataType.Float16Vector), InlineData(DataType.BFloat16Vector), InlineData(DataType.Int8Vector)]
    public void Rows_that_an_earlier_release_stored_as_floats_merge_with_narrow_rows(DataType type)
    {
        var field = new FieldId(101);
        var old = new FloatVectorColumn(field, 2, new float[] { 1, -2, 3, 4, -128, 127 });
        var recent = NarrowVectorColumn.Of(new FloatVectorColumn(field, 2, new float[] { 7, 8 }), type);

        var file = ColumnMerge.Merge([old, recent], [[0, 2], [0]], order: [2, 0, 1]).File.ToArray();

        var merged = Assert.IsType<NarrowVectorColumn>(ColumnFile.Decode(file, field, "merged"));
        Assert.Equal([7, 8, 1, -2, -128, 127], merged.ToFloats().Values.ToArray());
    }

    [Fact]
    public void Vectors_are_not_copied()
    {
        Column[] parts = [Vectors(1_000, 512, new Random(1)), Vectors(1_000, 512, new Random(2))];
        int[] kept = [.. Enumerable.Range(0, 1_000).Where(row => row % 5 > 0)];
        var before = GC.GetAllocatedBytesForCurrentThread();

        var bytes = ColumnMerge.Merge(parts, [kept, kept], null).File.Length + EncodedColumn.Concat(parts).File.Length;

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, bytes / 10);
    }

    [Fact]
    public async Task Column_with_a_wrong_checksum_is_rejected_even_if_the_manifest_matches_it()
    {
        var store = new MemoryObjectStore();
        var column = EncodedColumn.Of(Vectors(4, 3, new Random(1)));
        var damaged = column.File.ToArray();
        damaged[^20] ^= 1;
        var origin = new SegmentOrigin(
            new SegmentId(1), new CollectionId(1), new PartitionId(1), new VChannel("p0_1v0"), 1, new Term(1), 1, default, default);
        var (manifest, path) = await SegmentWriter.WriteEncodedAsync(store, origin, FakeLog.Vector, [FakeLog.Vector],
            (_, _) => ValueTask.FromResult(column with { File = new ReadOnlySequence<byte>(damaged) }), new long[] { 1, 1, 1, 1 }, default);
        var matching = manifest with { Files = manifest.Files.SetItem(0, manifest.Files[0] with { Checksum = Crc32C.Of(damaged) }) };
        await store.PutAsync(path, new ReadOnlySequence<byte>(matching.Encode()), PutCondition.Always, default);
        var reader = await SegmentReader.OpenAsync(store, path, default);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(async () => await reader.ViewColumnAsync(FakeLog.Vector, default));

        Assert.Contains("expected checksum", error.Message, StringComparison.Ordinal);
    }

    private static FloatVectorColumn Vectors(int rows, int dim, Random random, bool hasNulls = false) => new(
        FakeLog.Vector, dim, Enumerable.Range(0, rows * dim).Select(_ => random.NextSingle()).ToArray(),
        hasNulls ? [.. Enumerable.Range(0, rows).Select(row => row % 3 > 0)] : null);
}
