using System.Buffers;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Tests;

public sealed class PackedColumnTests
{
    private static readonly FieldId s_field = new(100);

    [Fact]
    public void Text_of_any_length_survives_growing_and_encoding_and_results_outlive_their_segment()
    {
        var random = new Random(1);
        string[] texts = [.. Enumerable.Range(0, 700).Select(i => new string("aé日"[i % 3], random.Next(3) * random.Next(i * (i % 9))))];
        var (rows, count) = (new SegmentRows(), 0);
        foreach (var batch in texts.Chunk(13))
        {
            rows.Append(new RowBatch(s_field, [new StringColumn(s_field, batch)]), new Timestamp((ulong)count + 1), count);
            count += batch.Length;
        }

        var blocks = Array.ConvertAll(rows.Read().Blocks, block => block.Rows.Columns[0]);
        var (decoded, taken) = (Array.ConvertAll(blocks, block => Decode(Encode(block))), blocks[1].Take([7, 0]));
        rows.Dispose();

        Assert.Equal(texts, ((StringColumn)Columns.Concat(decoded)).Values.ToArray());
        Assert.Equal([texts[71], texts[64]], ((StringColumn)taken).Values.ToArray());
        Assert.Throws<ObjectDisposedException>(() => Encode(blocks[1]));
    }

    [Fact]
    public void Decoding_a_column_decodes_no_row()
    {
        var bytes = Encode(new StringColumn(s_field, Enumerable.Range(0, 10_000).Select(i => $"row {i}").ToArray()));
        var before = GC.GetAllocatedBytesForCurrentThread();
        var key = RowBatch.KeyOf(Decode(bytes), 9_999);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 10_000);
        Assert.Equal("row 9999", key.Text);
    }

    [Fact]
    public void Pooled_buffer_is_poisoned_and_reused_after_its_last_owner()
    {
        var first = PooledBytes.Rent(100_000, owners: 2);
        var stale = first.Span;
        stale[0] = 1;
        PooledBytes.Of(first[5..])!.Release();
        Assert.Equal(1, first.Span[0]);

        PooledBytes.Of(first)!.Release();
        Assert.Throws<ObjectDisposedException>(first.ToArray);
        Assert.Equal(0xDD, stale[0]);
        Assert.True(PooledBytes.Rent(90_000, owners: 1).Span.Overlaps(stale));
    }

    private static Column Decode(ReadOnlyMemory<byte> bytes) => ColumnCodec.Decode(ref bytes);

    private static ReadOnlyMemory<byte> Encode(Column column)
    {
        var bytes = new ArrayBufferWriter<byte>();
        ColumnCodec.Encode(column, bytes);
        return bytes.WrittenMemory;
    }
}
