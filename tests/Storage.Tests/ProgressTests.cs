using System.Buffers;
using System.Runtime.CompilerServices;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Storage.Tests;

/// <summary>D2: old metadata is rejected, and only one of two copies serves. Each server has its own clock, so it can be frozen.</summary>
public sealed class ProgressTests
{
    private static readonly TimeSpan s_renewal = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan s_patience = TimeSpan.FromMinutes(1);
    private readonly MemoryObjectStore _bucket = new();

    [Theory]
    [InlineData("catalog/collection/1")]
    [InlineData("catalog/alias/default/a")]
    [InlineData("access")]
    [InlineData("snapshots/1/s")]
    [InlineData("segments/1/2")]
    [InlineData("deletes/1/v/2")]
    [InlineData("ids")]
    [InlineData("woodpecker/logs/l")]
    public async Task Copy_that_lacks_a_change_is_rejected_and_the_original_starts(string key)
    {
        var a = await StartedAsync();
        var copy = await a.CopyAsync();
        await a.PutAsync(key);
        await a.StopAsync();

        await AssertRejectedAsync(copy.StartAsync(isLeased: false), "older than its data");
        await (await a.CopyAsync()).StartAsync();
    }

    [Fact]
    public async Task Ddl_returns_after_its_mark_and_marks_do_not_accumulate()
    {
        var a = await StartedAsync();
        for (var count = 1; count <= 100; count++)
        {
            await a.PutAsync("tso");
            await a.PutAsync("access");
            Assert.Equal(count, (await ProgressMark.ListAsync(_bucket, [], default))[^1].Count);
        }

        for (var start = 0; start < 40; start++)
        {
            await a.StopAsync();
            await (a = await a.CopyAsync()).StartAsync();
            await a.PutAsync("access");

            // The deletions follow the reply, and a stop would interrupt them.
            using var patience = new CancellationTokenSource(s_patience);
            while ((await ProgressMark.ListAsync(_bucket, [], default)).Count > 1)
            {
                await Task.Delay(1, patience.Token);
            }
        }

        Assert.Single(await ProgressMark.ListAsync(_bucket, [], default));
        Assert.Equal(16, ProgressMark.In(await a.Meta.RangeAsync("", default)).Count);
    }

    [Fact]
    public async Task Starts_and_ddl_work_while_no_mark_can_be_stored_and_the_mark_follows()
    {
        var a = await StartedAsync();
        for (var start = 0; start < 20; start++)
        {
            await a.StopAsync();
            a = await a.CopyAsync();
            a.Before = request => request.StartsWith("put", StringComparison.Ordinal) ? Outage() : Task.CompletedTask;
            await a.StartAsync(isLeased: false);
            await a.PutAsync("access");
        }

        var stored = new TaskCompletionSource();
        a.Before = request => Task.FromResult(request == "delete" && stored.TrySetResult());
        await a.PassAsync(TimeSpan.FromSeconds(1));
        await stored.Task.WaitAsync(s_patience);
        Assert.Equal(21, (await ProgressMark.ListAsync(_bucket, [], default))[^1].Start);
    }

    [Fact]
    public async Task Metadata_that_is_restored_under_a_running_server_stops_it()
    {
        var a = await StartedAsync();
        var old = Assert.Single((await a.Meta.RangeAsync(ProgressMark.Prefix, default)).Entries);
        await a.PutAsync("access");
        await a.Meta.TransactAsync([], [new MetaOperation.Put(old.Key, old.Value)], default);

        await Assert.ThrowsAsync<MiniMilvusException>(() => a.PutAsync("access"));
        await AssertRejectedAsync(a.Failed.Task, "older than its data");
        await AssertRejectedAsync(a.Store.RangeAsync("", default).AsTask(), "older than its data");
    }

    [Theory]
    [InlineData("checkpoints/shard"), InlineData("woodpecker/logs/log")]
    public async Task Restored_etcd_gets_no_checkpoint_or_truncation(string key)
    {
        var a = await StartedAsync();
        a.Store.IsExternal = true;
        var old = Assert.Single((await a.Meta.RangeAsync(ProgressMark.Prefix, default)).Entries);
        await a.PutAsync("access");
        await a.Meta.TransactAsync([], [new MetaOperation.Put(old.Key, old.Value)], default);

        await AssertRejectedAsync(a.PutAsync(key), "older than its data");

        Assert.Null(await a.Meta.GetAsync(key, default));
    }

    [Fact]
    public async Task Live_server_keeps_the_bucket_and_its_copy_is_rejected()
    {
        var a = await StartedAsync();
        var b = await a.CopyAsync();
        var starting = b.StartAsync();
        await b.Time.ArmedAsync(s_renewal);
        await a.RenewAsync();
        await b.PassAsync(s_renewal);

        await AssertRejectedAsync(starting, "is using the bucket");
        await a.PutAsync("access");
    }

    [Fact]
    public async Task Server_that_was_cut_off_stops_serving_before_its_copy_starts()
    {
        var a = await StartedAsync();
        var b = await a.CopyAsync();
        a.Before = _ => Outage();
        var starting = b.StartAsync();
        for (var step = 0; step < 5; step++)
        {
            Assert.False(starting.IsCompleted);
            await a.RenewAsync();
            await b.PassAsync(s_renewal);
        }

        await starting.WaitAsync(s_patience);
        Assert.Equal((false, true), (a.Lease!.IsHeld, b.Lease!.IsHeld));

        // Restoring the claim is not enough.
        a.Before = request => request == "list" ? Outage() : Task.CompletedTask;
        await a.RenewAsync();
        await a.RenewAsync();
        Assert.False(a.Lease.IsHeld);

        a.Before = _ => Task.CompletedTask;
        await a.PassAsync(s_renewal);
        await AssertRejectedAsync(a.Failed.Task, "has taken over");
        await Assert.ThrowsAsync<MiniMilvusException>(() => a.PutAsync("access"));
        await b.RenewAsync();
        await b.PutAsync("access");
    }

    [Fact]
    public async Task Holder_that_returns_at_the_last_moment_wins_and_can_restart()
    {
        var a = await StartedAsync();
        var b = await a.CopyAsync();
        b.Before = request => request.StartsWith("put progress", StringComparison.Ordinal) ? a.RenewAsync() : Task.CompletedTask;
        var starting = b.StartAsync();
        for (var step = 0; step < 5; step++)
        {
            await b.PassAsync(s_renewal);
        }

        await AssertRejectedAsync(starting, "is using the bucket");
        await a.StopAsync();
        await (await a.CopyAsync()).StartAsync();
    }

    [Fact]
    public async Task Lease_is_renewed_after_an_outage()
    {
        var a = await StartedAsync();
        a.Before = _ => Outage();
        while (a.Lease!.IsHeld)
        {
            await a.RenewAsync();
        }

        a.Before = _ => Task.CompletedTask;
        var confirmed = a.Lease.ConfirmAsync(default);
        await a.RenewAsync();
        Assert.True(await confirmed);
    }

    [Fact]
    public async Task Start_does_not_wait_for_a_holder_that_is_known_to_have_exited()
    {
        var b = await (await StartedAsync()).CopyAsync();
        await b.StartAsync(isHolderAlive: false);
        Assert.True(b.Lease!.IsHeld);
    }

    [Fact]
    public async Task Late_claim_of_an_exited_process_is_no_rival()
    {
        var b = await (await StartedAsync()).CopyAsync();
        var late = await _bucket.GetAsync(BucketLease.Key, default);
        b.Before = request => request.StartsWith("put progress", StringComparison.Ordinal)
            ? _bucket.PutAsync(BucketLease.Key, new(late), PutCondition.Always, default).AsTask()
            : Task.CompletedTask;

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => b.StartAsync(isHolderAlive: false));

        Assert.Equal(ErrorKind.Unavailable, error.Kind);
    }

    private static Task Outage() => Task.FromException(MiniMilvusException.Unavailable("no reply"));

    private static async Task AssertRejectedAsync(Task task, string reason)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => task.WaitAsync(s_patience));
        Assert.Equal(ErrorKind.Invalid, error.Kind);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    private async Task<Server> StartedAsync()
    {
        var server = new Server(_bucket);
        await server.StartAsync();
        return server;
    }

    private sealed class Server(IObjectStore bucket) : IObjectStore, IOwnership
    {
        public ManualTime Time { get; } = new();

        public MemoryMetaStore Meta { get; } = new(TimeProvider.System);

        public MarkedMetaStore Store { get; private set; } = null!;

        public BucketLease? Lease { get; private set; }

        public TaskCompletionSource Failed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Func<string, Task> Before { get; set; } = _ => Task.CompletedTask;

        public bool IsHeld => true;

        public async Task StartAsync(bool isLeased = true, bool isHolderAlive = true)
        {
            Lease = isLeased ? new BucketLease(this, this, "host/1/life", _ => isHolderAlive, Time, e => Failed.TrySetException(e)) : null;
            Store = await MarkedMetaStore.OpenAsync(Meta, this, $"{Guid.NewGuid():N}", Lease, Time, e => Failed.TrySetException(e), default)
                .WaitAsync(s_patience);
        }

        public async Task StopAsync()
        {
            await Store.DisposeAsync();
            await (Lease?.DisposeAsync() ?? default);
        }

        public async Task PutAsync(string key) => await Store.TransactAsync([], [new MetaOperation.Put(key, new byte[1])], default);

        public async Task PassAsync(TimeSpan delay)
        {
            await Time.ArmedAsync(delay);
            Time.Advance(delay);
        }

        public async Task RenewAsync()
        {
            await PassAsync(s_renewal);
            await Time.ArmedAsync(s_renewal);
        }

        public async Task<Server> CopyAsync()
        {
            var copy = new Server(bucket);
            var entries = (await Meta.RangeAsync("", default)).Entries;
            await copy.Meta.TransactAsync([], [.. entries.Select(e => new MetaOperation.Put(e.Key, e.Value))], default);
            return copy;
        }

        public async ValueTask<ObjectInfo> PutAsync(
            string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
        {
            await Before($"put {key}");
            return await bucket.PutAsync(key, content, condition, ct);
        }

        public async ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct)
        {
            await Before("get");
            return await bucket.GetAsync(key, ct);
        }

        public async IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, [EnumeratorCancellation] CancellationToken ct)
        {
            await Before("list");
            await foreach (var info in bucket.ListAsync(prefix, ct))
            {
                yield return info;
            }
        }

        public async ValueTask DeleteAsync(string key, CancellationToken ct)
        {
            await Before("delete");
            await bucket.DeleteAsync(key, ct);
        }

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            bucket.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => bucket.HeadAsync(key, ct);
    }
}
