using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Segments;

/// <summary>The check of files that are larger than one read.</summary>
public sealed class LargeFileTests
{
    private const int Rows = 9000, Dim = 256;
    private static readonly CollectionId s_collection = new(100);
    private static readonly SegmentOrigin s_origin = new(
        new SegmentId(7), s_collection, new PartitionId(2), new("by-dev-0_100v0"), 3, new Term(5), 1, new(1, 2), new(3, 4));

    [Theory, InlineData(false), InlineData(true)]
    public async Task Large_files_are_read_once_and_never_whole_into_memory(bool mapsViews)
    {
        var store = new MeteredStore(mapsViews);
        var large = await WriteAsync(store.Inner);

        Assert.All(await CheckAsync(store), finding => Assert.Null(finding.Problem));

        Assert.InRange(store.LargestBuffer, 1, LargeFile.PieceBytes);
        foreach (var key in large)
        {
            Assert.Equal((await store.Inner.HeadAsync(key, default))!.Bytes, store.BytesRead[key]);
        }
    }

    [Theory, InlineData(false), InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Flipped_bit_or_cut_anywhere_in_a_large_file_is_named(bool mapsViews)
    {
        var store = new MeteredStore(mapsViews);
        foreach (var key in await WriteAsync(store.Inner))
        {
            var intact = (await store.Inner.GetAsync(key, default)).ToArray();
            foreach (var at in new System.Index[] { 0, LargeFile.PieceBytes, ^16, ^10, ^1 })
            {
                intact[at] ^= 1;
                await ExpectDamageAsync(store, key, intact);
                intact[at] ^= 1;
            }

            await ExpectDamageAsync(store, key, intact[..^1]);
            await PutAsync(store.Inner, key, intact);
        }
    }

    [Fact]
    public async Task Intact_file_of_another_segment_or_index_is_named()
    {
        var (store, other) = (new MeteredStore(mapsViews: false), new MemoryObjectStore());
        var keys = await WriteAsync(store.Inner);
        await WriteAsync(other, value: 2);

        await ExpectDamageAsync(store, keys[0], (await other.GetAsync(keys[0], default)).ToArray());
        await ExpectDamageAsync(store, keys[1], IndexFile.Encode(56, default, new byte[2 * LargeFile.PieceBytes]).ToArray());
    }

    /// <returns>The keys of a column, of an index whose footer spans two pieces, and of a cold index that fills whole pieces.</returns>
    private static async Task<string[]> WriteAsync(MemoryObjectStore store, float value = 1)
    {
        var ids = Enumerable.Range(1, Rows).Select(i => (long)i).ToArray();
        var rows = new RowBatch(new FieldId(100), [
            new ScalarColumn<long>(new FieldId(100), DataType.Int64, ids),
            new FloatVectorColumn(new FieldId(101), Dim, Enumerable.Repeat(value, Rows * Dim).ToArray()),
        ]);
        var (manifest, _) = await SegmentWriter.WriteAsync(store, s_origin, rows, ids, default);
        var index = ObjectPaths.IndexFile(s_collection, s_origin.Partition, s_origin.Segment, 55, 3);
        await IndexFile.WriteAsync(store, index, 55, default, new byte[(2 * LargeFile.PieceBytes) - SealedFile.HeaderBytes - 5], default);
        var cold = new byte[(2 * LargeFile.PieceBytes) - sizeof(uint)];
        await PutAsync(store, ObjectPaths.ColdIndexOf(index), [.. cold, .. BitConverter.GetBytes(Crc32C.Of(cold))]);
        return [manifest.Files.MaxBy(f => f.Bytes)!.Path, index, ObjectPaths.ColdIndexOf(index)];
    }

    private static async Task ExpectDamageAsync(MeteredStore store, string key, byte[] content)
    {
        await PutAsync(store.Inner, key, content);
        Assert.Contains(await CheckAsync(store), f => f.Problem?.Contains(key, StringComparison.Ordinal) == true);
    }

    private static async Task PutAsync(MemoryObjectStore store, string key, byte[] content) =>
        await store.PutAsync(key, new(content), PutCondition.Always, default);

    private static async Task<List<ObjectFinding>> CheckAsync(IObjectStore store) =>
        await new ObjectCheck(store, _ => default).CheckAsync(default).ToListAsync();

    private sealed class MeteredStore(bool mapsViews) : IObjectStore
    {
        public MemoryObjectStore Inner { get; } = new();

        public Dictionary<string, long> BytesRead { get; } = [];

        /// <summary>The largest reply that was not mapped.</summary>
        public int LargestBuffer { get; private set; }

        public bool MapsViews => mapsViews;

        public async ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) =>
            Count(key, await Inner.GetAsync(key, ct));

        public async ValueTask<FileView> ViewAsync(string key, CancellationToken ct) =>
            FileView.Of(Count(key, await Inner.GetAsync(key, ct), mapsViews));

        public async ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            Count(key, await Inner.GetRangeAsync(key, offset, bytes, ct));

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => Inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => Inner.ListAsync(prefix, ct);

        public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask DeleteAsync(string key, CancellationToken ct) => throw new NotSupportedException();

        private ReadOnlyMemory<byte> Count(string key, ReadOnlyMemory<byte> reply, bool isMapped = false)
        {
            BytesRead[key] = BytesRead.GetValueOrDefault(key) + reply.Length;
            LargestBuffer = Math.Max(LargestBuffer, isMapped ? 0 : reply.Length);
            return reply;
        }
    }
}
