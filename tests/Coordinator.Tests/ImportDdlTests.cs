using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Coordinator.Tests;

/// <summary>The steps of imports in the catalog (S12).</summary>
public sealed class ImportDdlTests : IDisposable
{
    private const long Job = 77;

    private readonly World _world = new();
    private CoordinatorRole _role = null!;

    public void Dispose() => _world.Dispose();

    [Fact]
    public async Task Rows_of_an_import_become_visible_in_the_change_that_completes_it()
    {
        var part = await BeginAsync();
        Assert.Equal(DdlState.Importing, (await PartAsync(part))!.State);
        var revision = await _role.ExecuteAsync(End(part), default);

        var (import, record) = (await ImportAsync(), await _world.Meta.GetAsync(CatalogKeys.Collection(part.Collection), default));
        Assert.Equal((ImportState.Completed, revision), (import.State, record!.ModRevision));
        Assert.Equal(DdlState.Created, (await PartAsync(part))!.State);
        Assert.Equal(part.Id.Whole, (await _world.FindAsync("books"))!.FindPartition("_default")!.Id);
        Assert.Equal(revision, await _role.ExecuteAsync(End(part), default)); // The reply was lost.
    }

    [Fact]
    public async Task Import_that_fails_has_its_part_dropped()
    {
        var running = await StartAsync();
        var part = await BeginAsync();
        await _role.ExecuteAsync(End(part, "row 3 is wrong"), default);
        Assert.Equal((ImportState.Failed, "row 3 is wrong"), ((await ImportAsync()).State, (await ImportAsync()).Reason));
        await UntilAsync(running, async () => await PartAsync(part) is null);
        Assert.Contains(_world.Log.Appended, a => a.Body is DropPartitionBody drop && drop.Partition == part.Id);
    }

    [Fact]
    public async Task Proxy_that_lost_an_import_makes_nothing_visible()
    {
        var running = await StartAsync();
        var first = await BeginAsync();
        await _role.ExecuteAsync(new BeginImport(first.Collection, Job, first.Id), default);
        var second = (await ImportAsync()).Part;
        Assert.NotEqual(first.Id, second);

        foreach (var late in new DdlCommand[] { End(first), End(first, "why"), new ReportImport(first.Collection, Job, first.Id, []) })
        {
            var refused = await Assert.ThrowsAsync<MiniMilvusException>(async () => await _role.ExecuteAsync(late, default));
            Assert.Equal(ErrorKind.Conflict, refused.Kind);
        }

        await UntilAsync(running, async () => await PartAsync(first) is null);
        await _role.ExecuteAsync(End(first with { Id = second }), default);
        Assert.Equal(DdlState.Created, (await PartAsync(first with { Id = second }))!.State);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Files_that_were_done_survive_an_interruption_and_become_visible_or_go_with_the_others(bool succeeds)
    {
        var running = await StartAsync();
        var first = await BeginAsync();
        var done = new ImportFile(["a.json"]) { Rows = 7 };
        await _role.ExecuteAsync(new BeginImport(first.Collection, Job, first.Id) { Done = [done] }, default);
        var interrupted = (await ImportAsync()).Part;
        await _role.ExecuteAsync(new BeginImport(first.Collection, Job, interrupted), default);
        var import = await ImportAsync();
        Assert.Equal((1, 7, 3), (import.FilesKept, import.Files[0].Rows, import.Attempts));
        await UntilAsync(running, async () => await PartAsync(first with { Id = interrupted }) is null);
        Assert.Equal(DdlState.Importing, (await PartAsync(first))!.State);

        await _role.ExecuteAsync(End(first with { Id = import.Part }, succeeds ? null : "why"), default);
        if (succeeds)
        {
            var (one, other) = ((await PartAsync(first))!, (await PartAsync(first with { Id = import.Part }))!);
            Assert.Equal((DdlState.Created, DdlState.Created, one.CreatedAt), (one.State, other.State, other.CreatedAt));
            return;
        }

        await UntilAsync(running, async () => (await _world.FindAsync("books"))!.Partitions.Length == 1);
    }

    /// <summary>Each minute of a long import has a part. Were there no more, an interruption would end it.</summary>
    [Fact]
    public async Task Import_that_keeps_files_leaves_parts_for_others_and_for_its_next_attempt()
    {
        var first = await BeginAsync();
        var record = (await _world.FindAsync("books"))!;
        var part = record.Partitions.Single(p => p.Id == first.Id);
        var others = Enumerable.Range(1000, 2100).Select(n => part with { Id = first.Id.Whole.Part(n) });
        await _world.Meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Collection(record.Id),
            CatalogCodec.Encode(record with { Partitions = [.. record.Partitions, .. others] }))], default);
        var next = new BeginImport(first.Collection, Job, first.Id);
        var refused = await Assert.ThrowsAsync<MiniMilvusException>(
            async () => await _role.ExecuteAsync(next with { Done = [new ImportFile(["a.json"])] }, default));
        Assert.Equal(ErrorReason.CapacityExceeded, refused.Reason);
        await _role.ExecuteAsync(next, default);
        Assert.NotEqual(first.Id, (await ImportAsync()).Part);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Import_into_what_was_truncated_or_dropped_meanwhile_fails(bool isTruncated)
    {
        _role = await _world.StartAsync();
        await _role.ExecuteAsync(World.Collection("books"), default);
        await _role.ExecuteAsync(new CreatePartition("default", "books", "new"), default);
        var part = await BeginAsync("new");
        await _role.ExecuteAsync(
            isTruncated ? new TruncateCollection("default", "books") : new DropPartition("default", "books", "new"), default);

        foreach (var step in new DdlCommand[] { End(part), new BeginImport(part.Collection, Job, part.Id) })
        {
            var refused = await Assert.ThrowsAsync<MiniMilvusException>(async () => await _role.ExecuteAsync(step, default));
            Assert.Equal(ErrorReason.PartitionNotFound, refused.Reason);
        }

        Assert.All((await _world.FindAsync("books"))!.Partitions, p => Assert.False(p.Id.IsPart));
        await _role.ExecuteAsync(End(part, "it is gone"), default);
        Assert.Equal(ImportState.Failed, (await ImportAsync()).State);
    }

    [Fact]
    public async Task Truncation_takes_away_what_was_imported()
    {
        var part = await BeginAsync();
        await _role.ExecuteAsync(End(part), default);
        await _role.ExecuteAsync(new TruncateCollection("default", "books"), default);
        Assert.Equal("_default", Assert.Single((await _world.FindAsync("books"))!.Partitions).Name);
        Assert.Contains(_world.Log.Appended, a => a.Body is DropPartitionBody drop && drop.Partition == part.Id);
    }

    [Fact]
    public async Task Parts_whose_rows_were_compacted_into_their_partition_are_forgotten()
    {
        var first = await BeginAsync();
        await _role.ExecuteAsync(End(first), default);
        var second = await AnotherAsync(Job + 1);
        Assert.Equal([first.Id.Whole, first.Id, second], await PartitionsAsync()); // a query node may show its segments still
        _world.Time.Advance(TimeSpan.FromDays(2));
        var third = await AnotherAsync(Job + 2);
        Assert.Equal([first.Id.Whole, first.Id, second, third], await PartitionsAsync()); // the log may have more of their rows
        _world.Time.Advance(TimeSpan.FromDays(2));
        var end = (await PartAsync(first with { Id = second }))!.CreatedAt;
        foreach (var channel in (await _world.FindAsync("books"))!.Channels)
        {
            var read = new ChannelCheckpoint(channel, new LogPosition(1, 9), end, default);
            await _world.Meta.TransactAsync(
                [], [new MetaOperation.Put(CatalogKeys.Checkpoint(channel), CatalogCodec.Encode(read))], default);
        }

        var fourth = await AnotherAsync(Job + 3);
        Assert.Equal([first.Id.Whole, third, fourth], await PartitionsAsync());

        async Task<PartitionId> AnotherAsync(long job)
        {
            await CreateAsync(job);
            await _role.ExecuteAsync(new BeginImport(first.Collection, job, default), default);
            var part = (await ImportAsync(job)).Part;
            await _role.ExecuteAsync(new EndImport(first.Collection, job, part, [], null), default);
            return part;
        }

        async Task<IEnumerable<PartitionId>> PartitionsAsync() => (await _world.FindAsync("books"))!.Partitions.Select(p => p.Id);
    }

    [Fact]
    public void Delete_in_a_partition_covers_its_parts_and_no_other()
    {
        var whole = new PartitionId(1001);
        Assert.True(whole.Covers(whole.Part(1)) && whole.Covers(whole.Part(PartitionId.PartNumberMax)) && whole.Covers(whole));
        Assert.True(PartitionId.All.Covers(whole.Part(1)) && PartitionId.All.Covers(whole));
        Assert.False(whole.Part(1).Covers(whole) || new PartitionId(1002).Covers(whole.Part(1)) || whole.Part(1).Covers(whole.Part(2)));
        Assert.Equal((whole, false, true), (whole.Part(PartitionId.PartNumberMax).Whole, whole.IsPart, whole.Part(1).IsPart));
    }

    /// <summary>S14.</summary>
    [Theory]
    [InlineData(23, true)]
    [InlineData(25, false)]
    public async Task Ended_import_with_a_key_outlives_later_imports_for_a_day(int hours, bool isKept)
    {
        _role = await _world.StartAsync();
        await _role.ExecuteAsync(World.Collection("books"), default);
        var collection = (await _world.FindAsync("books"))!.Id;
        for (var id = 1; id <= 102; id++)
        {
            await CreateAsync(id, key: id == 1 ? new ImportKey("k", 1) : null);
            await _role.ExecuteAsync(new EndImport(collection, id, default, [], "failed"), default);
            _world.Time.Advance(TimeSpan.FromHours(id == 1 ? hours : 0));
        }

        await CreateAsync(200, key: new ImportKey("k", 1));
        var imports = CatalogSnapshot.Of(await _world.Meta.RangeAsync("", default)).Imports;
        Assert.Equal((isKept, false, !isKept), (imports.ContainsKey(1), imports.ContainsKey(2), imports.ContainsKey(200)));
    }

    private static EndImport End(Part part, string? failure = null) => new(part.Collection, Job, part.Id, [], failure);

    private async Task<Task> StartAsync()
    {
        _world.Time.Skips = _ => true;
        _role = await _world.StartAsync();
        return _role.RunAsync(_world.Stop);
    }

    private static async Task UntilAsync(Task running, Func<Task<bool>> holds)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (!await holds())
        {
            Assert.False(running.IsFaulted, running.Exception?.ToString());
            await Task.Delay(10, limit.Token);
        }
    }

    private async Task<Part> BeginAsync(string partition = "_default")
    {
        _role ??= await _world.StartAsync();
        await _role.ExecuteAsync(World.Collection("books"), default);
        await CreateAsync(Job, partition);
        var collection = (await _world.FindAsync("books"))!.Id;
        await _role.ExecuteAsync(new BeginImport(collection, Job, default), default);
        return new Part(collection, (await ImportAsync()).Part);
    }

    private async Task CreateAsync(long id, string partition = "_default", ImportKey? key = null) => await _role.ExecuteAsync(
        new CreateImport("default", "books", partition, id, [new ImportFile(["a.json"])], ImmutableSortedDictionary<string, string>.Empty)
        {
            Key = key,
        }, default);

    private async Task<ImportRecord> ImportAsync(long id = Job) =>
        CatalogSnapshot.Of(await _world.Meta.RangeAsync("", default)).Imports[id];

    private async Task<PartitionRecord?> PartAsync(Part part) =>
        (await _world.FindAsync("books"))!.Partitions.FirstOrDefault(p => p.Id == part.Id);

    private sealed record Part(CollectionId Collection, PartitionId Id);
}
