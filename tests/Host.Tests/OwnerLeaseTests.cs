using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Ownership;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Host.Tests;

/// <summary>The coordinator's claim to metadata in a shared store.</summary>
public sealed class OwnerLeaseTests
{
    private static readonly TimeSpan s_timeToLive = TimeSpan.FromSeconds(10);

    /// <summary>Where it counted from the answer, it would outlast the lease and grant timestamps beside its successor (T8).</summary>
    [Fact]
    public async Task Ownership_ends_a_time_to_live_after_the_last_renewal_was_sent_though_the_store_is_silent()
    {
        var time = new ManualTime();
        using var store = new MemoryMetaStore(time);
        var meta = new CutOffMeta(store);
        await using var owner = await OwnerLease.AcquireAsync(meta, "owner", s_timeToLive, time, _ => { }, default);
        await time.DueWithinAsync(s_timeToLive / 4);
        time.Advance(s_timeToLive / 4); // renewed
        await time.DueWithinAsync(s_timeToLive / 4);
        meta.IsCutOff = true;
        time.Advance(s_timeToLive - TimeSpan.FromMilliseconds(1));
        Assert.True(owner.IsHeld);
        time.Advance(TimeSpan.FromMilliseconds(1));
        Assert.False(owner.IsHeld);
    }

    /// <summary>The steady clock stands still while a machine sleeps, and a standby takes over meanwhile.</summary>
    [Theory, InlineData(false), InlineData(true)]
    public async Task After_a_sleep_the_ownership_is_held_again_when_it_was_renewed(bool isLost)
    {
        var time = new ManualTime();
        using var meta = new MemoryMetaStore(time);
        await using var owner = await OwnerLease.AcquireAsync(meta, "owner", s_timeToLive, time, _ => { }, default);
        Assert.True(owner.IsHeld);
        time.WallStep = TimeSpan.FromHours(1);
        Assert.False(owner.IsHeld);
        if (isLost)
        {
            await meta.TransactAsync([], [new MetaOperation.Put("owner", "another"u8.ToArray())], default);
        }

        Assert.Equal(!isLost, await owner.ConfirmAsync(default));
        Assert.Equal(!isLost, owner.IsHeld);
    }

    /// <summary>Paused for longer than its lease lives, it does not know of its successor yet.</summary>
    [Fact]
    public async Task Coordinator_that_was_replaced_while_it_was_paused_writes_nothing()
    {
        var time = new ManualTime();
        using var store = new MemoryMetaStore(time);
        await using var paused = await OwnerLease.AcquireAsync(store, "owner", s_timeToLive, time, _ => { }, default);
        var meta = new OwnedMetaStore(store, paused.Claim);
        Assert.True(await PutAsync("first"));
        Assert.False((await meta.TransactAsync([MetaCompare.IsAbsent("key")], [new MetaOperation.Delete("key")], default)).Succeeded);
        await store.DeleteAsync(["owner"], default); // as the store does when the lease has run out
        await using var next = await OwnerLease.AcquireAsync(store, "owner", s_timeToLive, time, _ => { }, default);
        Assert.Equal(ErrorKind.Unavailable, (await Assert.ThrowsAsync<MiniMilvusException>(() => PutAsync("second"))).Kind);
        Assert.Equal("first", Encoding.ASCII.GetString((await store.GetAsync("key", default))!.Value.Span));

        async Task<bool> PutAsync(string value) =>
            (await meta.TransactAsync([], [new MetaOperation.Put("key", Encoding.ASCII.GetBytes(value))], default)).Succeeded;
    }

    [Fact]
    public async Task Standby_takes_no_lease_while_the_owner_is_alive()
    {
        var time = new ManualTime();
        using var store = new MemoryMetaStore(time);
        var meta = new CutOffMeta(store);
        await using var owner = await OwnerLease.AcquireAsync(meta, "owner", s_timeToLive, time, _ => { }, default);

        await Assert.ThrowsAsync<MiniMilvusException>(() => OwnerLease.AcquireAsync(meta, "owner", s_timeToLive, time, _ => { }, default));

        Assert.Equal(1, meta.Grants);
    }

    [Fact]
    public async Task Renewal_is_a_keep_alive_and_nothing_else()
    {
        var time = new ManualTime();
        using var store = new MemoryMetaStore(time);
        var meta = new CutOffMeta(store);
        await using var owner = await OwnerLease.AcquireAsync(meta, "owner", s_timeToLive, time, _ => { }, default);
        var reads = meta.Reads;

        for (var renewal = 0; renewal < 8; renewal++)
        {
            time.Advance(s_timeToLive / 4);
            await time.DueWithinAsync(s_timeToLive / 4);
        }

        Assert.True(owner.IsHeld);
        Assert.Equal(reads, meta.Reads);
    }

    /// <summary>etcd renews all leases when it elects a leader. Here, the store's clock stands still instead.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task Owner_is_suspended_during_an_outage_and_stops_only_if_it_lasts(bool storeReturns)
    {
        var (time, lost) = (new ManualTime(), new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously));
        using var store = new MemoryMetaStore(new ManualTime());
        var meta = new CutOffMeta(store) { IsCutOff = true };
        await using var owner = await OwnerLease.AcquireAsync(meta, "owner", TimeSpan.FromSeconds(3), time, _ => lost.SetResult(), default);

        await AdvanceUntilAsync(() => !owner.IsHeld);
        meta.IsCutOff = !storeReturns;
        await AdvanceUntilAsync(() => owner.IsHeld || lost.Task.IsCompleted);

        Assert.Equal((storeReturns, !storeReturns), (owner.IsHeld, lost.Task.IsCompleted));

        async Task AdvanceUntilAsync(Func<bool> holds)
        {
            for (var step = 0; !holds(); step++)
            {
                Assert.InRange(step, 0, 100);
                time.Advance(TimeSpan.FromMilliseconds(250));
                await await Task.WhenAny(time.DueWithinAsync(TimeSpan.FromSeconds(2)), lost.Task);
            }
        }
    }

    /// <summary>Answers nothing any more once it is cut off.</summary>
    private sealed class CutOffMeta(IMetaStore inner) : IMetaStore
    {
        public bool IsCutOff { get; set; }

        public int Grants { get; private set; }

        public int Reads { get; private set; }

        public async ValueTask KeepAliveAsync(long lease, CancellationToken ct)
        {
            await (IsCutOff ? Task.Delay(Timeout.InfiniteTimeSpan, ct) : Task.CompletedTask);
            await inner.KeepAliveAsync(lease, ct);
        }

        public ValueTask<MetaEntry?> GetAsync(string key, CancellationToken ct)
        {
            Reads++;
            return inner.GetAsync(key, ct);
        }

        public ValueTask<MetaRange> RangeAsync(string prefix, CancellationToken ct) => inner.RangeAsync(prefix, ct);

        public ValueTask<MetaTransactionResult> TransactAsync(
            ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct) =>
            inner.TransactAsync(compares, operations, ct);

        public IAsyncEnumerable<MetaWatchBatch> WatchAsync(string prefix, long fromRevision, CancellationToken ct) =>
            inner.WatchAsync(prefix, fromRevision, ct);

        public ValueTask<long> GrantLeaseAsync(TimeSpan timeToLive, CancellationToken ct)
        {
            Grants++;
            return inner.GrantLeaseAsync(timeToLive, ct);
        }

        public ValueTask RevokeLeaseAsync(long lease, CancellationToken ct) => inner.RevokeLeaseAsync(lease, ct);
    }
}
