using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using static MiniMilvus.Coordinator.Tests.SnapshotWorld;

namespace MiniMilvus.Coordinator.Tests;

public sealed class SnapshotTests
{
    private static readonly ImmutableSortedDictionary<string, string> s_none = ImmutableSortedDictionary<string, string>.Empty;

    [Fact]
    public async Task Fork_of_more_segments_than_fit_one_transaction_shares_all_their_files()
    {
        using var world = await StartAsync();
        var flushed = new List<string>();
        while (flushed.Count < 250)
        {
            flushed.Add((await world.FlushAsync()).ManifestPath);
        }

        await world.SnapshotAsync();
        await world.FlushAsync();
        var files = await world.FilesAsync();
        await world.ForkAsync("f", "s");
        Assert.Equal(flushed, (await world.SegmentsAsync("f")).Select(s => s.ManifestPath));
        Assert.Equal(files, await world.FilesAsync());
    }

    /// <summary>F2: garbage collection may delete the input as soon as the compaction has committed.</summary>
    [Fact]
    public async Task Segment_that_is_compacted_during_the_copy_is_not_referenced()
    {
        using var world = await StartAsync();
        var (input, output) = (await world.FlushAsync(), default(SegmentRecord));
        world.BeforeFirstCopy(async () => output = await world.CompactAsync(input));
        await world.ForkAsync("f");
        Assert.Equal(output!.ManifestPath, Assert.Single(await world.SegmentsAsync("f")).ManifestPath);
    }

    /// <summary>F2: the drop has decided that no file is shared, and its records still exist.</summary>
    [Fact]
    public async Task Source_that_is_being_dropped_gains_no_reference()
    {
        using var world = await StartAsync();
        await world.FlushAsync();
        world.BeforeFirstCopy(async () =>
        {
            world.World.Log.IsDown = true;
            await FailsAsync(ErrorKind.Unavailable, world.ExecuteAsync(new DropCollection("default", "c")));
        });
        await FailsAsync(ErrorKind.NotFound, world.ForkAsync("f"));
        Assert.Empty(await world.KeysAsync(CatalogKeys.SharedPrefix));
        await world.RestartAsync(() => world.World.Log.IsDown = false);
        await world.UntilNothingIsLeftAsync();
    }

    /// <summary>F3: the snapshot goes with its collection.</summary>
    [Fact]
    public async Task Dropped_source_leaves_exactly_the_files_of_its_fork_until_that_is_dropped()
    {
        using var world = await StartAsync();
        await world.FlushAsync();
        await world.FlushDeletesAsync();
        var shared = await world.FilesAsync();
        await world.ForkAsync("f");
        var later = await world.FlushAsync();
        await world.SnapshotAsync();
        await world.ExecuteAsync(new DropCollection("default", "c"));
        await UntilAsync("the unshared files are gone", async () => !(await world.FilesAsync()).Contains(later.ManifestPath));
        Assert.Equal(shared, await world.FilesAsync());
        await world.ExecuteAsync(new DropCollection("default", "f"));
        await world.UntilNothingIsLeftAsync();
    }

    /// <summary>F4: a transaction is applied or not, and all later ones fail.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Crash_at_any_transaction_leaves_whole_snapshots_and_forks_or_none(bool isApplied)
    {
        const int Segments = 101;
        for (var (crashAt, isDone) = (0, false); !isDone; crashAt++)
        {
            using var world = await StartAsync();
            for (var i = 0; i < Segments; i++)
            {
                await world.FlushAsync();
            }

            var (meta, left) = (world.World.Meta, crashAt);
            meta.Before = _ =>
            {
                var step = Interlocked.Decrement(ref left) + 1;
                meta.LoseNextReply = step == 0 && isApplied;
                return step > 0 || (step == 0 && isApplied) ? Task.CompletedTask : throw MiniMilvusException.Unavailable("crashed");
            };
            isDone = await Record.ExceptionAsync(async () =>
            {
                await world.SnapshotAsync();
                await world.ForkAsync("f", "s");
                await world.ExecuteAsync(new DropCollection("default", "c"));
                await UntilAsync("the snapshot is collected",
                    async () => Volatile.Read(ref left) < 0 || (await world.KeysAsync("unowned/")).Count == 0);
            }) is null && Volatile.Read(ref left) >= 0;
            await world.RestartAsync(() => (meta.Before, meta.LoseNextReply) = (_ => Task.CompletedTask, false));
            await UntilAsync("the recovery ends", async () => (await world.CatalogAsync()).Collections.Values
                .All(c => c.State == DdlState.Created) && (await world.KeysAsync("unowned/")).Count == 0);

            var (catalog, files) = (await world.CatalogAsync(), await world.FilesAsync());
            var owners = catalog.Collections.Keys.Concat(catalog.Snapshots.Values.Select(s => s.Contents.Id)).ToList();
            Assert.All(owners, id => Assert.Equal(Segments, catalog.SegmentsOf(id).Values.Count(s => files.Contains(s.ManifestPath))));
            await world.ExecuteAsync(new DropCollection("default", "c"));
            await world.ExecuteAsync(new DropCollection("default", "f"));
            await world.UntilNothingIsLeftAsync();
        }
    }

    /// <summary>F5: each limit on the history in turn.</summary>
    [Fact]
    public async Task Time_whose_state_is_not_known_is_rejected_and_nothing_is_created()
    {
        using var world = await StartAsync();
        var input = await world.FlushAsync();
        var at = await world.NowAsync();
        await RejectedAsync(at.Plus(TimeSpan.FromSeconds(1)), "up to now");
        await RejectedAsync(new Timestamp(world.Source.CreatedAt.Value - 1), "created");

        world.World.Time.Advance(TimeSpan.FromSeconds(60));
        await RejectedAsync(at, "retention period is 10 s");
        await world.ExecuteAsync(new AlterCollection("default", "c", s_none.Add(RetentionPeriod.Property, "3600"), []));
        await world.ForkAsync("within", at: at);

        await world.CompactAsync(input, purgedUntil: await world.NowAsync());
        await RejectedAsync(at, "compaction");

        async Task RejectedAsync(Timestamp time, string reason)
        {
            Assert.Contains(reason, (await FailsAsync(ErrorKind.Invalid, world.ForkAsync("f", at: time))).Message);
            Assert.Null(await world.World.FindAsync("f"));
        }
    }

    [Fact]
    public async Task Restart_does_not_use_up_the_retention_period()
    {
        using var world = await StartAsync();
        var (segment, at) = (await world.FlushAsync(), await world.NowAsync());
        world.World.Time.Advance(TimeSpan.FromSeconds(6));
        await world.RestartAsync();
        await world.NowAsync();
        await world.RestartAsync();
        Assert.True(await world.NowAsync() > at.Plus(TimeSpan.FromSeconds(10)));
        await world.ForkAsync("f", at: at);
        Assert.Equal(segment.ManifestPath, Assert.Single(await world.SegmentsAsync("f")).ManifestPath);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Fork_reaches_past_a_truncation_until_its_segments_are_dropped()
    {
        using var world = await StartAsync();
        await world.ExecuteAsync(new AlterCollection("default", "c", s_none.Add(RetentionPeriod.Property, "3600"), []));
        var (segment, at) = (await world.FlushAsync(), await world.NowAsync());
        for (var i = 0; i < 260; i++) // More than are remembered for subscribers.
        {
            await world.ExecuteAsync(new TruncateCollection("default", "c"));
        }

        await world.ForkAsync("f", at: at);
        Assert.Equal(segment.ManifestPath, Assert.Single(await world.SegmentsAsync("f")).ManifestPath);
        await world.Role.CommitAsync(new DropSegments(world.Shard, world.Term, world.Source.Id, [segment.Id]), default);
        Assert.Equal(ErrorReason.HistoryNotRetained, (await FailsAsync(ErrorKind.Invalid, world.ForkAsync("late", at: at))).Reason);
    }

    [Fact]
    public async Task Fork_has_the_time_to_live_of_its_timestamp_or_is_rejected()
    {
        using var world = await StartAsync();
        await world.ExecuteAsync(new AlterCollection("default", "c", s_none.Add(RetentionPeriod.Property, "3600"), []));
        var before = new List<Timestamp>();
        while (before.Count < 257)
        {
            before.Add(await world.NowAsync());
            await world.ExecuteAsync(new AlterCollection("default", "c", s_none.Add(TimeToLive.Property, $"{before.Count}"), []));
        }

        await world.ForkAsync("f", at: before[1]);
        Assert.Equal(TimeSpan.FromSeconds(1), TimeToLive.Of((await world.World.FindAsync("f"))!));
        var forgotten = await FailsAsync(ErrorKind.Invalid, world.ForkAsync("forgotten", at: before[0]));
        Assert.Equal(ErrorReason.HistoryNotRetained, forgotten.Reason);
    }

    [Fact]
    public async Task Index_commits_list_the_segment_catalog_once_per_fork()
    {
        using var world = await StartAsync();
        var (segment, id) = (await world.FlushAsync(), await world.Role.AllocateIdsAsync(6, default));
        await world.SnapshotAsync();
        foreach (var fork in new[] { "f", "g" })
        {
            await world.ForkAsync(fork, "s");
            for (var i = 0; i < 3; i++)
            {
                var index = new SegmentIndexRecord(id++, new FieldId(101), $"{id}.idx", 1);
                await world.Role.CommitAsync(new CommitIndex(world.Shard, world.Term, segment.Id, index), default);
            }
        }

        Assert.Equal(2, world.World.Meta.Listed.Count(prefix => prefix == CatalogKeys.SegmentPrefix));
        Assert.Equal(6, Assert.Single(await world.SegmentsAsync("g")).Indexes.Length);
    }

    /// <summary>S12, F1: its rows are older than its end.</summary>
    [Fact]
    public async Task Import_is_in_a_fork_only_if_it_had_ended_at_the_timestamp()
    {
        using var world = await StartAsync();
        ImmutableArray<ImportFile> files = [new(["rows.json"])];
        await world.ExecuteAsync(new CreateImport("default", "c", "_default", 1, files, s_none));
        await world.ExecuteAsync(new BeginImport(world.Source.Id, 1, default));
        var part = (await world.CatalogAsync()).Imports[1].Part;
        await world.FlushAsync(partition: part);
        var during = await world.NowAsync();
        await world.ForkAsync("running");
        await world.ExecuteAsync(new EndImport(world.Source.Id, 1, part, files, null));
        await world.ForkAsync("before", at: during);
        await world.ForkAsync("after");
        Assert.Empty(await world.SegmentsAsync("running"));
        Assert.Empty(await world.SegmentsAsync("before"));
        Assert.Equal(part, Assert.Single(await world.SegmentsAsync("after")).Partition);
    }

    /// <summary>F6: only the source has the rows in its log.</summary>
    [Fact]
    public async Task Damage_found_by_a_fork_is_repaired_by_the_source_for_every_snapshot_and_fork()
    {
        using var world = await StartAsync();
        var (segment, deletes) = (await world.FlushAsync(), await world.FlushDeletesAsync());
        await world.SnapshotAsync();
        await world.ForkAsync("f", "s");
        var copy = Assert.Single(await world.SegmentsAsync("f"));
        var file = Assert.Single((await world.CatalogAsync()).DeleteFilesOf(copy.Channel).Values);
        await world.Role.CommitAsync(new ReportDamage(copy.Channel, default, copy.Id, copy.Collection, copy.ManifestPath), default);
        await world.Role.CommitAsync(new ReportDamagedDeletes(file.Channel, default, file.Collection, file.Id, file.Path), default);

        (segment, deletes) = (await world.FlushAsync(segment.Id), await world.FlushDeletesAsync(deletes.Id));
        var meta = world.World.Meta;
        Assert.Equal(Enumerable.Repeat(segment.ManifestPath, 3),
            (await meta.RangeAsync(CatalogKeys.SegmentPrefix, default)).Entries.Select(e => CatalogCodec.Segment(e).ManifestPath));
        Assert.Equal(Enumerable.Repeat(deletes.Path, 3),
            (await meta.RangeAsync(CatalogKeys.DeletePrefix, default)).Entries.Select(e => CatalogCodec.DeleteFile(e).Path));
    }

    [Fact]
    public async Task Index_that_is_finished_after_a_snapshot_is_shared_if_it_was_defined_before()
    {
        using var world = await StartAsync();
        var (segment, defined) = (await world.FlushAsync(), await world.Role.AllocateIdsAsync(1, default));
        await world.SnapshotAsync();
        var match = MatchIndexes.IdOf(new FieldId(101));
        foreach (var id in new[] { defined, match, await world.Role.AllocateIdsAsync(1, default) })
        {
            var index = new SegmentIndexRecord(id, new FieldId(101), $"{id}.idx", 1) { ColdHeadBytes = 2, ColdBytes = 3 };
            await world.Role.CommitAsync(new CommitIndex(world.Shard, world.Term, segment.Id, index), default);
        }

        await world.ForkAsync("f", "s");
        Assert.Equal([defined, match], Assert.Single(await world.SegmentsAsync("f")).Indexes.Select(i => i.IndexId));
        var copies = await world.SegmentsAsync("f");
        Assert.All(Assert.Single(copies).Indexes, i => Assert.Equal((2, 3L), (i.ColdHeadBytes, i.ColdBytes)));
        Assert.True(new SharedFiles(copies, []).Contains($"{defined}.idx.cold"));
    }

    /// <summary>F6: an ordinary collection would move.</summary>
    [Fact]
    public async Task Fork_fails_instead_of_moving_to_another_log()
    {
        using var world = await StartAsync();
        world.World.Log.Damaged.Add(world.Shard.PChannel);
        await FailsAsync(ErrorKind.Corrupted, world.ForkAsync("f"));
        Assert.Null(await world.World.FindAsync("f"));
    }

    [Fact]
    public async Task Pin_prevents_a_drop_until_it_expires_or_is_removed()
    {
        using var world = await StartAsync();
        await world.SnapshotAsync();
        await world.ExecuteAsync(new PinSnapshot("default", "c", "s", 1, TimeSpan.Zero));
        await world.ExecuteAsync(new PinSnapshot("default", "c", "s", 2, TimeSpan.FromSeconds(30)));
        await FailsAsync(ErrorKind.Conflict, world.ExecuteAsync(new DropCollection("default", "c")));
        await world.ExecuteAsync(new UnpinSnapshot("default", "c", "s", 1));
        await FailsAsync(ErrorKind.Conflict, world.ExecuteAsync(new DropSnapshot("default", "c", "s")));
        world.World.Time.Advance(TimeSpan.FromSeconds(60));
        await world.ExecuteAsync(new DropSnapshot("default", "c", "s"));
        Assert.Empty((await world.CatalogAsync()).Snapshots);
    }

    [Fact]
    public async Task Bad_names_and_too_many_snapshots_are_rejected_without_a_write()
    {
        using var world = await StartAsync(new CoordinatorOptions { SnapshotsMax = 1 });
        await world.SnapshotAsync();
        await world.ExecuteAsync(new CreateAlias("default", "c", "alias"));
        var writes = world.World.Meta.Writes;
        await FailsAsync(ErrorKind.Invalid, world.SnapshotAsync("a/b"));
        await FailsAsync(ErrorKind.Conflict, world.SnapshotAsync());
        Assert.Equal(ErrorReason.CapacityExceeded, (await FailsAsync(ErrorKind.Invalid, world.SnapshotAsync("second"))).Reason);
        await FailsAsync(ErrorKind.Conflict, world.ForkAsync("c", "s"));
        await FailsAsync(ErrorKind.Conflict, world.ForkAsync("alias", "s"));
        await FailsAsync(ErrorKind.Invalid, world.ForkAsync("", "s"));
        await FailsAsync(ErrorKind.NotFound, world.ForkAsync("f", "unknown"));
        Assert.Equal(writes, world.World.Meta.Writes);
    }

    [Fact]
    public async Task Name_that_is_taken_during_the_copy_fails_the_fork_and_its_records_are_removed()
    {
        using var world = await StartAsync();
        await world.FlushAsync();
        world.BeforeFirstCopy(() => world.ExecuteAsync(World.Collection("f")));
        await FailsAsync(ErrorKind.Conflict, world.ForkAsync("f"));
        await UntilAsync("the copies are removed", async () => (await world.KeysAsync("segments/", "unowned/")).Count == 1);
    }

    [Fact]
    public void Commands_are_unchanged_by_their_transport_between_processes() => Assert.All(
        new DdlCommand[]
        {
            new CreateSnapshot("d", "c", "s", "text"), new DropSnapshot("d", "c", "s"), new UnpinSnapshot("d", "c", "s", 1),
            new PinSnapshot("d", "c", "s", 1, TimeSpan.FromDays(400)), new RestoreSnapshot("d", "c", "s", "e", "f", new(2), null),
            new RestoreSnapshot("d", "c", "", "e", "f", new(2), Timestamp.Max),
        },
        command => Assert.Equal(command, JsonSerializer.Deserialize(
            JsonSerializer.Serialize(command, CatalogJson.Default.DdlCommand), CatalogJson.Default.DdlCommand)));

    [Fact]
    public void Stored_records_of_cluster_version_2_are_read()
    {
        var stored = JsonElement.Parse(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "Golden", "snapshot-records.json")));
        var catalog = CatalogSnapshot.Of(new MetaRange(
            [.. stored.EnumerateObject().Select(p => new MetaEntry(p.Name, Encoding.UTF8.GetBytes(p.Value.GetRawText()), 1, 1, 1, 0))], 1));
        var snapshot = catalog.Snapshots[(new CollectionId(10), "s")];
        Assert.Equal((new Timestamp(500), new SnapshotPin(30, Timestamp.Max)), (snapshot.At, Assert.Single(snapshot.Pins)));
        var segment = Assert.Single(catalog.SegmentsOf(snapshot.Contents.Id).Values);
        Assert.Equal((new SegmentId(12), snapshot.At), (segment.StoredId, segment.RowsUntil));
        Assert.True(SharedFiles.Of(catalog).Contains("segments/10/11/12/100-13.col"));
        Assert.True(SharedFiles.Of(catalog).Contains("deletes/10/p_0_10v0/14.del"));
    }

    private static async Task<MiniMilvusException> FailsAsync(ErrorKind kind, Task call)
    {
        var failure = await Assert.ThrowsAsync<MiniMilvusException>(() => call);
        Assert.True(failure.Kind == kind, $"expected {kind}, found {failure}");
        return failure;
    }
}
