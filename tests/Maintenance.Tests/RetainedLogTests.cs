using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>A server, a backup, verification and a repair agree on which damage matters (D8, D9).</summary>
public sealed class RetainedLogTests
{
    public static IEnumerable<object[]> Cases =>
        from isLocal in new[] { true, false }
        from inHeader in new[] { true, false }
        from isActive in new[] { true, false }
        select new object[] { isLocal, inHeader, isActive };

    [Theory]
    [MemberData(nameof(Cases))]
    [Trait("Speed", "Slow")]
    public async Task Damage_below_the_truncation_point_concerns_no_reader(bool isLocal, bool inHeader, bool isActive)
    {
        await using var world = await LoggedWorld.StartAsync(isLocal, compactsLog: false);
        var (damaged, from) = await FlushOneAsync(world);
        await world.TruncateAsync(from);
        await InsertAsync(world, 2, 3);
        await (isActive ? Task.CompletedTask : world.RollAsync());
        await world.FlipAsync(damaged, inHeader);

        var found = await VerifyAsync(world);
        Assert.DoesNotContain(found, item => item.Problem is not null);
        Assert.Single(found, item => item.Note is not null);
        Assert.Equal([1, 2, 3], (await BackUpAsync(world)).Keys);
        Assert.Empty(await world.Repair.FindAsync(null, default).ToListAsync());
        await world.TakeOverAsync();
        Assert.Equal(3, await world.CountEntriesAsync());
    }

    [Theory]
    [MemberData(nameof(Cases))]
    public async Task Repair_keeps_the_writes_after_the_damage(bool isLocal, bool inHeader, bool isActive)
    {
        await using var world = await LoggedWorld.StartAsync(isLocal, compactsLog: false);
        var damaged = (await InsertAsync(world, 1, 2, 3, 4))[1];
        await (isActive ? Task.CompletedTask : world.RollAsync());
        await world.FlipAsync(damaged, inHeader);
        Assert.Single(await VerifyAsync(world), item => item.Problem is not null);
        var (keys, manifest) = await BackUpAsync(world);
        Assert.Equal([1, 3, 4], keys);
        Assert.Contains("inserts or deletes may be missing", Assert.Single(manifest.Gaps), StringComparison.Ordinal);

        var lost = Assert.Single(Assert.Single(await world.RepairLogAsync()).Entries);

        Assert.Equal((damaged, damaged.Next, "logged"), (lost.From, lost.Until, Assert.Single(lost.Collections)));
        Assert.Equal(5, await world.CountEntriesAsync());
        Assert.DoesNotContain(await VerifyAsync(world), item => (item.Problem ?? item.Note) is not null);
        (keys, manifest) = await BackUpAsync(world);
        Assert.Equal([1, 3, 4], keys);
        Assert.Empty(manifest.Gaps);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cut_discards_nothing_for_damage_that_was_flushed(bool isLocal)
    {
        await using var world = await LoggedWorld.StartAsync(isLocal, compactsLog: false);
        var (damaged, _) = await FlushOneAsync(world);
        await InsertAsync(world, 2, 3);
        await world.FlipAsync(damaged, inHeader: false);
        Assert.Empty((await BackUpAsync(world)).Manifest.Gaps);

        var loss = Assert.Single(await world.RepairLogAsync(cuts: true));

        Assert.Empty(Assert.Single(loss.Entries).Collections);
        Assert.Equal([1, 2, 3], (await BackUpAsync(world)).Keys);
    }

    [Fact]
    public async Task Repair_that_was_interrupted_before_its_record_can_be_repeated()
    {
        await using var world = await LoggedWorld.StartAsync(isLocal: false, compactsLog: false);
        await world.FlipAsync((await InsertAsync(world, 1, 2, 3))[1], inHeader: true);
        var source = await world.ReadForRepairAsync();
        var step = await LogRepair.PlanAsync(source, await world.RepairOfBucket.FindAsync(null, default).SingleAsync(), default);
        await RepairStep.ApplyAsync([step with { Records = [] }], null, world.Objects, default);

        Assert.Null(await new MetadataAge("bucket", world.Objects, null, source.Logs, _ => new(source.Metadata)).FindProblemAsync(default));
        Assert.Single(await world.RepairLogAsync());
        Assert.Equal([1, 3], (await BackUpAsync(world)).Keys);
    }

    [Fact]
    public async Task Damage_beyond_the_cut_of_an_earlier_release_is_no_problem()
    {
        await using var world = await LoggedWorld.StartAsync(isLocal: false, compactsLog: false);
        var damaged = (await InsertAsync(world, 1, 2, 3))[1];
        await world.RollAsync();
        await world.FlipAsync(damaged, inHeader: false);
        await world.EndSegmentAsync(damaged);

        Assert.DoesNotContain(await VerifyAsync(world), item => item.Problem is not null);
        Assert.Empty(await world.RepairLogAsync());
        Assert.Equal([1], (await BackUpAsync(world)).Keys);
    }

    [Fact]
    public async Task Cut_of_an_earlier_release_within_a_block_is_repaired_without_loss()
    {
        await using var world = await LoggedWorld.StartAsync(isLocal: false, compactsLog: false);
        var entries = await InsertAsync(world, 1, 2, 3, 4);
        await world.FlipAsync(entries[3], inHeader: false);
        await world.RepairLogAsync(); // Its sealed copy has one block.
        await world.EndSegmentAsync(entries[2]);
        Assert.Equal(ErrorKind.Corrupted, (await Assert.ThrowsAsync<MiniMilvusException>(world.CountEntriesAsync)).Kind);
        Assert.Single(await VerifyAsync(world), item => item.Problem is not null);

        Assert.Empty(Assert.Single(await world.RepairLogAsync()).Entries);

        Assert.Equal(3, await world.CountEntriesAsync());
        Assert.Equal([1, 2], (await BackUpAsync(world)).Keys);
    }

    [Fact]
    public async Task Backup_applies_a_flushed_delete_that_the_log_has_lost()
    {
        await using var world = await LoggedWorld.StartAsync();
        var (_, checkpoint) = await FlushOneAsync(world);
        await world.PutDeletesAsync(checkpoint, checkpoint, (1, world.Tick + 100));

        Assert.Empty((await BackUpAsync(world)).Keys);
    }

    [Fact]
    public async Task Backup_saves_the_other_segments_and_records_a_lost_one_in_version_2()
    {
        await using var world = await LoggedWorld.StartAsync();
        var lost = await world.BeginSegmentAsync();
        world.Lose(await world.FlushAsync(lost, _ => [new(7, world.Tick), new(8, world.Tick)])); // The log does not have them.
        await FlushOneAsync(world);

        var (keys, manifest) = await BackUpAsync(world);

        Assert.Equal([1], keys);
        Assert.Equal(2, manifest.FormatVersion);
        Assert.StartsWith("up to 2 rows are missing", Assert.Single(manifest.Gaps), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("s3://bucket/backup")]
    [InlineData("gs:/bucket")]
    public async Task Url_is_not_taken_for_a_folder(string url)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => BackupFolder.CreateAsync(url, default).AsTask());
        Assert.Contains("found a URL", error.Message, StringComparison.Ordinal);
        Assert.Contains("found a URL", Assert.Throws<MiniMilvusException>(() => BackupFolder.View(url)).Message, StringComparison.Ordinal);
    }

    /// <summary>Inserts and flushes key 1. Returns its entry, and the checkpoint after it.</summary>
    private static async Task<(LogPosition Entry, LogPosition Checkpoint)> FlushOneAsync(LoggedWorld world)
    {
        var segment = await world.BeginSegmentAsync();
        var entry = await world.InsertAsync(segment, 1);
        await world.FlushAsync(segment);
        return (entry, await world.PutCheckpointAsync());
    }

    private static async Task<List<LogPosition>> InsertAsync(LoggedWorld world, params long[] keys)
    {
        var segment = await world.BeginSegmentAsync();
        return await keys.ToAsyncEnumerable().Select(async (long key, CancellationToken _) => await world.InsertAsync(segment, key))
            .ToListAsync();
    }

    private static async Task<List<Verified>> VerifyAsync(LoggedWorld world) =>
        await new Verification(world.Inspector, new ObjectCheck(world.Objects, _ => default)).RunAsync(default).ToListAsync();

    private static async Task<(List<long> Keys, BackupManifest Manifest)> BackUpAsync(LoggedWorld world)
    {
        var store = new MemoryObjectStore();
        await world.NewBackupRun(_ => Task.CompletedTask)
            .RunAsync(catalog => [.. catalog.Collections.Values], _ => new(store), new BackupPoint.Latest(), default);
        var rows = await LoggedWorld.RestoredAsync(store);
        return (rows.ConvertAll(row => row.Key), (await BackupReader.OpenAsync(store, default)).Manifest);
    }
}
