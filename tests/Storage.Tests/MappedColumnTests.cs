using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests;

/// <summary>Q19: large columns in real files are verified as they are read.</summary>
public sealed class MappedColumnTests : IDisposable
{
    private const int Rows = 1100, RowBytes = 4096;
    private static readonly FieldId s_key = new(100), s_field = new(101);
    private readonly TemporaryFolder _folder = new();
    private SegmentReader _reader = null!;

    private SegmentFile Stored => _reader.Manifest.Files.Single(file => file.Field == s_field);

    private string FilePath => Path.Combine(_folder.Path, "objects", Stored.Path);

    public void Dispose() => _folder.Delete();

    [Theory, InlineData("floats"), InlineData("narrow"), InlineData("text"), InlineData("nulls")]
    [Trait("Speed", "Slow")]
    public async Task No_flipped_bit_changes_a_row(string kind)
    {
        var expected = ColumnFile.Encode(await WriteAsync(kind));
        foreach (var at in new[] { 0, 12, 24, 96, 104, 108, 112, 116, 120, 128, 132, 900, 5_000, 2_000_000, Stored.Bytes - 17 })
        {
            Flip(at);
            await Assert.ThrowsAsync<MiniMilvusException>(() => ReadAsync(column => column.ForScans));
            await Assert.ThrowsAsync<MiniMilvusException>(() => ReadAsync(column => Copy(column.ForPointReads, Rows)));
            Flip(at);
        }

        Assert.True((await ReadAsync(column => column.ForScans)).Span.SequenceEqual(expected.Span));
    }

    [Fact]
    public async Task Only_the_blocks_in_use_are_read_and_an_unreadable_one_is_an_error()
    {
        RequirePopulate();
        foreach (var kind in new[] { "floats", "text" })
        {
            var written = await WriteAsync(kind);
            Flip(2_000_000);
            await ReadAsync(column =>
            {
                Assert.True(written.HasSameValues(0, Copy(column.ForPointReads, 10), 0, 10));
                var mappings = File.ReadAllText("/proc/self/smaps").Split(Stored.Path).Skip(1).Select(m => m.Split("VmFlags:")[1]);
                Assert.Equal([false, true], mappings.Select(flags => flags.Split('\n')[0].Split(' ').Contains("rr")).Order());
                File.WriteAllBytes(FilePath, File.ReadAllBytes(FilePath)[..100_000]);
                Assert.Contains("cannot read", Assert.Throws<MiniMilvusException>(() => Copy(column.ForPointReads, 100)).Message);
                return written;
            });
        }
    }

    /// <summary>The kernel answers ENOMEM for an unmapped address, as it does when memory is short.</summary>
    [Fact]
    public void Failure_to_populate_that_is_not_a_read_error_is_not_damage()
    {
        RequirePopulate();
        Assert.True(
            MappedPages.TryPopulate(MemoryMarshal.CreateReadOnlySpan(ref Unsafe.AddByteOffset(ref Unsafe.NullRef<byte>(), 4096), 1)));
    }

    private static Column Copy(Column column, int rows)
    {
        var builder = (column is NarrowVectorColumn ? new FloatVectorColumn(s_field, RowBytes, default) : column).NewBuilder(rows);
        Enumerable.Range(0, rows).ToList().ForEach(row => builder.Set(row, column, row));
        return builder.Build();
    }

    private async Task<ReadOnlyMemory<byte>> ReadAsync(Func<MappedColumn, Column> read)
    {
        var column = await MappedColumn.OpenAsync(_reader, Stored, damage => damage, default);
        using var view = column.View;
        return ColumnFile.Encode(read(column));
    }

    private async Task<Column> WriteAsync(string kind)
    {
        var (random, keys) = (new Random(1), Enumerable.Range(1, Rows).Select(key => (long)key).ToArray());
        Column column = kind switch
        {
            "floats" => new FloatVectorColumn(s_field, RowBytes / 4, random.GetItems<float>([1, 2], Rows * RowBytes / 4)),
            "narrow" => new NarrowVectorColumn(s_field, DataType.Int8Vector, RowBytes, random.GetItems<byte>([1, 2], Rows * RowBytes)),
            _ => new StringColumn(
                s_field, Array.ConvertAll(keys, _ => random.GetHexString(RowBytes)), kind == "text" ? null : new bool[Rows]),
        };
        var store = await LocalObjectStore.OpenAsync(new RealDisk(_folder.Path), "objects", default);
        var origin = new SegmentOrigin(new(1), new(2), new(3), VChannel.Of(new("p"), new(2), 0), 0, new(1), kind[0], default, default);
        var rows = new RowBatch(s_key, [new ScalarColumn<long>(s_key, DataType.Int64, keys), column]);
        _reader = await SegmentReader.OpenAsync(store, (await SegmentWriter.WriteAsync(store, origin, rows, keys, default)).Path, default);
        return column;
    }

    private void Flip(long at)
    {
        using var file = File.OpenHandle(FilePath, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var one = new byte[1];
        RandomAccess.Read(file, one, at);
        RandomAccess.Write(file, [(byte)(one[0] ^ 1)], at);
    }

    internal static void RequirePopulate() => Assert.SkipUnless(MappedPages.CanPopulate, "requires Linux 5.14");
}
