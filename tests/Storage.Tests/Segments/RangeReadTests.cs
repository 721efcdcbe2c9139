using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Segments;

public sealed class RangeReadTests
{
    private static readonly FieldId Field = new(101);
    private static readonly int[] SampleRows = [0, 1, 2];
    private readonly RecordingStore _store = new();

    [Theory, InlineData(false), InlineData(true)]
    public async Task Selected_rows_of_every_type_equal_those_of_the_whole_column(bool hasNulls)
    {
        const int Rows = 9000;
        var random = new Random(1);
        T[] Many<T>(Func<int, T> value, int count = Rows) => [.. Enumerable.Range(0, count).Select(value)];
        var valid = hasNulls ? Many(_ => random.Next(4) > 0) : null;
        // Rows larger than a block, and blocks of empty rows.
        var bytes = Many<ReadOnlyMemory<byte>>(
            row => Many(_ => (byte)random.Next(), row % 6000 == 0 ? 20_000 : row < 5000 ? 0 : 8 * random.Next(4)));
        FloatVectorColumn Vectors(int field) => new(new FieldId(field), 7, Many(_ => (float)random.Next(100), 7 * Rows), valid);
        Column[] columns =
        [
            .. Sample.Columns().Select(column => column.Take(Many(_ => random.Next(3)))),
            new ScalarColumn<bool>(new FieldId(110), DataType.Bool, Many(_ => random.Next(2) == 0), valid),
            new StringColumn(new FieldId(111), Many(row => $"ü{row}"), valid),
            new BinaryVectorColumn(new FieldId(112), bytes, valid), new SparseVectorColumn(new FieldId(113), bytes, valid), Vectors(114),
            NarrowVectorColumn.Of(Vectors(115), DataType.Float16Vector), NarrowVectorColumn.Of(Vectors(116), DataType.BFloat16Vector),
            NarrowVectorColumn.Of(Vectors(117), DataType.Int8Vector),
        ];
        var reader = await WriteAsync(columns);
        var all = Many(row => row);
        foreach (var file in reader.Manifest.Files)
        {
            Assert.True(reader.HasBlocks(file.Field));
            var whole = await reader.ReadColumnAsync(file.Field, default);
            foreach (var rows in new int[][] { [0], [1], [Rows - 1], [1023, 1024, 6000], all, [.. all.Where(_ => random.Next(900) == 0)] })
            {
                Assert.Equal(Sample.Bytes(whole.Take(rows)), Sample.Bytes(await reader.ReadRowsAsync(file.Field, rows, default)));
            }
        }
    }

    [Fact]
    public async Task Nearby_blocks_are_coalesced_and_all_ranges_are_requested_at_once()
    {
        var reader = await WriteAsync(new StringColumn(Field, Enumerable.Repeat(new string('x', 5000), 100).ToArray(), new bool[100]));
        int[] rows = [10, 11, 13, 90];
        _store.Gate = new TaskCompletionSource();
        var read = reader.ReadRowsAsync(Field, rows, default);
        long[] expected = [90 + (92 * 4), 20_000, 5000];
        Assert.Equal(expected, _store.Ranges);
        _store.Gate.SetResult();
        await read;
        Assert.Equal(expected, _store.Ranges);
    }

    [Theory, InlineData(8), InlineData(4096)]
    public async Task Large_read_keeps_about_4_MiB_in_flight(int dim)
    {
        var vectors = new FloatVectorColumn(Field, dim, Enumerable.Range(0, 3 << 20).Select(i => (float)i).ToArray());
        var reader = await WriteAsync(vectors);
        var rows = Enumerable.Range(0, 768).Select(i => i * (4096 / dim)).ToArray();
        _store.Gate = new TaskCompletionSource();
        var read = reader.ReadRowsAsync(Field, rows, default);
        Assert.InRange(_store.Ranges.Sum(), 4000 << 10, 4200 << 10);
        _store.Gate.SetResult();
        Assert.True(vectors.Take(rows).HasSameValues(0, await read, 0, rows.Length));
    }

    [Fact]
    public void Gathered_vectors_have_the_table_of_their_concatenation()
    {
        var part = new FloatVectorColumn(Field, 300, Enumerable.Range(0, 3000).Select(i => (float)i).ToArray(), new bool[10]);
        Assert.Equal(
            BlockTable.Encode(EncodedColumn.Of(Columns.Concat([part, part]))), BlockTable.Encode(EncodedColumn.Concat([part, part])));
    }

    [Fact]
    public async Task Every_flipped_byte_and_every_truncation_of_a_block_is_corruption()
    {
        var reader = await WriteAsync(Sample.Columns());
        foreach (var file in reader.Manifest.Files)
        {
            var good = (await _store.GetAsync(file.Path, default)).ToArray();
            for (var at = ColumnFile.HeaderBytes + ColumnCodec.HeaderBytes; at < good.Length - SealedFile.FooterBytes; at++)
            {
                foreach (var bad in new[] { good[..at], [.. good[..at], (byte)(good[at] ^ 1), .. good[(at + 1)..]] })
                {
                    await _store.PutAsync(file.Path, new ReadOnlySequence<byte>(bad), PutCondition.Always, default);
                    await ExpectCorruptedAsync(reader, file);
                }
            }
        }
    }

    [Fact]
    public async Task Table_that_does_not_match_its_file_is_corruption()
    {
        var reader = await WriteAsync(Sample.Columns());
        foreach (var file in reader.Manifest.Files)
        {
            for (var at = 12; at < file.Blocks.Length; at++)
            {
                var bad = file.Blocks.ToArray();
                bad[at] ^= 0x80;
                Assert.NotEqual(file, file with { Blocks = bad });
                await ExpectCorruptedAsync(await ReopenAsync(reader, bad), file);
                await ExpectCorruptedAsync(await ReopenAsync(reader, file.Blocks[..at]), file);
            }
        }
    }

    [Theory, InlineData(null), InlineData(new byte[] { 2, 0, 0, 0 })]
    public async Task File_without_a_known_table_is_read_whole_and_its_rows_are_copied(byte[]? table)
    {
        var reader = await ReopenAsync(await WriteAsync(Sample.Columns()), table);
        foreach (var (column, file) in Sample.Columns().Zip(reader.Manifest.Files))
        {
            Assert.False(reader.HasBlocks(file.Field));
            var read = await reader.ReadRowsAsync(file.Field, SampleRows.AsMemory(1), default);
            MemoryMarshal.AsMemory(await _store.GetAsync(file.Path, default)).Span.Clear();
            Assert.Equal(Sample.Bytes(column.Take([1, 2])), Sample.Bytes(read));
        }

        Assert.Empty(_store.Ranges);
    }

    [Theory, InlineData(-1, 0), InlineData(1, 1), InlineData(2, 1), InlineData(0, 3)]
    public async Task Rows_out_of_order_or_range_are_rejected(int first, int second)
    {
        var reader = await WriteAsync(Sample.Columns());
        await Expect.KindAsync(ErrorKind.Internal, async () => await reader.ReadRowsAsync(Field, new[] { first, second }, default));
    }

    [Fact]
    public async Task Only_wanted_fields_and_the_primary_key_are_read()
    {
        var reader = await WriteAsync(Sample.Columns());
        await _store.DeleteAsync(reader.Manifest.Files[2].Path, default);
        var batch = await reader.ReadFieldsAsync(field => field == Field, null, default);
        Assert.Equal([100, 101], batch.Columns.Select(c => c.Field.Value));
    }

    private static async Task ExpectCorruptedAsync(SegmentReader reader, SegmentFile file)
    {
        var error = await Expect.KindAsync(ErrorKind.Corrupted, async () => await reader.ReadRowsAsync(file.Field, SampleRows, default));
        Assert.Contains(file.Path, error.Message, StringComparison.Ordinal);
    }

    private async Task<SegmentReader> WriteAsync(params Column[] columns)
    {
        var origin = new SegmentOrigin(
            new SegmentId(7), new CollectionId(100), new PartitionId(2), new VChannel("by-dev-0_100v0"), 3, new Term(5), 1,
            new LogPosition(1, 2), new LogPosition(3, 4));
        var (_, path) = await SegmentWriter.WriteAsync(
            _store, origin, columns[0].Field, [.. columns.Select(c => c.Field)], (field, _) => new(columns.Single(c => c.Field == field)),
            Enumerable.Range(1, columns[0].Count).Select(tick => (long)tick).ToArray(), default);
        return await SegmentReader.OpenAsync(_store, path, default);
    }

    private async Task<SegmentReader> ReopenAsync(SegmentReader reader, ReadOnlyMemory<byte> table)
    {
        var manifest = reader.Manifest with { Files = [.. reader.Manifest.Files.Select(f => f with { Blocks = table })] };
        await _store.PutAsync(reader.Path, new ReadOnlySequence<byte>(manifest.Encode()), PutCondition.Always, default);
        return await SegmentReader.OpenAsync(_store, reader.Path, default);
    }

    private sealed class RecordingStore : IObjectStore
    {
        private readonly MemoryObjectStore _inner = new();

        public List<long> Ranges { get; } = [];
        public TaskCompletionSource? Gate { get; set; }

        public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct)
        {
            Ranges.Add(bytes);
            await (Gate?.Task ?? Task.CompletedTask);
            return await _inner.GetRangeAsync(key, offset, bytes, ct);
        }

        public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
            _inner.PutAsync(key, content, condition, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => _inner.GetAsync(key, ct);
        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => _inner.HeadAsync(key, ct);
        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => _inner.ListAsync(prefix, ct);
        public ValueTask DeleteAsync(string key, CancellationToken ct) => _inner.DeleteAsync(key, ct);
    }
}
