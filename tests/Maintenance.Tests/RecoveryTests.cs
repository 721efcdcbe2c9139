using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Segments;
using MiniMilvus.Segments.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>D9: a backup and a repair keep every row that is intact in a damaged segment's files or in the log.</summary>
public sealed class RecoveryTests : IAsyncLifetime
{
    /// <summary>A block of the vector column has 512 rows of 16 bytes.</summary>
    private const int Rows = 1500, BlockRows = 512;
    private const int NameField = 101, VectorField = 102;

    private LoggedWorld _world = null!;

    public async ValueTask InitializeAsync() => _world = await LoggedWorld.StartAsync();

    public async ValueTask DisposeAsync() => await _world.DisposeAsync();

    [Theory]
    [InlineData(true), InlineData(false)]
    public async Task Damaged_manifest_costs_no_row(bool isLost)
    {
        var segment = await FlushAsync(loggedFrom: Rows);
        await (isLost ? LoseAsync(segment.ManifestPath) : FlipAsync(_world.Objects, segment.ManifestPath, 100));

        await AssertSavedAsync(Keys(0, Rows), lostRows: 0);
    }

    [Fact]
    public async Task Column_that_is_lost_with_its_manifest_is_not_taken_for_an_added_field()
    {
        var segment = await FlushAsync(loggedFrom: Rows);
        await LoseAsync(segment.ManifestPath);
        await LoseAsync(ColumnOf(segment.ManifestPath, NameField));

        await AssertSavedAsync([], lostRows: Rows);
    }

    [Fact]
    public async Task Segment_that_predates_a_field_is_read_without_its_manifest()
    {
        var segment = await FlushAsync(loggedFrom: Rows);
        await _world.AddFieldAsync(Rows);
        await LoseAsync(segment.ManifestPath);

        await AssertSavedAsync(Keys(0, Rows + 1), lostRows: 0);
    }

    [Theory]
    [InlineData(0), InlineData(ColumnFile.HeaderBytes + 12), InlineData(-16)]
    public async Task Damaged_header_or_footer_of_a_column_costs_no_row(int offset)
    {
        await FlipAsync(_world.Objects, ColumnOf((await FlushAsync(loggedFrom: Rows)).ManifestPath, NameField), offset);

        await AssertSavedAsync(Keys(0, Rows), lostRows: 0);
    }

    [Fact]
    public async Task Damaged_block_costs_only_its_rows()
    {
        await FlipAsync(_world.Objects, ColumnOf((await FlushAsync(loggedFrom: Rows)).ManifestPath, VectorField), 10_000);

        await AssertSavedAsync([.. Keys(0, BlockRows), .. Keys(2 * BlockRows, Rows)], lostRows: BlockRows);
    }

    [Fact]
    public async Task Rows_of_a_damaged_block_that_the_log_has_are_added_to_the_intact_ones()
    {
        await FlipAsync(_world.Objects, ColumnOf((await FlushAsync(loggedFrom: 600)).ManifestPath, VectorField), 10_000);

        await AssertSavedAsync([.. Keys(0, BlockRows), .. Keys(600, Rows)], lostRows: 600 - BlockRows);
    }

    [Fact]
    public async Task Lost_column_is_taken_from_the_log()
    {
        await LoseAsync(ColumnOf((await FlushAsync(loggedFrom: 0)).ManifestPath, VectorField));

        await AssertSavedAsync(Keys(0, Rows), lostRows: 0);
    }

    [Fact]
    public async Task Rows_that_a_compaction_purged_do_not_return_from_the_log()
    {
        var input = await FlushAsync(loggedFrom: 0);
        await _world.AppendAsync(true, LoggedWorld.Delete(0));
        var checkpoint = await _world.PutCheckpointAsync();
        var output = await _world.CompactAsync(checkpoint, _world.Tick, rows => rows.Skip(1), input);
        await LoseAsync(ColumnOf(output.ManifestPath, VectorField));

        await AssertSavedAsync(Keys(1, Rows), lostRows: 0);
    }

    [Fact]
    public async Task Lost_delete_file_is_taken_from_the_log()
    {
        await FlushAsync(loggedFrom: 0);
        var delete = await _world.AppendAsync(true, LoggedWorld.Delete(0, 1));
        await _world.PutDeletesAsync(delete, delete.Next, (0, _world.Tick), (1, _world.Tick));
        await _world.PutCheckpointAsync();
        await LoseAsync((await _world.Objects.ListAsync(ObjectPaths.DeletesRoot, default).SingleAsync()).Key);

        await AssertSavedAsync(Keys(2, Rows), lostRows: 0);
    }

    [Fact]
    public async Task Delete_file_that_affects_no_segment_needs_only_the_log_above_the_checkpoint()
    {
        var first = await _world.AppendAsync(true, LoggedWorld.Delete(7));
        var firstTick = _world.Tick;
        await _world.TruncateAsync(await _world.PutCheckpointAsync());
        await _world.InsertAsync(await _world.BeginSegmentAsync(), 0, 1);
        var last = await _world.AppendAsync(true, LoggedWorld.Delete(0));
        await _world.PutDeletesAsync(first, last.Next, (7, firstTick), (0, _world.Tick));
        await LoseAsync((await _world.Objects.ListAsync(ObjectPaths.DeletesRoot, default).SingleAsync()).Key);

        await AssertSavedAsync([1], lostRows: 0);
    }

    [Fact]
    public async Task Backup_is_restored_without_a_manifest_but_not_without_a_block()
    {
        await FlushAsync(loggedFrom: 0);
        await _world.AddFieldAsync(Rows);
        var (store, manifest) = await BackUpAsync();
        var path = manifest.Segments.Single(segment => segment.Rows == Rows).ManifestPath;

        await store.DeleteAsync(path, default);
        Assert.Equal(Keys(0, Rows + 1), (await LoggedWorld.RestoredAsync(store)).Select(row => row.Key));

        await FlipAsync(store, ColumnOf(path, VectorField), 10_000);
        Assert.Equal(ErrorKind.Corrupted, (await Assert.ThrowsAsync<MiniMilvusException>(() => LoggedWorld.RestoredAsync(store))).Kind);
    }

    private static long[] Keys(int from, int until) => [.. Enumerable.Range(from, until - from).Select(key => (long)key)];

    private static string ColumnOf(string manifestPath, int field) =>
        manifestPath.Replace("manifest", $"{field}", StringComparison.Ordinal).Replace(".json", ".col", StringComparison.Ordinal);

    /// <param name="offset">A negative one counts from the end.</param>
    private static async Task FlipAsync(IObjectStore store, string key, int offset)
    {
        var bytes = (await store.GetAsync(key, default)).ToArray();
        bytes[offset < 0 ? bytes.Length + offset : offset] ^= 1;
        await store.PutAsync(key, new(bytes), PutCondition.Always, default);
    }

    private Task LoseAsync(string key) => _world.Objects.DeleteAsync(key, default).AsTask();

    /// <summary>Flushes a segment of whose rows the log has only the last ones, as after a truncation.</summary>
    private async Task<SegmentRecord> FlushAsync(int loggedFrom)
    {
        var segment = await _world.BeginSegmentAsync();
        var older = Keys(0, loggedFrom).Select(key => new LoggedRow(key, _world.Tick)).ToList();
        if (loggedFrom < Rows)
        {
            await _world.InsertAsync(segment, Keys(loggedFrom, Rows));
        }

        return await _world.FlushAsync(segment, logged => older.Concat(logged));
    }

    private async Task<(MemoryObjectStore Store, BackupManifest Manifest)> BackUpAsync()
    {
        var store = new MemoryObjectStore();
        var run = _world.NewBackupRun(_ => Task.CompletedTask);
        await run.RunAsync(catalog => [.. catalog.Collections.Values], _ => new(store), new BackupPoint.Latest(), default);
        return (store, run.Finished.Values.Single().Manifest);
    }

    /// <summary>Checks a backup, the plan of a repair, and the files that it leaves.</summary>
    private async Task AssertSavedAsync(long[] keys, int lostRows)
    {
        var expected = keys.Select(key => new LoggedRow(key, 0)).ToList();
        var (damaged, manifest) = await BackUpAsync();
        Assert.Equal(expected, await LoggedWorld.RestoredAsync(damaged));
        Assert.Equal(lostRows == 0 ? [] : [$"up to {lostRows} rows are missing"], manifest.Gaps.Select(gap => gap.Split(':')[0]));

        var step = Assert.Single(await new SegmentRepair(await _world.ReadForRepairAsync()).PlanAsync(default));
        Assert.Equal(lostRows == 0 ? Consent.Change : Consent.DataLoss, step.Needs);
        Assert.Contains(lostRows == 0 ? "written again with all" : $"loses up to {lostRows} rows", step.Text, StringComparison.Ordinal);
        await RepairStep.ApplyAsync([step with { Records = [] }], meta: null, _world.Objects, default);
        foreach (var put in step.Records.Cast<MetaOperation.Put>())
        {
            await _world.PutAsync(put.Key, put.Value);
        }

        var source = await _world.ReadForRepairAsync();
        Assert.Empty(await new SegmentRepair(source).PlanAsync(default));
        var (repaired, complete) = await BackUpAsync();
        Assert.Empty(complete.Gaps);
        Assert.Equal(expected, await LoggedWorld.RestoredAsync(repaired));
        if (keys.Length > 0)
        {
            // A server must not issue the id of a new file again.
            var limit = (long)new PersistedLimits(source.Metadata).Of(CatalogKeys.Ids);
            Assert.All(ObjectCheck.Named(source.Metadata), path => Assert.True(ObjectPaths.ParseAttempt(path) < limit, path));
        }
    }
}
