using System.Globalization;
using MiniMilvus.Conformance.Support;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <summary>A log at three log stores, some of which are down or do not answer.</summary>
public sealed partial class QuorumLogTests : IAsyncDisposable
{
    private static readonly WoodpeckerOptions s_options = TestLog.Small with
    {
        Storage = WoodpeckerStorage.Quorum,
        StoreTimeMax = TimeSpan.FromMilliseconds(300),
        StoreRetryDelay = TimeSpan.FromMilliseconds(5),
        StoreLookInterval = TimeSpan.FromMilliseconds(5),
        CompactionRetryDelay = TimeSpan.FromMilliseconds(5),
    };

    private readonly MemoryObjectStore _objects = new();
    private readonly List<QuorumWoodpecker> _started = [];
    private int _writers;

    private MemoryMetaStore Meta { get; } = new(TimeProvider.System);

    private TestStores Stores { get; set; } = new(3, s_options, TimeProvider.System);

    public async ValueTask DisposeAsync()
    {
        foreach (var log in _started)
        {
            await log.DisposeAsync();
        }

        await Stores.DisposeAsync();
    }

    /// <summary>
    /// W1, W13: with two of three gone nothing is acked, and aloud; with one of them back another term goes on behind what was.
    /// </summary>
    [Fact]
    public async Task Writes_stop_without_a_quorum_and_resume_when_one_store_returns()
    {
        var writer = await OpenAsync(1);
        await TestLog.AppendAsync(writer, 0);
        Stores.Kill(0);
        await TestLog.AppendAsync(writer, 1);
        Stores.Kill(1);
        await Expect.KindAsync(ErrorKind.OutcomeUnknown, () => TestLog.AppendAsync(writer, 2));
        await Expect.KindAsync(ErrorKind.Unavailable, () => OpenAsync(2));
        Stores.Start(1);
        var next = await OpenAsync(3);
        await TestLog.AppendAsync(next, 3);
        var found = await TestLog.ReadAsync(Start(), LogPosition.Beginning, next.Confirmed);
        Assert.Equal([0, 1, 3], found.Where(n => n != 2)); // whose outcome was unknown
    }

    [Fact]
    public async Task Inspection_tells_how_much_lies_at_the_stores_that_answer()
    {
        var writer = await OpenAsync(1);
        await TestLog.AppendAsync(writer, 0);
        Stores.Kill(2);
        var inspector = new LogInspector(
            null, _objects, Stores, async ct => await Meta.RangeAsync("", ct), s_options, TimeProvider.System);
        var before = (await inspector.InspectAsync(TestLog.Name, default)).FileBytes;
        await TestLog.AppendAsync(writer, 1);
        Assert.InRange((await inspector.InspectAsync(TestLog.Name, default)).FileBytes, before + 1, 2 * before);
        Assert.NotEqual(0, before);
    }

    /// <summary>D9: an open end would be reported as a loss, even if every entry has been flushed or has an intact copy.</summary>
    [Theory]
    [InlineData(3, true)]
    [InlineData(3, false)]
    [InlineData(2, true)]
    public async Task Running_stores_tell_where_a_segment_ends_whose_last_block_is_corrupt(int damaged, bool inHeader)
    {
        var (writer, id) = (await OpenAsync(1), new ReplicaId(TestLog.Name, 0));
        var (start, end) = (await AppendEverywhereAsync(0), await AppendEverywhereAsync(1));
        for (var store = 0; store < damaged; store++)
        {
            // Two bytes, because one damaged byte of a header is restored.
            var offset = inHeader ? start + 20 : end - 2;
            Stores.DiskOf(store).Damage(ReplicaPaths.Segment(id), offset, 1);
            Stores.DiskOf(store).Damage(ReplicaPaths.Segment(id), offset + 1, 1);
        }

        var inspector = new LogInspector(null, _objects, Stores, async ct => await Meta.RangeAsync("", ct), s_options, TimeProvider.System);
        var log = await inspector.InspectAsync(TestLog.Name, default);
        var gaps = await RetainedLog.ReadAsync(inspector, log, LogPosition.Beginning, default).Where(s => s.IsGap).ToListAsync();

        Assert.Equal(damaged == 3 ? [(1, 1, false)] : [], gaps.Select(gap => (gap.First.Entry, gap.Count, gap.IsOpenEnded)));

        async Task<long> AppendEverywhereAsync(int entry)
        {
            await TestLog.AppendAsync(writer, entry);
            var ends = await Task.WhenAll(Enumerable.Range(0, 3).Select(store => Stores[store].ReadAsync(id, 0, 4096, default).AsTask()));
            var bytes = ends.MaxBy(replica => replica.End).Bytes[SegmentHeader.Bytes..];
            for (var store = 0; store < 3; store++)
            {
                await Stores[store].CreateAsync(id, epoch: 1, default); // Both calls are idempotent, and one store may lag.
                await Stores[store].AppendAsync(id, epoch: 1, SegmentHeader.Bytes, bytes, default);
            }

            return SegmentHeader.Bytes + bytes.Length;
        }
    }

    /// <summary>W5, W6: two hold the entry, the empty one answers and one of the two does not, in every place.</summary>
    [Theory]
    [InlineData(0, 1)]
    [InlineData(0, 2)]
    [InlineData(1, 0)]
    [InlineData(1, 2)]
    [InlineData(2, 0)]
    [InlineData(2, 1)]
    public async Task Takeover_keeps_the_acked_entry_if_one_store_is_empty_and_another_is_silent(int empty, int silent)
    {
        Stores.Network = (id, store) => id == $"store-{empty}" ? new Held(store) { Appends = Held.ForEver } : store;
        var writer = await OpenAsync(1);
        await TestLog.AppendAsync(writer, 7);
        Stores.Network = null;
        Stores.Kill(silent);
        var next = await OpenAsync(2, s_options with { StoreGrace = TimeSpan.FromHours(1) });
        Assert.Equal([7], await TestLog.ReadAsync(Start(), LogPosition.Beginning, next.Confirmed));
        // Copied before the end was decided.
        Assert.Equal(1, (await Stores[empty].FenceAsync(new ReplicaId(TestLog.Name, 0), 9, default)).Entries);
    }

    /// <summary>
    /// W7: finished segments lie whole in the object store, also when a replica lagged, and are read without any log store.
    /// </summary>
    [Fact]
    public async Task Finished_segments_move_to_the_object_store_and_are_readable_without_log_stores()
    {
        Stores.Network = (id, store) => id == "store-1" ? new Held(store) { Appends = Held.ForEver } : store;
        var writer = await OpenAsync(1, s_options with { SegmentBytesMax = 400 });
        for (var i = 0; i < 20; i++)
        {
            await TestLog.AppendAsync(writer, i, 60);
        }

        var finished = new LogPosition(writer.Confirmed.Segment, 0);
        Assert.True(finished.Segment > 3, $"{finished}");
        while (_started[^1].Compaction!.Swept < finished.Segment)
        {
            await Task.Delay(5); // a moving that never ends is ended by the run
        }

        foreach (var store in new[] { 0, 1, 2 })
        {
            Assert.DoesNotContain(await Stores[store].ListAsync(default), log => log.Segments.Any(s => s < finished.Segment));
            Stores.Kill(store);
        }

        var found = await TestLog.ReadAsync(Start(), LogPosition.Beginning, finished);
        Assert.Equal(Enumerable.Range(0, found.Count), found);
        Assert.True(found.Count > 12, $"{found.Count}");
    }

    /// <summary>
    /// Nothing else makes room at full stores, and no log can be opened before there is some. At the set rate it would take half a minute.
    /// </summary>
    [Fact]
    public async Task Finished_segments_leave_full_stores_though_their_log_cannot_be_opened()
    {
        const long DiskBytes = 1L << 40, UsedBytesMax = 10_000;
        var options = s_options with
        {
            DiskFreeBytesMin = DiskBytes - UsedBytesMax, DiskSpaceLookInterval = TimeSpan.Zero, SegmentBytesMax = 400,
            PreallocateBytesFirst = 0, PreallocateBytesMax = 0, CompactionBytesPerSecondMax = 1000,
        };
        Stores = new TestStores(3, options, TimeProvider.System);
        var withoutObjects = Start(options, new ReadOnlyObjectStore(_objects));
        await withoutObjects.CreateAsync(TestLog.Name, default);
        var writer = await withoutObjects.OpenWriterAsync(TestLog.Name, new Term(1), default);
        var acked = 0;
        var full = await Assert.ThrowsAsync<MiniMilvusException>(async () =>
        {
            for (; acked < 1000; acked++)
            {
                await TestLog.AppendAsync(writer, acked, 60);
            }
        });
        Assert.Contains("the log's disk is nearly full", full.Message, StringComparison.Ordinal);

        var log = Start(options);
        await Expect.KindAsync(ErrorKind.Unavailable, () => log.OpenWriterAsync(TestLog.Name, new Term(2), default).AsTask());
        foreach (var store in new[] { 0, 1, 2 })
        {
            for (var tries = 0; (await Stores[store].ListAsync(default)).Count > 0; tries++)
            {
                Assert.True(tries < 1000, "the stores stay full");
                await Task.Delay(5);
            }
        }

        var next = await log.OpenWriterAsync(TestLog.Name, new Term(3), default);
        await TestLog.AppendAsync(next, 1000);
        var found = await TestLog.ReadAsync(log, LogPosition.Beginning, next.Confirmed);
        Assert.Equal(Enumerable.Range(0, acked).Append(1000), found.Where(n => n != acked)); // whose outcome was unknown
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Degraded_segment_ends_when_enough_stores_are_up()
    {
        var writer = await OpenAsync(1);
        Stores.Kill(2);
        var first = await TestLog.AppendAsync(writer, 0);
        await Task.Delay(s_options.StoreTimeMax * 2);
        Stores.Start(2);
        var last = first;
        for (var i = 1; last.Segment == first.Segment; i++)
        {
            Assert.True(i < 1000, "it goes on with two stores of three");
            last = await TestLog.AppendAsync(writer, i);
            await Task.Delay(5);
        }

        Stores.Kill(0);
        await TestLog.AppendAsync(writer, 1000);
    }

    /// <summary>Nothing tells an idle log that a store is gone; once too few have its segment, it never opens again.</summary>
    [Fact]
    public async Task Idle_log_leaves_each_store_that_is_gone_and_frees_it()
    {
        Stores = new TestStores(5, s_options, TimeProvider.System);
        var writer = await OpenAsync(1);
        await TestLog.AppendAsync(writer, 0);
        var reading = TestLog.ReadAsync(_started[0], LogPosition.Beginning, new LogPosition(long.MaxValue, 0)); // stands at the end
        for (var gone = 0; gone < 2; gone++)
        {
            var store = int.Parse((await SegmentsAsync())[^1].Replicas!.Split('-')[^1], CultureInfo.InvariantCulture);
            Stores.Kill(store);
            for (var tries = 0; (await SegmentsAsync()).Any(s => !s.IsSwept && s.Replicas!.Contains($"store-{store}")); tries++)
            {
                Assert.True(tries < 2000, $"a segment still needs store {store}");
                await Task.Delay(5);
            }
        }

        Assert.Equal(new LogPosition(0, 1), writer.Confirmed);
        Assert.False(reading.IsCompleted);
        await TestLog.AppendAsync(writer, 1);
        var next = await OpenAsync(2);
        Assert.Equal([0, 1], await TestLog.ReadAsync(Start(), LogPosition.Beginning, next.Confirmed));

        async Task<List<LogSegmentRecord>> SegmentsAsync() =>
            [.. (await Meta.RangeAsync(LogKeys.Segments(TestLog.Name), default)).Entries
                .Select(e => RecordJson.ReadSegment(e.Key, e.Value.Span)).OrderBy(s => s.Number)];
    }

    /// <summary>The memory of a message is used again for others, but not before the slowest store has it.</summary>
    [Fact]
    public async Task Slow_store_receives_what_was_acked_long_before()
    {
        const int Entries = 40;
        var open = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Stores.Network = (id, store) => id == "store-2" ? new Held(store) { Appends = open.Task.WaitAsync } : store;
        var options = s_options with { StoreTimeMax = TimeSpan.FromMinutes(1), SegmentBlocksMax = 1000, SegmentBytesMax = 1 << 20 };
        var writer = await OpenAsync(1, options);
        for (var i = 0; i < Entries; i++)
        {
            await TestLog.AppendAsync(writer, i);
        }

        open.SetResult();
        var id = new ReplicaId(TestLog.Name, 0);
        for (var tries = 0; (await Stores[2].FenceAsync(id, 1, default)).Entries < Entries; tries++)
        {
            Assert.True(tries < 1000, "it never got them all");
            await Task.Delay(5);
        }

        var (slow, other) = (await Stores[2].ReadAsync(id, 0, 1 << 20, default), await Stores[0].ReadAsync(id, 0, 1 << 20, default));
        Assert.Equal(other.Bytes.ToArray(), slow.Bytes.ToArray());
    }

    /// <summary>How far a store may be behind is asked of a slow one, not of all three when much is on its way.</summary>
    [Fact]
    public async Task More_on_its_way_than_a_slow_store_may_miss_costs_no_store()
    {
        const int Groups = 8, Bytes = 200;
        var (open, arrived) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), 0);
        Stores.Network = (_, store) => new Held(store)
        {
            Appends = ct =>
            {
                if (Interlocked.Increment(ref arrived) == Groups * 3)
                {
                    open.SetResult();
                }

                return open.Task.WaitAsync(ct);
            },
        };
        var writer = await OpenAsync(1, s_options with
        {
            StoreTimeMax = TimeSpan.FromMinutes(1), StoreBacklogBytesMax = 2 * Bytes, GroupBytesMax = Bytes, EarlyGroupBytesMin = 4,
        });
        await Task.WhenAll(Enumerable.Range(0, Groups).Select(i => TestLog.AppendAsync(writer, i, Bytes)));
        Assert.Equal(new LogPosition(0, Groups), writer.Confirmed);
    }

    /// <summary>A store answers the beginning of a group when it has the rest, and only so much is on its way at once.</summary>
    [Fact]
    public async Task Group_of_more_messages_than_are_sent_at_once_waits_for_no_second_try()
    {
        const int Entries = 300, AloneBytes = 4096;
        var writer = await OpenAsync(1, s_options with { StoreTimeMax = TimeSpan.FromMinutes(5), FileBlockBytesMax = AloneBytes });
        var group = Enumerable.Range(0, Entries).Select(i => (ReadOnlyMemory<byte>)TestLog.Entry(i, i % 2 == 0 ? 16 : AloneBytes));
        var placed = await writer.AppendBatchAsync([.. group], isRefusable: true, default);
        await placed[^1].Durable.WaitAsync(TimeSpan.FromSeconds(20));
        Assert.Equal(Enumerable.Range(0, Entries), await TestLog.ReadAsync(Start(), LogPosition.Beginning, writer.Confirmed));
    }

    [Fact]
    public async Task Delete_of_a_log_leaves_a_store_behind_that_does_not_answer()
    {
        Stores.Network = (id, store) => id == "store-2" ? new Held(store) { Deletes = Held.ForEver } : store;
        await TestLog.AppendAsync(await OpenAsync(1), 0);
        await _started[0].DeleteAsync(TestLog.Name, default).AsTask().WaitAsync(TimeSpan.FromSeconds(20));
        Assert.False(await _started[0].ExistsAsync(TestLog.Name, default));
    }

    /// <summary>
    /// A machine that is off refuses no call: each truncated segment would wait for it, and all of them longer than a visit may take.
    /// </summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Garbage_collection_waits_once_for_a_store_that_does_not_answer()
    {
        const int Segments = 10;
        var writer = await OpenAsync(1, s_options with
        {
            StoreTimeMax = TimeSpan.FromSeconds(1), SegmentBytesMax = 100, StoreGrace = TimeSpan.FromHours(1),
        });
        for (var i = 0; i < Segments; i++)
        {
            await TestLog.AppendAsync(writer, i, 60);
        }

        var asked = 0;
        Func<CancellationToken, Task> hangs = ct =>
        {
            Interlocked.Increment(ref asked);
            return Held.ForEver(ct);
        };
        Stores.Network = (id, store) => id == "store-2" ? new Held(store) { Reads = hangs, Deletes = hangs } : store;
        await _started[0].TruncateAsync(TestLog.Name, writer.Confirmed, default);
        await _started[0].CollectAsync(TestLog.Name, default);
        Assert.InRange(asked, 1, Segments / 2);
        var left = Assert.Single(await Stores[0].ListAsync(default)).Segments;
        Assert.Equal([writer.Confirmed.Segment], left);
    }

    /// <summary>Two of three without an entry prove that it was never acked: nobody at the tail waits for a third that hangs.</summary>
    [Fact]
    public async Task Place_that_two_stores_have_nothing_at_is_empty_without_the_third()
    {
        var asked = false;
        Stores.Network = (id, store) => id != "store-2" ? store : new Held(store)
        {
            Reads = ct =>
            {
                asked = true;
                return Held.ForEver(ct);
            },
        };
        var file = new ReplicaUnionFile(
            ReplicaSet.Of(2, ["store-0", "store-1", "store-2"]), new ReplicaId(TestLog.Name, 0),
            new StoreHealth(Stores, s_options, TimeProvider.System));
        Assert.Equal(0, await file.ReadAtAsync(0, new byte[10], default));
        Assert.False(asked);
    }

    [Fact]
    public async Task Stores_fence_the_writer_of_an_older_term()
    {
        var old = await OpenAsync(1);
        await TestLog.AppendAsync(old, 0);
        var next = await OpenAsync(2);
        await Expect.KindAsync(ErrorKind.Fenced, () => TestLog.AppendAsync(old, 1));
        await TestLog.AppendAsync(next, 2);
        Assert.Equal([0, 2], await TestLog.ReadAsync(Start(), LogPosition.Beginning, next.Confirmed));
    }

    private QuorumWoodpecker Start(WoodpeckerOptions? options = null, IObjectStore? objects = null)
    {
        var log = new QuorumWoodpecker(
            Stores, objects ?? _objects, null, new DeafMetaStore(Meta), options ?? s_options, TimeProvider.System, NoStations.Instance,
            $"writer-{++_writers}");
        _started.Add(log);
        return log;
    }

    private async Task<ILogWriter> OpenAsync(int term, WoodpeckerOptions? options = null)
    {
        var log = Start(options);
        if (term == 1)
        {
            await log.CreateAsync(TestLog.Name, default);
        }

        return await log.OpenWriterAsync(TestLog.Name, new Term(term), default);
    }

    /// <summary>A store that holds some calls up; whoever sent them may give them up.</summary>
    private sealed class Held(ILogStore store) : ILogStore
    {
        public static readonly Func<CancellationToken, Task> ForEver = static ct => Task.Delay(Timeout.Infinite, ct);

        public Func<CancellationToken, Task> Appends { get; init; } = static _ => Task.CompletedTask;

        public Func<CancellationToken, Task> Reads { get; init; } = static _ => Task.CompletedTask;

        public Func<CancellationToken, Task> Locates { get; init; } = static _ => Task.CompletedTask;

        public Func<CancellationToken, Task> Deletes { get; init; } = static _ => Task.CompletedTask;

        public ValueTask CreateAsync(ReplicaId replica, long epoch, CancellationToken ct) => store.CreateAsync(replica, epoch, ct);

        public async ValueTask AppendAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct)
        {
            await Appends(ct);
            await store.AppendAsync(replica, epoch, offset, blocks, ct);
        }

        public ValueTask<ReplicaEnd> FenceAsync(ReplicaId replica, long epoch, CancellationToken ct) =>
            store.FenceAsync(replica, epoch, ct);

        public ValueTask FinishAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct) =>
            store.FinishAsync(replica, epoch, offset, footer, ct);

        public async ValueTask<ReplicaBytes> ReadAsync(ReplicaId replica, long offset, int bytesMax, CancellationToken ct)
        {
            await Reads(ct);
            return await store.ReadAsync(replica, offset, bytesMax, ct);
        }

        public async ValueTask<ReplicaEnd> LocateAsync(ReplicaId replica, long entry, CancellationToken ct)
        {
            await Locates(ct);
            return await store.LocateAsync(replica, entry, ct);
        }

        public ValueTask RemoveAsync(ReplicaId replica, CancellationToken ct) => store.RemoveAsync(replica, ct);

        public async ValueTask RemoveBelowAsync(string log, long segment, CancellationToken ct)
        {
            await Deletes(ct);
            await store.RemoveBelowAsync(log, segment, ct);
        }
    }
}
