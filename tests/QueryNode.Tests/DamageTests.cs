using System.Buffers;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.QueryNode.Tests;

/// <summary>Q6: segment files that do not verify when a node starts. Nothing of them is served, and no answer is short.</summary>
public sealed class DamageTests
{
    [Theory]
    [InlineData(".col", false)]
    [InlineData(".col", true)]
    [InlineData("manifest", false)]
    public async Task Damaged_segment_is_rebuilt_from_the_log(string file, bool isLost)
    {
        await using var world = await World.StartAsync(run: false);
        var path = await ThreeSegmentsAsync(world, file);
        var whole = await world.Objects.GetAsync(path, default);
        await DamageAsync(world, path, isLost);
        world.Run();
        await world.Journal.WaitAsync(6001);

        Assert.Equal([1, 3, 4, 5], await world.KeysAsync(50));
        Assert.Equal([3], World.Keys((await world.SearchAsync(50, World.VectorOf(3), 1)).Keys));
        Assert.Contains(
            path, Assert.Single(world.Journal.Lines, l => l.Contains("are unusable", StringComparison.Ordinal)), StringComparison.Ordinal);
        var damaged = world.Catalog.Current.SegmentsOf(World.Collection)[new SegmentId(1)];
        Assert.Equal(new ReportDamage(damaged.Channel, default, damaged.Id, damaged.Collection, damaged.ManifestPath),
            Assert.Single(world.Coordinator.Commits));
        // What it needs of the log until the files are whole again.
        Assert.Equal(new LogPosition(1, 0), world.Coordinator.Reports[^1].Position);

        await world.Time.ArmedAsync(world.Options.RetryDelay); // it was looked at once and found as damaged as before
        await world.Objects.PutAsync(path, new ReadOnlySequence<byte>(whole), PutCondition.Always, default);
        world.Time.Advance(world.Options.RetryDelay);
        await world.Journal.WaitAsync(6003);
        Assert.Equal([1, 3, 4, 5], await world.KeysAsync(50));
        Assert.Single((await world.Node.GetLoadStatusAsync(World.Collection, default)).Segments, s => s.IsGrowing);
    }

    /// <summary>
    /// S8: rows of segments that were compacted, and forgotten since, are in the outputs. The log is read from further back only for the
    /// damaged one.
    /// </summary>
    [Fact]
    public async Task Compacted_and_forgotten_segments_are_not_rebuilt_with_a_damaged_one()
    {
        await using var world = await World.StartAsync(run: false);
        world.Insert(10, [1, 2, 3]);
        world.Insert(11, [4, 5], segment: 2);
        var (damaged, input) = (await world.FlushAsync(1), await world.FlushAsync(2));
        var output = await world.WriteCompactedAsync(10, [2]);
        await world.FlipAsync(output, input);
        var next = await world.WriteCompactedAsync(11, [10]); // which knows of its own input alone
        await world.FlipAsync(next, output);
        await world.ForgetAsync(next, input.Id, output.Id);
        await world.CheckpointAsync(world.Log.End, 11);
        world.Tick(50);
        await DamageAsync(world, await VectorsOfAsync(world, damaged), isLost: true);
        world.Run();
        await world.Journal.WaitAsync(6001);
        Assert.Equal([1, 2, 3, 4, 5], await world.KeysAsync(50));
        Assert.Equal(
            [1], (await world.Node.GetLoadStatusAsync(World.Collection, default)).Segments.Where(s => s.IsGrowing).Select(s => s.Id.Value));
    }

    /// <summary>
    /// S7: what a delete file held comes from the log, which is kept for it; without both no answer shows the deleted row.
    /// </summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Damaged_delete_file_is_replayed_from_the_log_or_fails_reads_permanently(bool isLost, bool isTruncated)
    {
        await using var world = await World.StartAsync(run: false);
        await ThreeSegmentsAsync(world, ".col");
        var record = world.Catalog.Current.DeleteFilesOf(world.Channels[0]).Values.Single();
        var whole = await world.Objects.GetAsync(record.Path, default);
        await DamageAsync(world, record.Path, isLost);
        var checkpoint = world.Catalog.Current.CheckpointOf(world.Channels[0])!.Position;
        world.Log.TruncatedUntil = isTruncated ? checkpoint : world.Log.TruncatedUntil;
        world.Run();
        await world.Journal.WaitAsync(isTruncated ? 6002 : 6001);
        Assert.Equal(new ReportDamagedDeletes(record.Channel, default, record.Collection, record.Id, record.Path),
            Assert.Single(world.Coordinator.Commits));
        if (isTruncated)
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => world.KeysAsync(50));
            Assert.Equal((ErrorKind.Corrupted, false), (error.Kind, error.IsRetriable));
            Assert.Contains(record.Path, error.Message, StringComparison.Ordinal);
            return;
        }

        Assert.Equal([1, 3, 4, 5], await world.KeysAsync(50));
        Assert.Equal(record.From, world.Coordinator.Reports[^1].Position);
        await world.Time.ArmedAsync(world.Options.RetryDelay);
        await world.Objects.PutAsync(record.Path, new ReadOnlySequence<byte>(whole), PutCondition.Always, default);
        world.Time.Advance(world.Options.RetryDelay);
        await world.UntilReportedAsync(checkpoint);
    }

    /// <summary>S3, S7: the log is held until the new file verifies, and not until there is one.</summary>
    [Fact]
    public async Task Repaired_delete_file_is_used_once_it_verifies()
    {
        await using var world = await World.StartAsync(run: false);
        await ThreeSegmentsAsync(world, ".col");
        var record = world.Catalog.Current.DeleteFilesOf(world.Channels[0]).Values.Single();
        var whole = await world.Objects.GetAsync(record.Path, default);
        await DamageAsync(world, record.Path, isLost: true);
        world.Run();
        await world.Journal.WaitAsync(6001);

        await world.Time.ArmedAsync(world.Options.RetryDelay);
        var again = await ReplaceAsync(world, record);
        world.Time.Advance(world.Options.RetryDelay);
        await world.Time.ArmedAsync(world.Options.RetryDelay * 2);
        Assert.Equal([record.Path, again], world.Coordinator.Commits.OfType<ReportDamagedDeletes>().Select(r => r.Path));
        Assert.Equal(record.From, world.Coordinator.Reports[^1].Position);

        await world.Objects.PutAsync(again, new ReadOnlySequence<byte>(whole), PutCondition.Always, default);
        world.Time.Advance(world.Options.RetryDelay * 2);
        await world.UntilReportedAsync(world.Catalog.Current.CheckpointOf(world.Channels[0])!.Position);
        Assert.Equal([1, 3, 4, 5], await world.KeysAsync(50));
    }

    [Fact]
    public async Task Compacted_segment_that_waits_for_a_damaged_delete_file_is_handed_off_after_its_repair()
    {
        await using var world = await World.ReadyAsync();
        world.Insert(10, [1, 2, 3]);
        world.Delete(20, [2]);
        world.Tick(30);
        var input = await world.FlushAsync(1); // its growing form knows the delete
        await world.Journal.WaitAsync(6003);
        await world.DeleteFileAsync(1, [(2, 20)], world.Log.End);
        var record = world.Catalog.Current.DeleteFilesOf(world.Channels[0]).Values.Single();
        var whole = await world.Objects.GetAsync(record.Path, default);
        await DamageAsync(world, record.Path, isLost: true);
        await world.FlipAsync(await world.WriteCompactedAsync(2, [1]), input);
        await world.Journal.WaitAsync(6005);
        Assert.Equal(record.Path, Assert.IsType<ReportDamagedDeletes>(Assert.Single(world.Coordinator.Commits)).Path);

        await world.Time.ArmedAsync(world.Options.RetryDelay);
        await world.Objects.PutAsync(await ReplaceAsync(world, record), new ReadOnlySequence<byte>(whole), PutCondition.Always, default);
        world.Time.Advance(world.Options.RetryDelay);
        await world.Journal.WaitAsync(6003, 2);
        Assert.Equal([1, 3], await world.KeysAsync(30));
    }

    [Fact]
    public async Task Damaged_segment_beyond_the_log_fails_reads_permanently_and_is_named()
    {
        await using var world = await World.StartAsync(run: false);
        var path = await ThreeSegmentsAsync(world, ".col");
        var whole = await world.Objects.GetAsync(path, default);
        await DamageAsync(world, path, isLost: false);
        world.Log.TruncatedUntil = world.Catalog.Current.CheckpointOf(world.Channels[0])!.Position;
        world.Run();
        await world.Journal.WaitAsync(6002);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => world.KeysAsync(50));
        Assert.Equal((ErrorKind.Corrupted, false), (error.Kind, error.IsRetriable));
        Assert.Contains("segment 1 is damaged", error.Message, StringComparison.Ordinal);
        Assert.Contains(path, error.Message, StringComparison.Ordinal);

        await world.Objects.PutAsync(path, new ReadOnlySequence<byte>(whole), PutCondition.Always, default);
        await world.Time.ArmedAsync(world.Options.RetryDelay);
        world.Time.Advance(world.Options.RetryDelay);
        await world.Journal.WaitAsync(6001);
        Assert.Equal([1, 3, 4, 5], await world.KeysAsync(50));
    }

    [Fact]
    public async Task Rows_missing_from_the_log_of_a_damaged_segment_are_detected()
    {
        await using var world = await World.StartAsync(run: false);
        var path = await ThreeSegmentsAsync(world, ".col");
        var record = world.Catalog.Current.SegmentsOf(World.Collection)[new SegmentId(1)];
        await world.PutAsync(CatalogKeys.Segment(World.Collection, record.Id), CatalogCodec.Encode(record with { Rows = 4 }));
        await DamageAsync(world, path, isLost: false);
        world.Run();
        await world.Journal.WaitAsync(6002);

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => world.KeysAsync(50));
        Assert.Equal(ErrorKind.Corrupted, error.Kind);
        Assert.Contains("the log holds 3 of its 4 rows", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false, "it is a compaction output")]
    [InlineData(true, "the log no longer contains its rows")]
    public async Task Damaged_compacted_segment_fails_reads_until_its_file_is_repaired(bool isTruncated, string why)
    {
        await using var world = await World.StartAsync(run: false);
        world.Insert(10, [1, 2, 3]);
        world.Insert(11, [4, 5, 6], segment: 2);
        var (first, second) = (await world.FlushAsync(1), await world.FlushAsync(2));
        var output = await world.WriteCompactedAsync(10, [1, 2]);
        await world.FlipAsync(output, first, second);
        await world.CheckpointAsync(world.Log.End, 11);
        world.Tick(50);
        var path = await VectorsOfAsync(world, output);
        var whole = await world.Objects.GetAsync(path, default);
        await DamageAsync(world, path, isLost: false);
        if (isTruncated)
        {
            world.Log.TruncatedUntil = world.Catalog.Current.CheckpointOf(world.Channels[0])!.Position;
        }

        // The log has its rows under the names of its inputs, and some of them may have been left out: a data node makes files of that,
        // this node nothing.
        world.Run();
        await world.Journal.WaitAsync(6002);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => world.KeysAsync(50));
        Assert.Equal((ErrorKind.Corrupted, false), (error.Kind, error.IsRetriable));
        Assert.Contains("segment 10 is damaged", error.Message, StringComparison.Ordinal);
        Assert.Contains(path, error.Message, StringComparison.Ordinal);
        Assert.Contains(why, error.Message, StringComparison.Ordinal);

        await world.Objects.PutAsync(path, new ReadOnlySequence<byte>(whole), PutCondition.Always, default);
        await world.Time.ArmedAsync(world.Options.RetryDelay);
        world.Time.Advance(world.Options.RetryDelay);
        await world.Journal.WaitAsync(6001);
        Assert.Equal([1, 2, 3, 4, 5, 6], await world.KeysAsync(50));
    }

    /// <summary>The record names another file, which is not there yet.</summary>
    private static async Task<string> ReplaceAsync(World world, DeleteFileRecord record)
    {
        var path = ObjectPaths.DeleteFile(record.Collection, record.Channel, 99);
        await world.PutAsync(
            CatalogKeys.DeleteFile(record.Collection, record.Channel, record.Id), CatalogCodec.Encode(record with { Path = path }));
        return path;
    }

    private static async Task<string> VectorsOfAsync(World world, SegmentRecord record) =>
        (await MiniMilvus.Segments.SegmentReader.OpenAsync(world.Objects, record.ManifestPath, default)).Manifest.Files
            .Single(f => f.Field == World.Vector).Path;

    /// <summary>Two flushed segments and a growing one; the checkpoint is above the flushed ones. Returns a file of the first.</summary>
    private static async Task<string> ThreeSegmentsAsync(World world, string file)
    {
        world.Insert(10, [1, 2, 3]);
        world.Delete(20, [2]);
        world.Insert(30, [4], segment: 2);
        var record = await world.FlushAsync(1);
        await world.FlushAsync(2);
        await world.DeleteFileAsync(1, [(2, 20)], world.Log.End);
        await world.CheckpointAsync(world.Log.End, 30);
        world.Insert(40, [5], segment: 3);
        world.Tick(50);
        return file == ".col" ? await VectorsOfAsync(world, record) : record.ManifestPath;
    }

    private static async Task DamageAsync(World world, string path, bool isLost)
    {
        if (isLost)
        {
            await world.Objects.DeleteAsync(path, default);
            return;
        }

        var bytes = (await world.Objects.GetAsync(path, default)).ToArray();
        bytes[bytes.Length / 2] ^= 1;
        await world.Objects.PutAsync(path, new ReadOnlySequence<byte>(bytes), PutCondition.Always, default);
    }
}
