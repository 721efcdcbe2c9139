using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Tests.Cold;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>A segment owns its sparse and binary vectors, and no read or result uses them after they are freed (Q4).</summary>
public sealed class ByteVectorMemoryTests
{
    private static readonly FieldSchema s_field = new() { Id = new(104), Name = "s", Type = DataType.SparseFloatVector, IsNullable = true };
    private static readonly long[] s_keys = [.. Enumerable.Range(0, 1500).Select(k => (long)k)];

    [Theory, InlineData(1), InlineData(7), InlineData(1500)]
    public void Blocks_hold_null_empty_and_oversized_vectors_until_disposal(int messageRows)
    {
        var vectors = s_keys.Select(k => k == 100 ? new byte[SegmentRows.ChunkBytesMax + 8] : VectorOf(k)).ToArray();
        var column = new SparseVectorColumn(s_field.Id, vectors, [.. s_keys.Select(k => k % 100 != 50)]);
        var (rows, stored) = (new RowBatch(World.Id, [World.Rows(s_keys).PrimaryKeyColumn, column]), new SegmentRows());
        foreach (var message in Enumerable.Range(0, rows.Count).Chunk(messageRows))
        {
            stored.Append(rows.Take(message), new Timestamp(1), message[0]);
        }

        var blocks = stored.Read().Blocks.Select(b => (SparseVectorColumn)b.Rows.Find(s_field.Id)!).ToArray();
        Assert.True(EncodedColumn.Of(column).File.ToArray().SequenceEqual(EncodedColumn.Concat(blocks).File.ToArray()));
        stored.Dispose();
        Assert.All(blocks, block => Assert.True(IsFreed(block)));
    }

    [Fact]
    public void Binary_vectors_are_freed_with_their_segment_and_rows_taken_from_it_are_not()
    {
        var column = new BinaryVectorColumn(s_field.Id, new ReadOnlyMemory<byte>[] { new byte[] { 1, 2 }, new byte[] { 3, 4 } });
        var stored = new SegmentRows();
        stored.Append(new RowBatch(World.Id, [World.Rows(s_keys[..2]).PrimaryKeyColumn, column]), new Timestamp(1), 0);
        var block = stored.Read().Blocks[0].Rows;
        var taken = (BinaryVectorColumn)block.Take([1]).Find(s_field.Id)!;
        stored.Dispose();
        Assert.True(IsFreed((BinaryVectorColumn)block.Find(s_field.Id)!));
        Assert.Equal([3, 4], taken.Values.Span[0].ToArray());
    }

    [Fact]
    public async Task Sealed_binary_vectors_are_mapped_and_results_outlive_the_mapping()
    {
        await using var world = await World.ReadyAsync();
        var binary = s_field with { Type = DataType.BinaryVector, Dim = 64 };
        await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(binary) } });
        var column = new BinaryVectorColumn(binary.Id, s_keys.Select(k => (ReadOnlyMemory<byte>)BitConverter.GetBytes(k)).ToArray());
        world.Insert(2, new RowBatch(World.Id, World.Rows(s_keys).Columns.Add(column)));
        world.Tick(3);
        await world.RetrieveAsync(3, "id == 7");
        await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        var found = await world.RetrieveAsync(3, "id == 7", r => r with { OutputFields = [binary.Id] });
        Assert.Equal(2, world.Files.Mapped);

        await world.PutAsync(world.Record with { State = DdlState.Dropping });
        await LazyNode.UntilAsync(() => world.Files.Mapped == 0);
        Assert.Equal(7, BitConverter.ToInt64(found.Columns.OfType<BinaryVectorColumn>().Single().Values.Span[0].Span));
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Searches_race_with_a_handoff_and_a_drop_and_their_results_outlive_the_segment(bool isFlushed)
    {
        for (var round = 0; round < (Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 200 : 2); round++)
        {
            await using var world = await World.ReadyAsync();
            await world.PutAsync(world.Record with { Schema = World.Schema with { Fields = World.Schema.Fields.Add(s_field) } });
            var column = new SparseVectorColumn(s_field.Id, s_keys.Select(VectorOf).ToArray());
            var insert = world.Insert(2, new RowBatch(World.Id, World.Rows(s_keys).Columns.Add(column)));
            world.Tick(3);
            var found = await SearchAsync(world);
            using (var lease = world.Memory.Rows.Open(new SegmentId(1), insert.Position))
            {
                column = (SparseVectorColumn)lease.Rows.Read().Blocks[0].Rows.Find(s_field.Id)!;
            }

            var searches = Task.Run(async () =>
            {
                while (true)
                {
                    AssertVectors(await SearchAsync(world));
                    await Task.Yield();
                }
            });
            if (isFlushed)
            {
                await world.FlushAsync(1);
                await world.Journal.WaitAsync(6003);
                found = await SearchAsync(world);
                Assert.Equal(2, world.Files.Mapped); // The dense and the sparse column.
            }

            var empty = await world.RetrieveAsync(3, "id == 50", r => r with { OutputFields = [s_field.Id] });
            await world.PutAsync(world.Record with { State = DdlState.Dropping });
            Assert.NotEqual(ErrorKind.Internal, (await Assert.ThrowsAsync<MiniMilvusException>(() => searches)).Kind);
            await LazyNode.UntilAsync(() => IsFreed(column) && world.Files.Mapped == 0);
            AssertVectors(found);
            Assert.Empty(empty.Columns.OfType<SparseVectorColumn>().Single().Values.Span[0].ToArray());
        }
    }

    private static ReadOnlyMemory<byte> VectorOf(long key) =>
        SparseVector.Encode(Enumerable.Range(0, (int)(key % 50)).ToDictionary(i => (uint)i, _ => (float)key));

    private static bool IsFreed(BytesColumn column) =>
        Record.Exception(() => column.Values.Span[1].ToArray()) is ObjectDisposedException;

    private static void AssertVectors(SearchResult found) => Assert.Equal(
        s_keys[^3..].Reverse().Select(k => VectorOf(k).ToArray()),
        ((SparseVectorColumn)found.Columns[0]).Values.ToArray().Select(v => v.ToArray()));

    private static Task<SearchResult> SearchAsync(World world) => world.SearchAsync(3, [], 3, change: r => r with
    {
        VectorField = s_field.Id, Metric = MetricType.IP, QueryCount = 1, ByteQueries = [VectorOf(1)], OutputFields = [s_field.Id],
    });
}
