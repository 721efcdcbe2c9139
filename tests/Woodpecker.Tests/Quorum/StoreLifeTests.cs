using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <summary>How a log store drains, goes, and is told from a copy of itself.</summary>
public sealed class StoreLifeTests : IAsyncLifetime
{
    private readonly SimulatedDisk _disk = new(TimeProvider.System, seed: 1);

    private MemoryMetaStore Meta { get; } = new(TimeProvider.System);

    public async ValueTask InitializeAsync() =>
        await PutAsync(DeploymentMark.MetaKey, """{"id":"here","isPlaced":true,"version":1}"""u8.ToArray());

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task Draining_store_takes_no_new_segment_and_counts_those_that_are_left()
    {
        var identity = await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "a1", default);
        await PutAsync(identity.SessionKey, "up"u8.ToArray());
        var directory = new StoreDirectory(
            Meta.RangeAsync, (_, _) => throw new InvalidOperationException("nobody is called"), TimeProvider.System);
        await identity.PublishAsync("host:1", "", isFull: false, isDraining: false, default);
        Assert.True(Assert.Single(await directory.ListAsync(default)).IsUp);
        await identity.PublishAsync("host:1", "", isFull: false, isDraining: true, default);
        Assert.False(Assert.Single(await directory.ListAsync(default)).IsUp);

        await using var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(new("log", 0), 1, default);
        await store.CreateAsync(new("log", 1), 1, default);
        await PutSegmentAsync(0, isSwept: false);
        await PutSegmentAsync(1, isSwept: false);
        var sweep = new ReplicaSweep(store, Meta);
        Assert.Equal(2, await sweep.RunAsync(default));
        await PutSegmentAsync(0, isSwept: true);
        Assert.Equal(1, await sweep.RunAsync(default));
        await PutSegmentAsync(1, isSwept: true);
        Assert.Equal(0, await sweep.RunAsync(default));
        Assert.Empty(await store.ListAsync(default));
    }

    [Fact]
    public async Task Store_is_suspected_until_it_has_a_new_session()
    {
        var identity = await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "a1", default);
        await identity.PublishAsync("host:1", "", isFull: false, isDraining: false, default);
        var directory = new StoreDirectory(Meta.RangeAsync, (_, _) => throw new NotSupportedException(), TimeProvider.System);
        var health = new StoreHealth(directory, TestLog.Small, new ManualTime());
        Assert.Equal(new("a1", "", IsUp: false, MayBeUp: true), Assert.Single(await health.ListAsync(default)));
        await PutAsync(identity.SessionKey, "first"u8.ToArray());
        Assert.True(Assert.Single(await health.ListAsync(default)).IsUp);

        health.MarkSuspected("a1");
        Assert.False(Assert.Single(await health.ListAsync(default)).IsUp);
        await PutAsync(identity.SessionKey, "second"u8.ToArray());
        Assert.True(Assert.Single(await health.ListAsync(default)).IsUp);
    }

    [Fact]
    public async Task Lost_store_is_removed_when_no_segment_needs_it_and_refused_when_it_returns()
    {
        var removal = new StoreRemoval(Meta);
        var unknown = await Expect.KindAsync(ErrorKind.NotFound, async () => await removal.RemoveAsync("a1", default));
        Assert.Contains("none is registered", unknown.Message, StringComparison.Ordinal);
        var identity = await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "a1", default);
        await identity.PublishAsync("host:1", "", false, false, default);
        await identity.PublishAsync("host:1", "", false, false, default);
        await PutAsync(identity.SessionKey, "up"u8.ToArray());
        await Expect.KindAsync(ErrorKind.Conflict, async () => await removal.RemoveAsync("a1", default));

        await Meta.TransactAsync([], [new MetaOperation.Delete(identity.SessionKey)], default);
        await PutSegmentAsync(4, isSwept: false);
        Assert.Equal(["log/00000004"], await removal.RemoveAsync("a1", default));
        Assert.NotNull(await Meta.GetAsync("woodpecker/stores/a1", default));
        await PutSegmentAsync(4, isSwept: true);
        Assert.Empty(await removal.RemoveAsync("a1", default));
        Assert.Null(await Meta.GetAsync("woodpecker/stores/a1", default));
        await Expect.KindAsync(ErrorKind.Invalid, async () => await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "new", default));
    }

    [Fact]
    public async Task Of_two_stores_with_one_identity_one_is_refused()
    {
        var identity = await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "a1", default);
        await identity.PublishAsync("host:1", "", false, false, default);
        var copy = new SimulatedDisk(TimeProvider.System, seed: 2);
        await using (var from = await _disk.Mount().OpenAsync("STORE", DiskOpenMode.Read, default))
        await using (var to = await copy.Mount().OpenAsync("STORE", DiskOpenMode.OpenOrCreate, default))
        {
            var bytes = new byte[from.Length];
            await from.ReadAtAsync(0, bytes, default);
            await to.WriteAtAsync(0, bytes, default);
        }

        var twin = await StoreIdentity.OpenAsync(copy.Mount(), Meta, "another", default);
        await twin.PublishAsync("host:2", "", false, false, default);
        var error = await Expect.KindAsync(ErrorKind.Fenced, async () => await identity.PublishAsync("host:1", "", false, false, default));
        Assert.Contains("another process uses its identity; was its folder copied?", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Store_recognises_its_own_record_if_the_reply_was_lost_and_it_is_full_since()
    {
        var meta = new WatchedMeta();
        var mark = await Meta.GetAsync(DeploymentMark.MetaKey, default);
        await meta.TransactAsync([], [new MetaOperation.Put(mark!.Key, mark.Value)], default);
        var identity = await StoreIdentity.OpenAsync(_disk.Mount(), meta, "a1", default);
        meta.LoseNextReply = true;
        await Expect.KindAsync(ErrorKind.Unavailable, async () => await identity.PublishAsync("host:1", "", false, false, default));
        await identity.PublishAsync("host:1", "", isFull: true, isDraining: false, default);
        var record = await meta.GetAsync("woodpecker/stores/a1", default);
        Assert.True(StoreJson.ReadStore("a1", record!.Value.Span).IsFull);
    }

    /// <summary>Whatever else its process hears of a disk ends it, and with it the reads of what it holds.</summary>
    [Fact]
    public async Task Store_on_a_full_disk_publishes_itself_again_when_there_is_room()
    {
        var identity = await StoreIdentity.OpenAsync(_disk.Mount(), Meta, "a1", default);
        await using var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        _disk.OnStep = _ => new DiskFault.NoSpace();
        var full = await Expect.KindAsync(
            ErrorKind.Unavailable, async () => await identity.PublishAsync("host:1", "", true, false, default));
        Assert.Equal(ErrorReason.DiskFull, full.Reason);
        await Expect.KindAsync(ErrorKind.Unavailable, async () => await new ReplicaSweep(store, Meta).RunAsync(default));
        _disk.OnStep = null;
        await identity.PublishAsync("host:1", "", true, false, default);
        Assert.Equal(0, await new ReplicaSweep(store, Meta).RunAsync(default));
    }

    [Fact]
    public async Task Sweep_finishes_a_deletion_that_a_crash_cut_short_and_passes_a_damaged_log_by()
    {
        var store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await store.CreateAsync(new("log", 0), 1, default);
        await store.CreateAsync(new("damaged", 3), 1, default);
        await store.RemoveBelowAsync("damaged", 2, default);
        store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        _disk.OnStep = step => step.Kind == DiskStepKind.DeleteFile ? new DiskFault.FailBefore() : null;
        await Expect.KindAsync(ErrorKind.Unavailable, async () => await store.RemoveBelowAsync("log", 1, default));
        _disk.OnStep = null;
        _disk.Kill();
        _disk.Damage("logs/damaged/FLOOR", 9, 1);
        store = new DiskLogStore(_disk.Mount(), TestLog.Small, TimeProvider.System);
        await PutSegmentAsync(0, isSwept: true);
        Assert.Equal(1, await new ReplicaSweep(store, Meta).RunAsync(default));
        Assert.Equal("damaged", Assert.Single(await store.ListAsync(default)).Log);
    }

    private async Task PutSegmentAsync(long number, bool isSwept)
    {
        var record = new LogSegmentRecord(number, isSwept ? LogSegmentState.Sealed : LogSegmentState.Active, -1, 1, "w")
        {
            Version = RecordJson.VersionWithReplicas, Replicas = "2/a1,b2,c3", IsSwept = isSwept, SealedAs = isSwept ? "s" : null,
        };
        await PutAsync(LogKeys.Log("log"), RecordJson.Write(new LogRecord(1, "w", 0, 0, false)));
        await PutAsync(LogKeys.Segment("log", number), RecordJson.Write(record));
    }

    private async Task PutAsync(string key, byte[] value) => await Meta.TransactAsync([], [new MetaOperation.Put(key, value)], default);
}
