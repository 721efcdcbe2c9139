using System.Buffers;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Segments;

/// <summary>
/// Files written by version 1 and kept: they must still open, and today's writer must write the same bytes. Set MINIMILVUS_WRITE_GOLDEN to
/// a folder to write them again, which is right only together with a new format version.
/// </summary>
public sealed class GoldenTests
{
    private static string Folder => Path.Combine(AppContext.BaseDirectory, "Golden");

    [Fact]
    public void The_checksum_is_CRC32C() => Assert.Equal(0xE3069283u, Crc32C.Of("123456789"u8));

    [Fact]
    public async Task Column_and_index_files_of_version_1_still_open()
    {
        foreach (var column in Sample.Columns())
        {
            var old = await File.ReadAllBytesAsync(Path.Combine(Folder, $"column-{column.Field}.col"));
            Assert.Equal(1, old[8]);
            Assert.Equal(Sample.Bytes(column), Sample.Bytes(ColumnFile.Decode(old, column.Field, "golden")));
        }

        var index = await File.ReadAllBytesAsync(Path.Combine(Folder, "index.idx"));
        Assert.Equal(1, index[8]);
        Assert.Equal(
            "index bytes", Encoding.ASCII.GetString(IndexFile.Decode(index, 55, "golden", new IndexedColumn(new SegmentId(7), 1)).Span));
    }

    [Fact]
    public async Task Column_and_index_files_of_version_2_and_delete_files_of_version_1_open_and_are_still_written()
    {
        foreach (var column in Sample.Columns())
        {
            var golden = await GoldenAsync($"column-2-{column.Field}.col", ColumnFile.Encode(column));
            Assert.Equal(Sample.Bytes(column), Sample.Bytes(ColumnFile.Decode(golden, column.Field, "golden")));
            Assert.Equal(golden, ColumnFile.Around(column).ToArray());
        }

        var deletes = await GoldenAsync("deletes.del", DeleteFile.Encode(Sample.Deletes()));
        Assert.Equal(2, DeleteFile.Decode(deletes, new CollectionId(100), "golden").Count);
        var of = new IndexedColumn(new SegmentId(7), 0x01020304);
        var index = await GoldenAsync("index-2.idx", IndexFile.Encode(55, of, "index bytes"u8.ToArray()).ToArray());
        Assert.Equal("index bytes", Encoding.ASCII.GetString(IndexFile.Decode(index, 55, "golden", of).Span));
    }

    [Fact]
    public async Task Block_table_of_an_index_has_its_documented_bytes_and_never_certifies_damage()
    {
        MappedColumnTests.RequirePopulate();
        var index = await File.ReadAllBytesAsync(Path.Combine(Folder, "index-2.idx"));
        var table = await GoldenAsync("index-2.idx.blocks", IndexBlocks.Encode(index, 55, growth: 0.25f, "golden").ToArray());
        var blocks = new IndexBlocks(table, index, 55, "golden");
        Assert.Equal((0.25f, 11), (blocks.Growth, blocks.OpenContent(new IndexedColumn(new SegmentId(7), 0x01020304)).Length));

        index[70] ^= 1;
        Assert.Throws<Core.Errors.MiniMilvusException>(() => IndexBlocks.Encode(index, 55, growth: 0, "golden"));
    }

    [Theory]
    [InlineData(DataType.Float16Vector), InlineData(DataType.BFloat16Vector), InlineData(DataType.Int8Vector)]
    public async Task Floats_joined_with_narrow_vectors_are_written_in_version_3(DataType type)
    {
        var field = new FieldId(101);
        var older = new FloatVectorColumn(field, 2, new float[] { 1, -2, 0, 0 }, [true, false]);
        var newer = NarrowVectorColumn.Of(new FloatVectorColumn(field, 2, new float[] { 3, -128 }), type);
        var joined = Columns.Concat([older, newer]);

        var golden = await GoldenAsync($"column-3-{(int)type}.col", ColumnFile.Encode(joined));

        Assert.Equal(3, golden[8]);
        Assert.Equal(golden, ColumnFile.Around(joined).ToArray());
        Assert.Equal(golden, EncodedColumn.Concat([older, newer]).File.ToArray());
        var read = Assert.IsType<NarrowVectorColumn>(ColumnFile.Decode(golden, field, "golden"));
        Assert.Equal([1, -2, 0, 0, 3, -128], read.ToFloats().Values.ToArray());
        Assert.Equal([true, false, true], read.Valid!);
        var inexact = new FloatVectorColumn(field, 2, new float[] { 1, 0.1f });
        Assert.Throws<MiniMilvusException>(() => Columns.Concat([inexact, newer]));
    }

    [Fact]
    public async Task A_saved_graph_of_version_1_opens_and_is_still_written()
    {
        var (segment, kind) = (new SegmentId(7), new GraphKind(MetricType.IP, 16, 200));
        var graph = new GrowingGraph(3, 0x01020304, "links"u8.ToArray());
        var golden = await GoldenAsync("growing-1.graph", GrowingGraphFile.Encode(segment, kind, graph).ToArray());
        var read = GrowingGraphFile.Decode(golden, segment, "golden");
        Assert.Equal((kind, 3, 0x01020304u, "links"), (read.Kind, read.Graph.Rows, read.Graph.Checksum,
            Encoding.ASCII.GetString(read.Graph.Links.Span)));
        Assert.Throws<MiniMilvusException>(() => GrowingGraphFile.Decode(golden, new SegmentId(8), "golden"));
    }

    [Fact]
    public async Task A_manifest_of_version_1_still_opens_and_one_of_version_2_is_still_written()
    {
        var origin = new SegmentOrigin(
            new SegmentId(7), new CollectionId(100), new PartitionId(2), new VChannel("by-dev-0_100v0"), 3, new Term(5), 1,
            new LogPosition(1, 2), new LogPosition(3, 4));
        var (manifest, _) = await SegmentWriter.WriteAsync(
            new MemoryObjectStore(), origin, Sample.Rows(), new long[] { 30, 10, 20 }, CancellationToken.None);
        var withBlocks = await GoldenAsync("manifest-2-blocks-1.json", manifest.Encode());
        Assert.Equal(manifest.Files.ToArray(), SegmentManifest.Decode(withBlocks, "golden").Files.ToArray());
        manifest = manifest with { Files = [.. manifest.Files.Select(f => f with { Blocks = default })] };
        var golden = await GoldenAsync("manifest-2.json", manifest.Encode());
        Assert.Equal(manifest.Encode(), SegmentManifest.Decode(golden, "golden").Encode());
        var old = SegmentManifest.Decode(await File.ReadAllBytesAsync(Path.Combine(Folder, "manifest.json")), "golden");
        Assert.Equal(1, old.FormatVersion);
        // columns of version 1
        Assert.Equal(
            manifest.Files.Select(f => f with { Bytes = f.Bytes - 32, Checksum = 0 }), old.Files.Select(f => f with { Checksum = 0 }));
        Assert.Equal(manifest.Encode(), (old with { FormatVersion = SegmentManifest.CurrentVersion, Files = manifest.Files }).Encode());
    }

    [Fact]
    public async Task Small_segment_of_version_3_opens_and_any_damage_to_it_is_detected()
    {
        var (store, origin) = (new MemoryObjectStore(), new SegmentOrigin(
            new SegmentId(7), new CollectionId(100), new PartitionId(2), new VChannel("by-dev-0_100v0"), 3, new Term(5), 1,
            default, default));
        var (_, path) = await SegmentWriter.WriteAsync(store, origin with { MayBeSmall = true }, Sample.Rows(), new long[3], default);
        var golden = await GoldenAsync("manifest-3.bin", (await store.GetAsync(path, default)).ToArray());

        Assert.Equal(Sample.Columns().Select(Sample.Bytes), await ReadAsync(golden));
        await Assert.ThrowsAsync<MiniMilvusException>(() => ReadAsync(golden[..^1]));
        for (var at = 0; at < golden.Length; at += 7)
        {
            await Assert.ThrowsAsync<MiniMilvusException>(
                () => ReadAsync([.. golden[..at], (byte)(golden[at] ^ 4), .. golden[(at + 1)..]]));
        }

        async Task<IEnumerable<string>> ReadAsync(byte[] content)
        {
            var alone = new MemoryObjectStore();
            await alone.PutAsync(path, new ReadOnlySequence<byte>(content), PutCondition.Always, default);
            var reader = await SegmentReader.OpenAsync(alone, path, default);
            await reader.ReadTicksAsync(default);
            return (await reader.ReadRowsAsync(default)).Columns.Select(Sample.Bytes);
        }
    }

    [Fact]
    public async Task Segment_of_few_but_large_rows_has_a_file_for_each_column()
    {
        var (store, key) = (new MemoryObjectStore(), new FieldId(100));
        var origin = new SegmentOrigin(default, default, default, new VChannel("by-dev-0_100v0"), 1, default, 1, default, default);
        var rows = new RowBatch(
            key, [new ScalarColumn<long>(key, DataType.Int64, new long[9]), new FloatVectorColumn(new(101), 30_000, new float[270_000])]);

        var (manifest, path) = await SegmentWriter.WriteAsync(store, origin with { MayBeSmall = true }, rows, new long[9], default);

        Assert.Equal((2, 4), (manifest.FormatVersion, await store.ListAsync("segments/", default).CountAsync()));
        Assert.Equal(9, (await (await SegmentReader.OpenAsync(store, path, default)).ReadRowsAsync(default)).Count);
    }

    [Fact]
    public void Manifest_with_Windows_line_endings_opens()
    {
        var text = Encoding.UTF8.GetString(Sample.Backup().Encode());
        var json = (text[..text.LastIndexOf(',')] + "\n}").ReplaceLineEndings("\r\n");
        Assert.Equal(Sample.Backup().Encode(), BackupManifest.Decode(ManifestChecksum.Append(Encoding.UTF8.GetBytes(json)), "m").Encode());
    }

    [Fact]
    public async Task A_backups_manifest_of_version_1_opens_and_is_still_written()
    {
        var manifest = Sample.Backup();
        var golden = await GoldenAsync("backup-1.json", manifest.Encode());
        var read = BackupManifest.Decode(golden, "golden");
        Assert.Equal(manifest.Encode(), read.Encode());
        Assert.Equal((3L, 42L, new Timestamp(30)), (read.Rows, read.HighestAutoId, read.Tick));
        var newer = Assert.Throws<MiniMilvusException>(
            () => BackupManifest.Decode((manifest with { FormatVersion = 2 }).Encode(), "golden"));
        Assert.Equal("golden: expected a backup of version 1, found version 2; upgrade MiniMilvus to read it", newer.Message);
    }

    [Theory]
    [InlineData("manifest-2.json")]
    [InlineData("backup-1.json")]
    [Trait("Speed", "Slow")]
    public async Task Every_flipped_bit_of_a_manifest_is_seen(string name)
    {
        var golden = await File.ReadAllBytesAsync(Path.Combine(Folder, name));
        for (var bit = 0; bit < 8 * golden.Length; bit++)
        {
            var hurt = golden.ToArray();
            hurt[bit / 8] ^= (byte)(1 << (bit % 8));
            var error = Assert.Throws<MiniMilvusException>(
                () => _ = name[0] == 'm' ? SegmentManifest.Decode(hurt, "golden").Rows : BackupManifest.Decode(hurt, "golden").Rows);
            Assert.Equal(ErrorKind.Corrupted, error.Kind);
        }
    }

    [Fact]
    public async Task A_metadata_folder_of_version_1_still_opens_and_is_still_written()
    {
        var disk = new SimulatedDisk(TimeProvider.System, 1);
        var options = new EmbeddedMetaStoreOptions { JournalBytesMax = 512, DropLeasesAtOpen = false };
        await using (var store = await EmbeddedMetaStore.OpenAsync(disk.Mount(), "", TimeProvider.System, options, CancellationToken.None))
        {
            await store.TransactAsync([], [new MetaOperation.Put("a", "one"u8.ToArray())], CancellationToken.None);
            var lease = await store.GrantLeaseAsync(TimeSpan.FromSeconds(30), CancellationToken.None);
            await store.TransactAsync(
                [], [new MetaOperation.Put("b", "two"u8.ToArray(), lease), new MetaOperation.Delete("a")], CancellationToken.None);
        }

        var copy = new SimulatedDisk(TimeProvider.System, 1);
        foreach (var name in new[] { "snapshot-000000000001", "journal-000000000001" })
        {
            var golden = await GoldenAsync(name, await MetaFiles.ReadAsync(disk.Mount(), name, CancellationToken.None));
            await MetaFiles.WriteWholeAsync(copy.Mount(), name, golden, CancellationToken.None);
        }

        await using var again = await EmbeddedMetaStore.OpenAsync(copy.Mount(), "", TimeProvider.System, options, CancellationToken.None);
        var entry = Assert.Single((await again.RangeAsync("", CancellationToken.None)).Entries);
        Assert.Equal(("b", "two", 3L, 2L), (entry.Key, Encoding.ASCII.GetString(entry.Value.Span), entry.ModRevision, entry.Lease));
    }

    private static async Task<byte[]> GoldenAsync(string name, ReadOnlyMemory<byte> today)
    {
        if (Environment.GetEnvironmentVariable("MINIMILVUS_WRITE_GOLDEN") is { Length: > 0 } folder)
        {
            await File.WriteAllBytesAsync(Path.Combine(folder, name), today.ToArray());
            return today.ToArray();
        }

        var golden = await File.ReadAllBytesAsync(Path.Combine(Folder, name));
        Assert.Equal(golden, today.ToArray());
        return golden;
    }
}
