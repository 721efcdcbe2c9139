using System.Buffers;
using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>
/// The seam of the backends fits object storage: several puts at once, acks in order, nothing past a failure (W2), fences by taking a
/// number.
/// </summary>
public sealed class ObjectPutTests
{
    private static readonly CancellationToken Never = CancellationToken.None;

    [Fact]
    public async Task Acks_keep_log_order_if_puts_complete_out_of_order()
    {
        var (_, writer, store) = await OpenAsync();
        var pending = await ThreeBlocksAsync(writer, store);
        store.Held[Key(2)].SetResult(null);
        store.Held[Key(1)].SetResult(null);

        // An ack that came early would come within that time; one in its order has to wait for the first block.
        var wait = Task.Delay(200);
        Assert.Same(wait, await Task.WhenAny(wait, pending[1].Durable, pending[2].Durable));
        Assert.Equal(new LogPosition(0, 0), writer.Confirmed);
        store.Held[Key(0)].SetResult(null);
        await Task.WhenAll(pending.Select(p => p.Durable));
        Assert.Equal(new LogPosition(0, 3), writer.Confirmed);
    }

    [Fact]
    public async Task Failed_put_fails_every_later_one_even_if_stored()
    {
        var (log, writer, store) = await OpenAsync();
        var pending = await ThreeBlocksAsync(writer, store);
        store.Held[Key(2)].SetResult(null);
        store.Held[Key(1)].SetResult(MiniMilvusException.Unavailable("injected"));
        store.Held[Key(0)].SetResult(null);
        await pending[0].Durable;
        await Assert.ThrowsAsync<MiniMilvusException>(() => pending[1].Durable);
        await Assert.ThrowsAsync<MiniMilvusException>(() => pending[2].Durable);
        await writer.Stopped;
        Assert.NotNull(await store.HeadAsync(Key(2), Never)); // it lies there, beyond a gap

        var next = await log.OpenWriterAsync(TestLog.Name, new Term(2), Never);
        await TestLog.AppendAsync(next, 50);
        Assert.Equal([0, 50], await TestLog.ReadAsync(log, LogPosition.Beginning, next.Confirmed));
    }

    [Fact]
    public async Task Put_with_a_lost_reply_is_recognised_by_its_writer()
    {
        var (log, writer, store) = await OpenAsync(attempts: 3);
        store.LoseNext = true;
        await TestLog.AppendAsync(writer, 0);
        await TestLog.AppendAsync(writer, 1);
        Assert.False(store.LoseNext);
        Assert.Equal([0, 1], await TestLog.ReadAsync(log, LogPosition.Beginning, writer.Confirmed));
    }

    [Fact]
    public async Task Put_in_flight_during_a_takeover_finds_its_block_number_taken()
    {
        var (_, writer, store) = await OpenAsync();
        store.HoldAll = true;
        var late = await writer.EnqueueAsync(TestLog.Entry(0), Never);
        await store.ArrivedAsync(Key(0));
        store.HoldAll = false;
        var other = Start(store, "other");
        var next = await other.OpenWriterAsync(TestLog.Name, new Term(2), Never);
        store.Held[Key(0)].SetResult(null);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => late.Durable);
        Assert.Equal(ErrorKind.Fenced, error.Kind);
        Assert.Contains("found an object from another writer", error.Message, StringComparison.Ordinal); // the number alone refuses it
        await TestLog.AppendAsync(next, 1);
        Assert.Equal([1], await TestLog.ReadAsync(other, LogPosition.Beginning, next.Confirmed));
    }

    [Fact]
    public async Task Log_is_deleted_only_after_its_writers_last_puts()
    {
        var (log, writer, store) = await OpenAsync();
        await TestLog.AppendAsync(writer, 0);
        store.HoldAll = true;
        var late = await writer.EnqueueAsync(TestLog.Entry(1), Never);
        await store.ArrivedAsync(Key(1));
        store.HoldAll = false;
        var deleting = log.DeleteAsync(TestLog.Name, Never).AsTask();
        Assert.False(deleting.IsCompleted);
        store.Held[Key(1)].SetResult(null);
        await deleting;
        await Assert.ThrowsAsync<MiniMilvusException>(() => late.Durable);

        await log.CreateAsync(TestLog.Name, Never);
        await TestLog.AppendAsync(await log.OpenWriterAsync(TestLog.Name, new Term(1), Never), 7);
        var next = await log.OpenWriterAsync(TestLog.Name, new Term(2), Never);
        Assert.Equal([7], await TestLog.ReadAsync(log, LogPosition.Beginning, next.Confirmed));
    }

    /// <summary>The group is there; whether it is still the owner's is asked as patiently as everything else is.</summary>
    [Fact]
    public async Task Writer_survives_a_short_metadata_outage()
    {
        var meta = new WatchedMeta();
        var log = new ObjectWoodpecker(new MemoryObjectStore(), meta,
            TestLog.Small with { MetadataRetryDelay = TimeSpan.FromMilliseconds(1) }, TimeProvider.System, NoStations.Instance, "first");
        await log.CreateAsync(TestLog.Name, Never);
        var writer = await log.OpenWriterAsync(TestLog.Name, new Term(1), Never);
        meta.FailReads(5);
        await TestLog.AppendAsync(writer, 0);
        Assert.Equal(0, meta.ReadsToFail);
        await TestLog.AppendAsync(writer, 1);
        Assert.Null(writer.Failure);
    }

    /// <summary>S3 returns 503 for seconds. Retries back off, but only to 2 s, so that writes resume promptly.</summary>
    [Fact]
    public async Task Writer_survives_twenty_seconds_of_store_overload()
    {
        var time = new ShortWaits(TimeSpan.FromSeconds(5));
        var store = new BusyObjects(time);
        var options = new WoodpeckerOptions { SyncIntervalMax = TimeSpan.Zero, CompactsSegments = false };
        await using var log = new ObjectWoodpecker(
            store, new DeafMetaStore(new MemoryMetaStore(TimeProvider.System)), options, time, NoStations.Instance, "first");
        await log.CreateAsync(TestLog.Name, Never);
        var writer = await log.OpenWriterAsync(TestLog.Name, new Term(1), Never);
        await TestLog.AppendAsync(writer, 0);
        store.BusyFor(TimeSpan.FromSeconds(20));
        await TestLog.AppendAsync(writer, 1);
        Assert.Null(writer.Failure);
        Assert.InRange(store.Refused, 3, 15);
    }

    private static string Key(int block) => $"logs/{TestLog.Name}/00000000/{block:D8}";

    private static readonly ConcurrentDictionary<HeldObjects, IMetaStore> s_meta = new();

    private static ObjectWoodpecker Start(HeldObjects store, string writer, int attempts = 1) => new(
        store,
        s_meta.GetOrAdd(store, _ => new DeafMetaStore(new MemoryMetaStore(TimeProvider.System))),
        TestLog.Small with { ObjectAttemptsMax = attempts, ObjectRetryDelay = TimeSpan.FromMilliseconds(1), ObjectGroupsInFlightMax = 4 },
        TimeProvider.System,
        NoStations.Instance,
        writer);

    private static async Task<(ObjectWoodpecker Log, ILogWriter Writer, HeldObjects Store)> OpenAsync(int attempts = 1)
    {
        var store = new HeldObjects();
        var log = Start(store, "first", attempts);
        await log.CreateAsync(TestLog.Name, Never);
        return (log, await log.OpenWriterAsync(TestLog.Name, new Term(1), Never), store);
    }

    private static async Task<List<PendingAppend>> ThreeBlocksAsync(ILogWriter writer, HeldObjects store)
    {
        store.HoldAll = true;
        var pending = new List<PendingAppend>();
        for (var i = 0; i < 3; i++)
        {
            pending.Add(await writer.EnqueueAsync(TestLog.Entry(i), Never));
            await store.ArrivedAsync(Key(i));
        }

        store.HoldAll = false;
        return pending;
    }

    /// <summary>Answers no put for a while.</summary>
    private sealed class BusyObjects(TimeProvider time) : IObjectStore
    {
        private readonly MemoryObjectStore _inner = new();
        private (long Since, TimeSpan For) _busy;

        public int Refused { get; private set; }

        public void BusyFor(TimeSpan span) => _busy = (time.GetTimestamp(), span);

        public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
        {
            if (time.GetElapsedTime(_busy.Since) < _busy.For)
            {
                Refused++;
                throw MiniMilvusException.Unavailable("503 SlowDown");
            }

            return _inner.PutAsync(key, content, condition, ct);
        }

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => _inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            _inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => _inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => _inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => _inner.DeleteAsync(key, ct);
    }

    /// <summary>Puts that happen when the test says so, or fail, or lose their reply.</summary>
    private sealed class HeldObjects : IObjectStore
    {
        private readonly MemoryObjectStore _inner = new();
        private readonly ConcurrentDictionary<string, TaskCompletionSource> _arrived = new();

        public ConcurrentDictionary<string, TaskCompletionSource<Exception?>> Held { get; } = new();

        public bool HoldAll { get; set; }

        public bool LoseNext { get; set; }

        public Task ArrivedAsync(string key) => Arrival(key).Task;

        public async ValueTask<ObjectInfo> PutAsync(
            string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
        {
            if (HoldAll)
            {
                var held = Held.GetOrAdd(key, _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
                Arrival(key).TrySetResult();
                if (await held.Task is { } failure)
                {
                    throw failure;
                }
            }

            var info = await _inner.PutAsync(key, content, condition, ct);
            if (LoseNext)
            {
                LoseNext = false;
                throw MiniMilvusException.Unavailable("injected: reply lost");
            }

            return info;
        }

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => _inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            _inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => _inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => _inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => _inner.DeleteAsync(key, ct);

        private TaskCompletionSource Arrival(string key) =>
            _arrived.GetOrAdd(key, _ => new(TaskCreationOptions.RunContinuationsAsynchronously));
    }
}
