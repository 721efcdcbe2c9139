using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Scan;
using MiniMilvus.Index.Vectors;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Tests;

public sealed class ColumnBlockTests
{
    private const int Rows = 300;
    private static readonly RowBatch s_rows = World.Rows([.. Enumerable.Range(0, Rows).Select(k => (long)k)]);

    [Theory, InlineData(1), InlineData(7), InlineData(Rows)]
    public void Blocks_do_not_depend_on_the_size_of_the_messages(int messageRows)
    {
        var segment = NewSegment(new SharedRows());
        foreach (var rows in Enumerable.Range(0, Rows).Chunk(messageRows))
        {
            segment.Append(s_rows.Take(rows), new Timestamp((ulong)rows[0] + 1), 0);
        }

        Assert.Equal([64, 64, 128, 44], segment.Runs(Rows).Select(run => run.Rows));
        Assert.All(s_rows.Columns, c => Assert.Equal(FileOf(c), FileOf([.. segment.Runs(Rows).Select(r => r.Find(c.Field)!)])));
        Assert.Equal(messageRows, segment.RowsAt(new Timestamp(1)));
        Assert.Equal(128 * World.Dim, SourceOf(segment).Run(128).Length);
        Assert.Equal(DistancesTo(ContiguousVectors.Of(MetricType.Cosine, s_rows.Find(World.Vector)!)), DistancesTo(SourceOf(segment)));
    }

    [Fact]
    public void Partial_block_with_late_nulls_and_reordered_columns_encodes_like_its_rows()
    {
        using var stored = new SegmentRows();
        RowBatch[] messages = [RowOf(null), RowOf([false]), new(World.Id, [.. RowOf(null).Columns.Reverse()])];
        for (var i = 0; i < messages.Length; i++)
        {
            stored.Append(messages[i], new Timestamp(1), i);
        }

        var block = Assert.Single(stored.Read().Blocks).Rows;
        Assert.All(Columns.Concat(messages).Columns, column => Assert.Equal(FileOf(column), FileOf(block.Find(column.Field)!)));

        static RowBatch RowOf(bool[]? valid) => new(World.Id,
        [
            s_rows.PrimaryKeyColumn.Take([0]),
            new StringColumn(World.Age, Enumerable.Repeat("", 1).ToArray(), valid),
            new NarrowVectorColumn(World.Vector, DataType.Int8Vector, 2, new byte[2], valid),
        ]);
    }

    [Fact]
    public void Blocks_do_not_reference_the_memory_of_a_message()
    {
        var (segment, message) = (NewSegment(new SharedRows()), World.Rows([0]));
        segment.Append(message, new Timestamp(1), 0);
        MemoryMarshal.AsMemory(((JsonColumn)message.Find(World.Meta)!).Values.Span[0]).Span.Clear();
        MemoryMarshal.AsMemory(((FloatVectorColumn)message.Find(World.Vector)!).Values).Span.Clear();

        Assert.All(s_rows.Columns, column => Assert.True(column.HasSameValues(0, segment.RunOf(0).Find(column.Field)!, 0, 1)));
    }

    [Fact]
    public void Readers_of_one_log_share_the_rows_until_the_last_one_leaves()
    {
        var shared = new SharedRows();
        var (segment, ahead) = (NewSegment(shared), shared.Open(new SegmentId(1), default));
        ahead.Rows.Append(s_rows.Take([0]), new Timestamp(1), 0);
        ahead.Rows.Append(s_rows.Take([1]), new Timestamp(2), 1);
        segment.Append(s_rows.Take([0]), new Timestamp(1), 0);

        var vectors = (FloatVectorColumn)ahead.Rows.Read().Blocks[0].Rows.Find(World.Vector)!;
        Assert.True(SourceOf(segment).Row(0) == vectors.Row(0));
        Assert.Equal((1, 1), (segment.RowsAt(Timestamp.Max), SourceOf(segment).Count));
        Assert.Throws<MiniMilvusException>(() => segment.Append(s_rows.Take([2]), new Timestamp(3), 0));
        using var later = shared.Open(new SegmentId(1), default(LogPosition).Next);
        Assert.Empty(later.Rows.Read().Blocks);

        segment.Retire();
        Assert.Equal(World.VectorOf(1), vectors.Row(1).ToArray());
        ahead.Dispose();
        Assert.Throws<ObjectDisposedException>(() => vectors.Row(1).Length);
    }

    private static GrowingSegment NewSegment(SharedRows shared) => GrowingSegment.Create(
        new(1), World.Partition, World.Schema, _ => new GrowingSearch(MetricType.Cosine, new()), new(), () => shared.Open(new(1), default));

    private static byte[] FileOf(params Column[] parts) => EncodedColumn.Concat(parts).File.ToArray();

    private static VectorSource SourceOf(GrowingSegment segment)
    {
        var parts = new List<VectorPart>();
        segment.AddVectors(World.Vector, MetricType.Cosine, segment.Rows, parts);
        return Assert.Single(parts).Source;
    }

    private static float[] DistancesTo(VectorSource source)
    {
        var distances = new float[Rows];
        RowDistances.Measure(source, 0, World.VectorOf(0), distances);
        return distances;
    }
}
