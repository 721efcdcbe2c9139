using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.DataNode.Tests.Support;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Compaction;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.DataNode.Tests;

/// <summary>Files that are damaged or lost are written again, and hold nothing else up.</summary>
public sealed partial class CompactionTests
{
    /// <summary>Twice, for what was compacted from an output too; and what is written again can be compacted.</summary>
    [Theory, InlineData(1), InlineData(2), InlineData(3), InlineData(4)]
    public async Task Damaged_compacted_segment_is_rewritten_from_the_log_with_the_same_rows(int seed)
    {
        // The last segment is not compacted once more, by itself, while its files go.
        await using var world = Compacting(Eager with { DeletedShare = 1 });
        await using var node = world.Start();
        var shard = await WrittenAsync(world, seed, segments: 3);
        for (var round = 0; round < 2; round++)
        {
            var compacted = await world.UntilAsync(s => Flushed(s).Count == 1 && Flushed(s)[0].CompactedFrom.Length > 0);
            var output = Assert.Single(Flushed(compacted));
            foreach (var file in (await SegmentReader.OpenAsync(world.Objects, output.ManifestPath, default)).Manifest.Files)
            {
                await world.Objects.DeleteAsync(file.Path, default);
            }

            var damaged = CatalogCodec.Encode(output with { IsDamaged = true });
            await world.Coordinator.PutAsync(CatalogKeys.Segment(Collection, output.Id), damaged);
            var snapshot = await world.UntilAsync(s =>
                s.FindSegment(Collection, output.Id) is { IsDamaged: false } now && now.ManifestPath != output.ManifestPath);
            var repaired = snapshot.FindSegment(Collection, output.Id)!;
            Assert.Equal((output.DeletesUntil, output.PurgedUntil), (repaired.DeletesUntil, repaired.PurgedUntil));
            Assert.Equal(output.Rows, repaired.Rows);
            await CompactionTruth.CheckAsync(world, snapshot, shard);
            await WriteAsync(world, shard, new Random(seed + 10), segments: 1);
        }
    }

    [Fact]
    public async Task Damaged_compacted_segment_with_forgotten_inputs_is_left_unchanged_and_named()
    {
        using var errors = new FirstError();
        await using var world = new World { Loggers = errors };
        world.Options = world.Options with { Compaction = Eager };
        await using var node = world.Start();
        await WrittenAsync(world, seed: 1, segments: 2);
        var output = Assert.Single(Flushed(await world.UntilAsync(s => Flushed(s).Count == 1)));
        var damaged = output with { IsDamaged = true, CompactedFrom = [new SegmentId(4711)] };
        await world.Coordinator.PutAsync(CatalogKeys.Segment(Collection, output.Id), CatalogCodec.Encode(damaged));
        var error = await errors.Text.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Contains($"segment {output.Id} of", error, StringComparison.Ordinal);
        Assert.Contains("segment 4711, whose rows are no longer in the log", error, StringComparison.Ordinal);
        Assert.Equal(output.ManifestPath, (await world.View.RefreshAsync(default)).FindSegment(Collection, output.Id)!.ManifestPath);
    }

    [Theory]
    [InlineData("manifest"), InlineData("lost column")]
    public async Task Segment_whose_files_are_damaged_is_written_again_and_then_compacted(string damage)
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        VChannel shard;
        await using (world.Start())
        {
            shard = await WrittenAsync(world, seed: 4, segments: 4);
        }

        await DamageAsync(world, Flushed(world.View.Current)[0], damage);
        world.Options = world.Options with { Compaction = Eager };
        await using var node = world.Start();
        var snapshot = await world.UntilAsync(s => Flushed(s).Count == 1);
        await CompactionTruth.CheckAsync(world, snapshot, shard);
    }

    [Theory]
    [InlineData("manifest"), InlineData("lost column")]
    public async Task Damaged_segment_that_the_log_no_longer_has_does_not_block_others(string damage)
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        VChannel shard;
        await using (world.Start())
        {
            shard = await WrittenAsync(world, seed: 4, segments: 4);
        }

        var damaged = Flushed(world.View.Current)[0];
        var others = Flushed(world.View.Current).Skip(1).Select(s => s.Id).ToList();
        await DamageAsync(world, damaged, damage);
        world.Log.TruncatedUntil = damaged.End;
        world.Options = world.Options with { Compaction = Eager };
        await using var node = world.Start();
        var snapshot = await world.UntilAsync(s => Flushed(s).Count == 2);
        Assert.Equal(SegmentState.Flushed, snapshot.FindSegment(Collection, damaged.Id)!.State);
        Assert.All(others, id => Assert.Equal(SegmentState.Compacted, snapshot.FindSegment(Collection, id)!.State));
    }

    [Fact]
    public async Task Delete_file_that_a_compaction_misses_is_written_again()
    {
        await using var world = Compacting(Eager with { IsAutomatic = false });
        VChannel shard;
        await using (world.Start())
        {
            shard = await WrittenAsync(world, seed: 4, segments: 2);
        }

        var lost = world.View.Current.DeleteFilesOf(shard).Values.Last().Path;
        await world.Objects.DeleteAsync(lost, default);
        world.Options = world.Options with { Compaction = Eager };
        await using var node = world.Start();

        // The compaction may finish before the repair, with only the deletes that precede the lost file.
        var repaired = await world.UntilAsync(s => Flushed(s).Count == 1 && s.DeleteFilesOf(shard).Values.All(f => f.Path != lost));
        await CompactionTruth.CheckAsync(world, repaired, shard);
    }

    private static async Task DamageAsync(World world, SegmentRecord segment, string damage)
    {
        if (damage == "manifest")
        {
            var noManifest = new System.Buffers.ReadOnlySequence<byte>(new byte[] { 1 });
            await world.Objects.PutAsync(segment.ManifestPath, noManifest, Storage.Objects.PutCondition.Always, default);
            return;
        }

        var folder = segment.ManifestPath[..(segment.ManifestPath.LastIndexOf('/') + 1)];
        await world.Objects.DeleteAsync(
            $"{folder}{FakeLog.Vector.Value}-{Storage.Objects.ObjectPaths.ParseAttempt(segment.ManifestPath)}.col", default);
    }
}
