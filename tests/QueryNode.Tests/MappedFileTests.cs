using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Sealed segments in mapped files: Q4, and what a file that does not verify changes (Q6).</summary>
public sealed class MappedFileTests
{
    private static readonly long[] s_keys = [.. Enumerable.Range(0, 300).Select(i => (long)i)];

    [Theory, InlineData("graph"), InlineData("lists")]
    public async Task Released_segment_stays_mapped_until_its_last_search_ends(string kind)
    {
        await using var world = await World.ReadyAsync();
        var record = await IndexedAsync(world, kind);
        var expected = await AnswerAsync(world);
        Assert.Equal(2, world.Files.Mapped);
        world.Pool.Gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var running = AnswerAsync(world);
        await world.Pool.Arrived;
        await world.PutAsync(
            CatalogKeys.Segment(World.Collection, record.Id), CatalogCodec.Encode(record with { State = SegmentState.Dropped }));
        await world.Journal.WaitAsync(6004);
        Assert.Equal(2, world.Files.Mapped);
        world.Pool.Gate.SetResult();
        world.Pool.Gate = null;
        Assert.Equal(expected, await running);
        Assert.Equal((0, 0L), (world.Files.Mapped, world.Node.SealedBytes));
        Assert.Empty(await world.KeysAsync(21));
    }

    [Fact]
    public async Task Segment_of_a_fork_borrows_the_loaded_rows_and_index_and_keeps_them_mapped()
    {
        await using var world = await World.ReadyAsync();
        var record = await IndexedAsync(world, "graph");
        record = world.Catalog.Current.FindSegment(record.Collection, record.Id)!;
        var files = new WatchedObjects(world.Objects) { MapsViews = true };
        var parts = BareShard.PartsOf(world.Options, world, files);
        var source = await parts.LoadAsync(record);
        await parts.Loader.LoadIndexesAsync(source, record, world.Record, default);
        var bytes = parts.Sealed.Used;

        record = record with { Id = new SegmentId(99), Inherited = new Inheritance(record.Channel, record.Id.Value, record.MaxTick) };
        var fork = await parts.LoadAsync(record);
        await parts.Loader.LoadIndexesAsync(fork, record, world.Record, default);
        source.Delete(World.Rows([1]).PrimaryKeyColumn, record.MaxTick.Plus(1), record.MaxTick.Plus(1));
        source.Release();
        Assert.Equal((true, 0), (fork.IsIndexed, fork.Deletes.Count));
        Assert.Equal((2, 2, bytes), (files.Opened, files.Mapped, parts.Sealed.Used));

        source.Residency!.Stored.WasEvicted = true;
        var reloaded = await parts.Loader.LoadAsync(source.Residency.Stored, [], isPrewarm: false, default);
        Assert.Equal((2, bytes), (files.Opened, parts.Sealed.Used));
        reloaded.Release();
        fork.Release();
        Assert.Equal((0, 0L), (files.Mapped, parts.Sealed.Used));
    }

    [Fact]
    public async Task Search_probes_as_many_lists_of_an_IVF_index_as_requested()
    {
        await using var world = await World.ReadyAsync();
        await IndexedAsync(world, "lists");
        var costs = new List<long>();
        foreach (var probes in (int[])[1, 3, 7])
        {
            var found = await world.SearchAsync(21, World.VectorOf(150), change: r => r with { Options = new() { Probes = probes } });
            Assert.Equal(10, found.Scores.Length);
            costs.Add(found.Cost.DistancesComputed);
        }

        Assert.Equal(costs.Order().Distinct(), costs);
        Assert.True(costs[0] < s_keys.Length / 2 && costs[^1] >= s_keys.Length, string.Join(", ", costs));
    }

    [Fact]
    public async Task Cancelled_read_touches_no_segment_afterwards()
    {
        var shard = BareShard.Of(VChannel.Of(new PChannel("p"), World.Collection, 0));
        var pool = new TestPool { Gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously) };
        var view = ReadView.Of([shard], [], false, ReadPoint.Exactly(Timestamp.Zero), World.Schema, filter: null);
        var hasRun = false;
        var part = view.RunAsync(pool, false, () => hasRun = true, default);
        view.Dispose();
        pool.Gate.SetResult();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => part);
        Assert.False(hasRun);
    }

    [Fact]
    public async Task Released_collection_is_unmapped()
    {
        await using var world = await World.ReadyAsync();
        await IndexedAsync(world);
        await world.PutAsync(world.Record with { IsLoaded = false });
        await world.Journal.WaitAsync(6009);
        Assert.True(world.Files.Opened > 0);
        Assert.Equal((0, 0L), (world.Files.Mapped, world.Node.SealedBytes));
    }

    [Fact]
    public async Task Mapped_segment_uses_little_of_the_memory_budget()
    {
        await using var world = await World.ReadyAsync();
        await IndexedAsync(world);
        // Keys twice (once sorted, with their rows), ages, ticks and documents; not the vectors, nor the graph.
        Assert.InRange(world.Node.SealedBytes, 1, s_keys.Length * 160);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Sign_codes_of_a_sealed_segment_are_charged_until_they_are_freed(bool isIndexed)
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [.. Enumerable.Range(0, 1024).Select(i => (long)i)]);
        world.Tick(11);
        var record = await world.FlushAsync(1);
        var parts = BareShard.PartsOf(world.Options, world);
        var segment = await parts.LoadAsync(record);
        var vectors = segment.VectorsOf(World.Vector, MetricType.L2)!;

        var block = vectors.Signs.BlockOf(0)!;
        Assert.Equal(block.Bytes, parts.Sealed.Codes.Used);
        Action free = isIndexed ? () => vectors.Signs.FreeBelow(1024) : segment.Release;
        free();
        Assert.Equal(0, parts.Sealed.Codes.Used);
        Assert.Null(block.Groups.TryPin());
    }

    [Fact]
    public async Task Concurrent_loads_share_the_memory_budget()
    {
        await using var world = await World.ReadyAsync();
        var record = await FlushedAsync(world);
        var bytes = (await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default)).Manifest.Bytes;
        var pool = new TestPool { Gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously) };
        var parts = Loader(2 * bytes - 1);
        var first = parts.LoadAsync(record);
        await pool.Arrived;
        var second = parts.LoadAsync(record); // waits: what is under way may give room back
        Assert.NotSame(second, await Task.WhenAny(second, Task.Delay(100)));

        var gate = pool.Gate;
        pool.Gate = null;
        gate.SetException(MiniMilvusException.Unavailable("the disk is gone"));
        await Assert.ThrowsAsync<MiniMilvusException>(() => first);
        var loaded = await second.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.Equal(loaded.MemoryBytes, parts.Sealed.Used);
        loaded.Release();
        Assert.Equal(0, parts.Sealed.Used);

        // Nothing is under way that could make room.
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => Loader(bytes - 1).LoadAsync(record));
        Assert.Equal(ErrorReason.CapacityExceeded, error.Reason);

        ShardParts Loader(long bytesMax) => BareShard.PartsOf(world.Options with { SealedBytesMax = bytesMax }, world, pool: pool);
    }

    [Theory, InlineData(true), InlineData(false)]
    public async Task Segment_larger_than_the_memory_budget_loads_where_its_vectors_are_mapped(bool isMapped)
    {
        await using var world = await World.ReadyAsync();
        var record = await FlushedAsync(world);
        var manifest = (await SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default)).Manifest;
        var vectors = manifest.Files.Single(f => f.Type == DataType.FloatVector).Bytes;
        var objects = new WatchedObjects(world.Objects) { MapsViews = isMapped };
        var parts = BareShard.PartsOf(world.Options with { SealedBytesMax = manifest.Bytes - (vectors / 2) }, world, objects);
        if (isMapped)
        {
            (await parts.LoadAsync(record)).Release();
        }
        else
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => parts.LoadAsync(record));
            Assert.Equal(ErrorReason.CapacityExceeded, error.Reason);
        }

        Assert.Equal(0, parts.Sealed.Used);
    }

    [Theory]
    [InlineData("flipped bit"), InlineData("cut short"), InlineData("missing"), InlineData("of another segment"), InlineData("no graph")]
    public async Task Damaged_index_file_changes_no_answer_and_is_rebuilt(string damage)
    {
        await using var world = await World.ReadyAsync();
        var record = await FlushedAsync(world);
        var expected = await AnswerAsync(world);
        var path = await world.IndexAsync(
            record, of: damage == "of another segment" ? new SegmentId(77) : null, damage: bytes => damage switch
            {
                "flipped bit" => Flip(bytes, bytes.Length / 2),
                "cut short" => bytes[..^40],
                "missing" => null,
                "no graph" => [
                    .. System.Buffers.BuffersExtensions.ToArray(MiniMilvus.Segments.IndexFile.Encode(
                        9, new(record.Id, ChecksumIn(bytes)), new byte[500]))],
                _ => bytes,
            });
        await world.Journal.WaitAsync(6011);
        Assert.Equal(expected, await AnswerAsync(world));
        Assert.Equal(
            new DiscardIndex(record.Channel, default, record.Id, World.Collection, 9, path), Assert.Single(world.Coordinator.Commits));
        Assert.Equal(1, world.Files.Mapped);

        // A node that starts now is not kept from loading by it.
        var first = world.Journal;
        using var second = world.NewNode();
        var run = world.RunNode(second);
        await world.Journal.WaitAsync(6001);
        Assert.Equal(expected, await AnswerAsync(world, second));
        Assert.False(run.IsCompleted);

        await world.IndexAsync(record, attempt: 2);
        await first.WaitAsync(6006);
        Assert.True(Assert.Single((await world.Node.GetLoadStatusAsync(World.Collection, default)).Segments).IsIndexed);
        Assert.Equal(1, first.Count(6011));
    }

    [Fact]
    public async Task Index_file_is_not_reported_as_damaged_if_the_manifest_is_lost()
    {
        await using var world = await World.ReadyAsync();
        var record = await FlushedAsync(world);
        var expected = await AnswerAsync(world);
        await world.IndexAsync(record, damage: bytes =>
        {
            Assert.True(world.Objects.DeleteAsync(record.ManifestPath, default).AsTask().IsCompletedSuccessfully);
            return bytes;
        });
        await world.Journal.WaitAsync(6005); // loading it failed, and is tried again
        Assert.Equal(0, world.Journal.Count(6011));
        Assert.Empty(world.Coordinator.Commits);
        Assert.Equal(expected, await AnswerAsync(world));
    }

    [Fact]
    public async Task Unloadable_index_does_not_hold_back_log_truncation()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, s_keys);
        world.Insert(11, [1000], segment: 2);
        world.Tick(21);
        await world.KeysAsync(21); // Messages that are not applied yet would hold back the log too.
        var record = await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        world.Files.IsAway = key => key.EndsWith(".idx", StringComparison.Ordinal);
        await world.IndexAsync(record);
        await world.Journal.WaitAsync(6005);
        var delay = world.Options.RetryDelay;
        await world.Time.ArmedAsync(delay);
        await world.CheckpointAsync(new LogPosition(1, 1), 21);
        world.Time.Advance(delay);
        await world.Time.ArmedAsync(delay * 2);
        Assert.Equal(2, world.Journal.Count(6005));
        await world.Time.ArmedAsync(world.Options.ReportInterval);
        world.Time.Advance(world.Options.ReportInterval - delay);
        await world.Time.ArmedAsync(world.Options.ReportInterval);
        Assert.Equal(new LogPosition(1, 1), world.Coordinator.Reports[^1].Position);
    }

    [Fact]
    public async Task Index_that_failed_to_load_is_retried()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, s_keys);
        world.Tick(21);
        world.Files.IsAway = _ => true;
        var record = await world.FlushAsync(1);
        await world.Journal.WaitAsync(6005);
        var delay = world.Options.RetryDelay;
        await world.Time.ArmedAsync(delay);
        await world.IndexAsync(record);
        world.Files.IsAway = key => key.EndsWith(".idx", StringComparison.Ordinal);
        world.Time.Advance(delay);
        await world.Journal.WaitAsync(6003);
        await world.Time.ArmedAsync(delay * 2);
        Assert.Equal(2, world.Journal.Count(6005));
        world.Files.IsAway = _ => false;
        world.Time.Advance(delay * 2);
        await world.Journal.WaitAsync(6006);
    }

    [Fact]
    public async Task Obsolete_index_file_is_unmapped_and_its_rows_are_scanned()
    {
        await using var world = await World.ReadyAsync();
        var record = await FlushedAsync(world);
        var expected = await AnswerAsync(world);
        await world.IndexAsync(record, "obsolete");
        await world.Journal.WaitAsync(6045);
        Assert.Equal(expected, await AnswerAsync(world));
        Assert.Equal(1, world.Files.Mapped);
    }

    [Fact]
    public async Task Unusable_index_file_is_discarded_once_by_each_collection_that_shares_it()
    {
        await using var world = await World.ReadyAsync();
        var flushed = await FlushedAsync(world);
        await world.IndexAsync(flushed, "obsolete");
        await world.Journal.WaitAsync(6045);
        var source = flushed with { Indexes = [new(9, World.Vector, world.Coordinator.Commits.OfType<DiscardIndex>().Single().Path, 0)] };
        var inheritance = new Inheritance(source.Channel, source.Id.Value, source.MaxTick);
        var fork = source with { Id = new SegmentId(99), Collection = new CollectionId(98), Inherited = inheritance };
        var parts = BareShard.PartsOf(world.Options, world);
        var segment = await parts.LoadAsync(flushed);

        foreach (var record in new[] { source, fork, source, fork })
        {
            await parts.Loader.LoadIndexesAsync(segment, record, world.Record, default);
        }

        segment.Release();
        Assert.Equal([source.Id, fork.Id], world.Coordinator.Commits.OfType<DiscardIndex>().Skip(1).Select(discard => discard.Segment));
    }

    private static async Task<SegmentRecord> FlushedAsync(World world)
    {
        world.Insert(10, s_keys);
        world.Tick(21);
        var record = await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        return record;
    }

    private static async Task<SegmentRecord> IndexedAsync(World world, string kind = "graph")
    {
        world.Insert(10, s_keys);
        world.Tick(21);
        var record = await world.FlushAsync(1);
        await world.Journal.WaitAsync(6003);
        await world.IndexAsync(record, kind);
        await world.Journal.WaitAsync(6006);
        return record;
    }

    private static async Task<string> AnswerAsync(World world, QueryNodeRole? node = null)
    {
        var found = await world.SearchAsync(21, [.. World.VectorOf(1000), .. World.VectorOf(1001)], 10, node: node,
            change: r => r with { OutputFields = [World.Id, World.Vector], Options = new() { Probes = 3 } });
        var vectors = ((Core.Rows.FloatVectorColumn)found.Columns[1]).Values.ToArray();
        return $"{string.Join(',', World.Keys(found.Keys))} {string.Join(',', found.Scores)} {string.Join(',', vectors)}";
    }

    private static byte[] Flip(byte[] bytes, int at)
    {
        bytes[at] ^= 4;
        return bytes;
    }

    private static uint ChecksumIn(byte[] file) => BitConverter.ToUInt32(file, 40);
}
