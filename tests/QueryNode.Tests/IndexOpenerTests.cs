using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index;
using MiniMilvus.Index.Ranking;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Q19: index files on a real disk, whose later loads verify only the blocks that searches use.</summary>
public sealed class IndexOpenerTests : IDisposable
{
    private const string Key = "9-1.idx";
    private const int BlockBytes = 4096;
    private static readonly IndexedColumn s_column = new(new SegmentId(1), 7);
    private static readonly QueryNodeOptions s_options = new() { DeferredBytesMin = 0 };
    private readonly TemporaryFolder _folder = new();
    private LocalObjectStore _store = null!;
    private WantedIndex _wanted = null!;

    public void Dispose() => _folder.Delete();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task No_flipped_bit_or_overwritten_block_changes_an_answer()
    {
        RequirePopulate();
        var random = new Random(1);
        foreach (string kind in SampleIndex.Kinds)
        {
            var (expected, failed, answered) = (await WriteAsync(kind), 0, 0);
            var intact = await File.ReadAllBytesAsync(PathOf(Key));
            for (var at = 0; at < intact.Length; at += BlockBytes)
            {
                var block = intact[at..Math.Min(intact.Length, at + BlockBytes)];
                byte[] flipped = [.. block];
                flipped[random.Next(block.Length)] ^= (byte)(1 << random.Next(8));
                foreach (var damaged in new[] { flipped, random.GetItems<byte>([0, 1, 127, 255], block.Length) })
                {
                    Overwrite(Key, at, damaged);
                    var answers = await AnswersAsync();
                    Assert.All(answers, (answer, search) => Assert.Equal(expected[search], answer ?? expected[search]));
                    (failed, answered) = (failed + answers.Count(a => a is null), answered + answers.Count(a => a is not null));
                }

                Overwrite(Key, at, block);
            }

            Assert.True(failed > 0 && answered > 0, $"{kind}: {failed} searches failed, and {answered} did not use the damaged block");
        }
    }

    [Fact]
    public async Task File_that_is_truncated_under_its_mapping_is_an_error()
    {
        RequirePopulate();
        foreach (var kind in new[] { "graph", "sparse" })
        {
            await WriteAsync(kind);
            using var loaded = await OpenAsync();
            using var file = File.OpenHandle(PathOf(Key), FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
            RandomAccess.SetLength(file, BlockBytes);
            Assert.Contains("cannot read", Assert.Throws<MiniMilvusException>(() => SampleIndex.Search(loaded.Index, 0)).Message);
        }
    }

    [Fact]
    public async Task Damaged_or_stale_table_is_replaced_and_changes_no_answer()
    {
        RequirePopulate();
        var expected = await WriteAsync("graph");
        var table = (await _store.GetAsync(Key + ".blocks", default)).ToArray();
        Overwrite(Key + ".blocks", 100, [1, 2, 3]);
        Assert.Equal(expected.AsEnumerable(), await AnswersAsync());
        Assert.Equal<IEnumerable<byte>>(table, (await _store.GetAsync(Key + ".blocks", default)).ToArray());

        // Another valid file of the same size, with the same first block.
        var content = (await SampleIndex.OfAsync("graph")).Content.ToArray();
        content[3 * BlockBytes] ^= 1;
        await IndexFile.WriteAsync(_store, Key, 9, s_column, content, default);
        Assert.All(await AnswersAsync(), Assert.NotNull);
        Assert.NotEqual(table, (await _store.GetAsync(Key + ".blocks", default)).ToArray());
    }

    [Fact]
    public async Task Search_that_finds_damage_has_the_segment_reloaded_and_the_index_discarded()
    {
        RequirePopulate();
        await using var world = await World.ReadyAsync();
        world.Insert(10, [.. Enumerable.Range(0, 300).Select(key => (long)key)]);
        var record = await world.WriteFilesAsync(1);
        var path = await world.IndexAsync(record);
        record = world.Catalog.Current.FindSegment(record.Collection, record.Id)!;
        _store = await LocalObjectStore.OpenAsync(new RealDisk(_folder.Path), "objects", default);
        await foreach (var file in world.Objects.ListAsync("", default))
        {
            await _store.PutAsync(file.Key, new(await world.Objects.GetAsync(file.Key, default)), PutCondition.Always, default);
        }

        var parts = BareShard.PartsOf(s_options, world, _store);
        (await LoadAsync()).Release();
        Overwrite(path, 3 * BlockBytes, [1, 2, 3]);
        var (segment, vectors, stats) = (await LoadAsync(), new List<VectorPart>(), default(SearchStats));
        Assert.False(segment.Keys.IsSorted);
        segment.AddVectors(World.Vector, MetricType.L2, segment.Rows, vectors);
        var error = Assert.Throws<MiniMilvusException>(() => vectors[0].Index!.Search(
            World.VectorOf(1), new IndexSearch(300, 300) { Path = SearchPath.Walk }, new(), new Neighbor[300], ref stats));
        Assert.Equal((ErrorKind.Unavailable, ErrorKind.Corrupted), (error.Kind, segment.Residency!.Stored.Damage?.Kind));
        segment.Release();

        parts.Damage.Suspects[record.Id] = true; // As the shard does before it reloads.
        segment = await LoadAsync();
        Assert.Equal((false, true), (segment.IsIndexed, parts.Damage.IsReported(World.Collection, path)));
        segment.Release();

        async Task<SealedSegment> LoadAsync()
        {
            var loaded = await parts.LoadAsync(record);
            await parts.Loader.LoadIndexesAsync(loaded, record, world.Record, default);
            return loaded;
        }
    }

    /// <summary>Writes the file and loads it for the first time. Returns its answers.</summary>
    private async Task<string?[]> WriteAsync(string kind)
    {
        var sample = await SampleIndex.OfAsync(kind);
        _store = await LocalObjectStore.OpenAsync(new RealDisk(_folder.Path), "objects", default);
        await _store.DeleteAsync(Key + ".blocks", default);
        var bytes = await IndexFile.WriteAsync(_store, Key, 9, s_column, sample.Content, default);
        _wanted = new(new SegmentIndexRecord(9, World.Vector, Key, bytes), sample.Format, s_column, SampleIndex.Rows, sample.Vectors);
        var answers = await AnswersAsync();
        Assert.All(answers, Assert.NotNull);
        return answers;
    }

    private async Task<LoadedIndex> OpenAsync()
    {
        var opener = new IndexOpener(new TestPool(), s_options, NullLogger.Instance);
        return Assert.IsType<LoadedIndex>(await opener.OpenAsync(_store, isLocal: true, _wanted, e => e, default));
    }

    /// <summary>Null stands for a search that damage prevented.</summary>
    private async Task<string?[]> AnswersAsync()
    {
        var (answers, opening) = (new string?[SampleIndex.Searches], OpenAsync());
        for (var search = 0; search < answers.Length; search++)
        {
            try
            {
                answers[search] = SampleIndex.Search((await opening).Index, search);
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                answers[search] = null;
            }
        }

        (opening.IsCompletedSuccessfully ? await opening : null)?.Dispose();
        return answers;
    }

    private string PathOf(string key) => Path.Combine(_folder.Path, "objects", key);

    private void Overwrite(string key, long at, byte[] bytes)
    {
        using var file = File.OpenHandle(PathOf(key), FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        RandomAccess.Write(file, bytes, at);
    }

    private static void RequirePopulate() =>
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.OSVersion.Version >= new Version(5, 14), "requires Linux 5.14");
}
