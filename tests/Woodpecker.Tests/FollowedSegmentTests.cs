using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.Backends;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Local;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>
/// A writer whose segment is better followed by another, with entries that are not in a group on its way yet. All runs on one thread, so a
/// loop that goes round without a pause would never let the test go on; the segment counts its looks and ends it.
/// </summary>
public sealed class FollowedSegmentTests
{
    private static readonly TimeSpan s_interval = TimeSpan.FromMilliseconds(200);
    private readonly ManualTime _time = new();
    private readonly SimulatedDisk _disk = new(TimeProvider.System, 1);
    private readonly Wish _wish = new();

    [Fact]
    public void Group_that_waits_for_its_time_is_waited_for_and_then_the_next_segment_begins() => Pump.Run(async () =>
    {
        await using var log = Start(TestLog.Small with { FlushBudget = 0 });
        await using var writer = await OpenAsync(log);
        await TestLog.AppendAsync(writer, 0);
        var second = await writer.EnqueueAsync(TestLog.Entry(1), default);
        await WishAsync();
        Assert.False(second.Durable.IsCompleted);
        _time.Advance(s_interval);
        await second.Durable;
        _time.Advance(s_interval);
        Assert.Equal(new LogPosition(1, 0), await TestLog.AppendAsync(writer, 2));
        Assert.InRange(_wish.Looks, 1, 10);
    });

    [Fact]
    public void Writer_that_is_closed_while_entries_wait_for_room_makes_them_durable() => Pump.Run(async () =>
    {
        await using var log = Start(TestLog.Small with { QueueEntriesMax = 1, FlushBudget = 0 });
        var writer = await OpenAsync(log);
        var flushed = new TaskCompletionSource();
        _disk.OnStep = step => step.Kind == DiskStepKind.Flush ? new DiskFault.Held(flushed.Task) : null;
        var first = await writer.EnqueueAsync(TestLog.Entry(0), default);
        var waiting = Enumerable.Range(1, 3).Select(i => writer.EnqueueAsync(TestLog.Entry(i), default).AsTask()).ToList();
        await WishAsync();
        var closed = writer.DisposeAsync().AsTask();
        Assert.All(waiting, w => Assert.False(w.IsCompleted));
        _disk.OnStep = null;
        flushed.SetResult();
        await closed;
        await first.Durable;
        foreach (var entry in waiting)
        {
            await (await entry).Durable;
        }

        Assert.Equal([0, 1, 2, 3], await TestLog.ReadAsync(log, LogPosition.Beginning, writer.Confirmed));
        Assert.InRange(_wish.Looks, 1, 20);
    });

    private static async Task<ILogWriter> OpenAsync(FollowedLog log)
    {
        await log.CreateAsync(TestLog.Name, default);
        return await log.OpenWriterAsync(TestLog.Name, new Term(1), default);
    }

    /// <summary>From now on the first segment is to be followed, and the writer has had its turns to see it.</summary>
    private async Task WishAsync()
    {
        _wish.Comes.SetResult();
        for (var turn = 0; turn < 50; turn++)
        {
            await Task.Yield();
        }
    }

    private FollowedLog Start(WoodpeckerOptions options) =>
        new(_disk.Mount(), new DeafMetaStore(new MemoryMetaStore(TimeProvider.System)), options, _time, _wish);

    /// <summary>Of the first segment, to be followed.</summary>
    private sealed class Wish
    {
        public TaskCompletionSource Comes { get; } = new();

        /// <summary>How often the writer looked since.</summary>
        public int Looks { get; private set; }

        public Task Look() => Comes.Task.IsCompleted && ++Looks > 1_000
            ? throw new InvalidOperationException("the writer looks again and again, without a pause")
            : Comes.Task;
    }

    private sealed class FollowedLog(IDisk disk, IMetaStore meta, WoodpeckerOptions options, TimeProvider time, Wish wish)
        : WoodpeckerEngine(new LogMetadata(meta, options, time, "writer"),
            metadata => new Backend(new LocalBackend(disk, metadata, options, time), wish), options, time, NoStations.Instance, null);

    /// <summary>A folder whose small groups wait for their time, as those of a bucket.</summary>
    private sealed class Backend(ILogBackend inner, Wish wish) : ILogBackend
    {
        public int GroupsInFlightMax => inner.GroupsInFlightMax;
        public int EarlyGroupBytesMin => inner.EarlyGroupBytesMin;
        public TimeSpan GroupInterval => s_interval;
        public int BlockBytesMax => inner.BlockBytesMax;
        public DiskHeadroom Headroom => inner.Headroom;

        public async ValueTask<ISegmentWriter> CreateSegmentAsync(
            string log, long segment, Term epoch, IEpochGuard guard, CancellationToken ct)
        {
            var writer = await inner.CreateSegmentAsync(log, segment, epoch, guard, ct);
            return segment == 0 ? new Segment(writer, wish) : writer;
        }

        public ValueTask<IEpochGuard> FenceAsync(string log, LogRecord logRecord, CancellationToken ct) =>
            inner.FenceAsync(log, logRecord, ct);

        public ValueTask<long> RecoverSegmentAsync(
            string log, LogSegmentRecord segment, Term epoch, IEpochGuard guard, CancellationToken ct) =>
            inner.RecoverSegmentAsync(log, segment, epoch, guard, ct);

        public ValueTask<ISegmentReader?> OpenSegmentAsync(string log, LogSegmentRecord segment, CancellationToken ct) =>
            inner.OpenSegmentAsync(log, segment, ct);

        public ValueTask<bool> SegmentExistsAsync(string log, long segment, CancellationToken ct) =>
            inner.SegmentExistsAsync(log, segment, ct);

        public ValueTask DeleteSegmentAsync(string log, long segment, CancellationToken ct) => inner.DeleteSegmentAsync(log, segment, ct);

        public ValueTask<long> GetSegmentSizeAsync(string log, long segment, CancellationToken ct) =>
            inner.GetSegmentSizeAsync(log, segment, ct);

        public ValueTask<IReadOnlyList<long>> ListSegmentsAsync(string log, long below, CancellationToken ct) =>
            inner.ListSegmentsAsync(log, below, ct);

        public ValueTask DeleteLogAsync(DeletedLog log, CancellationToken ct) => inner.DeleteLogAsync(log, ct);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }

    private sealed class Segment(ISegmentWriter inner, Wish wish) : ISegmentWriter
    {
        public Task? RolloverRequested => wish.Look();

        public ValueTask WriteAsync(IReadOnlyList<EncodedBlock> blocks, CancellationToken ct) => inner.WriteAsync(blocks, ct);

        public ValueTask FlushAsync(CancellationToken ct) => inner.FlushAsync(ct);

        public ValueTask FinishAsync(BlockHeader footer, CancellationToken ct) => inner.FinishAsync(footer, ct);

        public ValueTask DisposeAsync() => inner.DisposeAsync();
    }
}
