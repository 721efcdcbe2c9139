using System.Collections;
using System.Diagnostics.Metrics;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>
/// Memory and disk that run short: appends of all logs of a process are slowed, then refused, and go on by themselves. By a clock that is
/// moved by hand.
/// </summary>
public sealed class WriteAdmissionTests
{
    private const int EntryBytes = 1024;
    private const int EntriesMax = 64;
    private static readonly CancellationToken Never = CancellationToken.None;
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private static readonly WoodpeckerOptions Options = TestLog.Small with
    {
        UnackedBytesMax = EntriesMax * EntryBytes, UnackedSlowFrom = 0.5, AppendDelayMax = TimeSpan.FromSeconds(1), DiskSlowBytes = 0,
    };

    [Fact]
    public async Task Unacked_bytes_of_all_writers_are_bounded_and_more_is_refused()
    {
        var world = new World(Options with { AppendDelayMax = TimeSpan.Zero });
        var (one, other) = (await world.OpenAsync("one"), await world.OpenAsync("other"));
        var release = world.HoldFlushes();
        var taken = new List<PendingAppend>();
        for (var i = 0; i < EntriesMax; i++)
        {
            taken.Add(await (i % 2 == 0 ? one : other).EnqueueAsync(TestLog.Entry(i, EntryBytes), Never));
        }

        Assert.Equal(Options.UnackedBytesMax, world.Log.Admission.UnackedBytes);
        foreach (var full in new[] { one, other })
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(
                () => full.EnqueueAsync(TestLog.Entry(-1, EntryBytes), Never).AsTask());
            Assert.Equal((ErrorKind.Unavailable, ErrorReason.RateLimited, true), (error.Kind, error.Reason, error.IsRetriable));
            Assert.Contains($"log '{full.Log}': expected at most {Options.UnackedBytesMax} bytes", error.Message, StringComparison.Ordinal);
            Assert.Contains($"found {Options.UnackedBytesMax} and an entry of {EntryBytes}", error.Message, StringComparison.Ordinal);
            var batch = await Assert.ThrowsAsync<MiniMilvusException>(
                () => full.AppendBatchAsync([TestLog.Entry(-1), TestLog.Entry(-2)], isRefusable: true, Never).AsTask());
            Assert.Equal(ErrorReason.RateLimited, batch.Reason);
            Assert.Null(full.Failure);
        }

        // What must not be refused counts nevertheless.
        taken.AddRange(await one.AppendBatchAsync([TestLog.Entry(EntriesMax, EntryBytes)], isRefusable: false, Never));
        Assert.Equal(Options.UnackedBytesMax + EntryBytes, world.Log.Admission.UnackedBytes);

        release.SetResult();
        await Task.WhenAll(taken.Select(t => t.Durable)).WaitAsync(Patience);
        await (await one.EnqueueAsync(TestLog.Entry(1, EntryBytes), Never)).Durable.WaitAsync(Patience);
        await (await other.EnqueueAsync(TestLog.Entry(1, EntryBytes), Never)).Durable.WaitAsync(Patience);
        await world.Log.DisposeAsync();
        Assert.Equal(0, world.Log.Admission.UnackedBytes);
    }

    [Fact]
    public async Task Appends_are_delayed_in_proportion_above_the_low_mark()
    {
        var world = new World(Options);
        var writer = await world.OpenAsync("log");
        var release = world.HoldFlushes();
        var taken = new List<PendingAppend>();
        for (var i = 0; i < EntriesMax / 2; i++)
        {
            var atOnce = writer.EnqueueAsync(TestLog.Entry(i, EntryBytes), Never);
            Assert.True(atOnce.IsCompletedSuccessfully, $"entry {i} is below the low mark");
            taken.Add(await atOnce);
        }

        for (var over = 1; over <= EntriesMax / 2; over++)
        {
            var slowed = writer.EnqueueAsync(TestLog.Entry(taken.Count, EntryBytes), Never);
            var delay = Options.AppendDelayMax * over / (EntriesMax / 2);
            Assert.False(slowed.IsCompleted);
            world.Time.Advance(delay - TimeSpan.FromMilliseconds(1));
            Assert.False(slowed.IsCompleted, $"entry {taken.Count} came before its {delay}");
            world.Time.Advance(TimeSpan.FromMilliseconds(1));
            taken.Add(await slowed.AsTask().WaitAsync(Patience));
        }

        Assert.Equal(Enumerable.Range(0, EntriesMax), taken.Select(t => (int)t.Position.Entry));
        release.SetResult();
        await Task.WhenAll(taken.Select(t => t.Durable)).WaitAsync(Patience);
        await world.HoldsAsync(0);
        Assert.True(writer.EnqueueAsync(TestLog.Entry(taken.Count, EntryBytes), Never).AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Delayed_append_keeps_its_position_if_its_wait_is_cancelled()
    {
        var world = new World(Options);
        var writer = await world.OpenAsync("log");
        var release = world.HoldFlushes();
        for (var i = 0; i < EntriesMax / 2; i++)
        {
            await writer.EnqueueAsync(TestLog.Entry(i, EntryBytes), Never);
        }

        using var impatient = new CancellationTokenSource();
        var slowed = writer.EnqueueAsync(TestLog.Entry(EntriesMax / 2, EntryBytes), impatient.Token).AsTask();
        var admission = writer.AdmitAsync(impatient.Token).AsTask();
        Assert.False(slowed.IsCompleted || admission.IsCompleted);
        impatient.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => admission.WaitAsync(Patience));
        var pending = await slowed.WaitAsync(Patience);
        Assert.Equal(EntriesMax / 2, pending.Position.Entry);
        release.SetResult();
        await pending.Durable.WaitAsync(Patience);
    }

    [Fact]
    public async Task Cancelled_and_failed_appends_release_their_memory()
    {
        var world = new World(Options with { QueueEntriesMax = 2 });
        var writer = await world.OpenAsync("log");
        var release = world.HoldFlushes();
        var taken = await writer.EnqueueAsync(TestLog.Entry(0, EntryBytes), Never);
        await writer.EnqueueAsync(TestLog.Entry(1, EntryBytes), Never);
        using var impatient = new CancellationTokenSource();
        var abandoned = writer.EnqueueAsync(TestLog.Entry(2, EntryBytes), impatient.Token).AsTask();
        var waiting = writer.EnqueueAsync(TestLog.Entry(3, EntryBytes), Never).AsTask();
        Assert.Equal(4 * EntryBytes, world.Log.Admission.UnackedBytes);
        impatient.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => abandoned);
        Assert.Equal(3 * EntryBytes, world.Log.Admission.UnackedBytes);

        release.SetException(new IOException("the flush failed"));
        await Assert.ThrowsAsync<MiniMilvusException>(() => taken.Durable.WaitAsync(Patience));
        await Assert.ThrowsAsync<MiniMilvusException>(() => waiting.WaitAsync(Patience));
        await writer.Stopped.WaitAsync(Patience);
        Assert.Equal(0, world.Log.Admission.UnackedBytes);
    }

    [Fact]
    public async Task Batch_gets_adjacent_positions_or_none()
    {
        var world = new World(Options with { EntryBytesMax = EntryBytes });
        var writer = await world.OpenAsync("log");
        var tooLarge = await Assert.ThrowsAsync<MiniMilvusException>(
            () => writer.AppendBatchAsync([TestLog.Entry(0), TestLog.Entry(1, EntryBytes + 1)], isRefusable: true, Never).AsTask());
        Assert.Equal(ErrorReason.MessageTooLarge, tooLarge.Reason);

        await Task.WhenAll(Enumerable.Range(0, 20).Select(batch => Task.Run(async () =>
        {
            var placed = await writer.AppendBatchAsync(
                [.. Enumerable.Range(0, 3).Select(i => TestLog.Entry((3 * batch) + i))], isRefusable: true, Never);
            Assert.Equal([0, 1, 2], placed.Select(p => p.Position.Entry - placed[0].Position.Entry));
            await placed[^1].Durable.WaitAsync(Patience);
        })));
        Assert.Equal(60, writer.Confirmed.Entry);
    }

    /// <summary>S10: a transaction without one of its messages would be committed all the same.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Batch_enters_the_log_whole_if_its_caller_gives_up_while_it_waits_for_room(bool givesUpBetweenEntries)
    {
        var world = new World(Options with { QueueBytesMax = EntryBytes });
        var writer = await world.OpenAsync("log");
        var release = world.HoldFlushes();
        using var impatient = new CancellationTokenSource();
        var batch = new Interrupted(
            [TestLog.Entry(0), TestLog.Entry(1), TestLog.Entry(2, EntryBytes), TestLog.Entry(3)],
            givesUpBetweenEntries ? impatient.Cancel : () => { });
        var placing = writer.AppendBatchAsync(batch, isRefusable: true, impatient.Token).AsTask();
        impatient.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => placing);
        Assert.Equal(batch.Sum(e => e.Length), world.Log.Admission.UnackedBytes);

        release.SetResult();
        await TestLog.AppendAsync(writer, 4);
        var found = new List<int>();
        await foreach (var entry in world.Log.ReadAsync("log", LogPosition.Beginning, writer.Confirmed, Never))
        {
            found.Add(TestLog.Number(entry));
        }

        Assert.Equal([0, 1, 2, 3, 4], found);
        await world.HoldsAsync(0);
    }

    [Fact]
    public async Task Appends_to_a_filling_disk_are_delayed_then_refused_and_resume_when_space_is_free()
    {
        var options = Options with { DiskFreeBytesMin = 256 * 1024, DiskSlowBytes = 512 * 1024, DiskSpaceLookInterval = TimeSpan.Zero };
        var world = new World(options, capacityBytes: 1024 * 1024);
        var files = world.Disk.Mount();
        var writer = await world.OpenAsync("log");
        Assert.True(writer.EnqueueAsync(TestLog.Entry(0), Never).AsTask().IsCompletedSuccessfully);

        await using (var filler = await files.OpenAsync("filler", DiskOpenMode.CreateNew, Never))
        {
            await filler.WriteAtAsync(0, new byte[500 * 1024], Never);
            var (free, total) = files.Space();
            Assert.InRange(options.DiskPressure(free, total), 0.3, 0.7);
            var slowed = writer.EnqueueAsync(TestLog.Entry(1), Never);
            Assert.False(slowed.IsCompleted);
            world.Time.Advance(options.AppendDelayMax * 0.3);
            Assert.False(slowed.IsCompleted);
            world.Time.Advance(options.AppendDelayMax * 0.4);
            await (await slowed.AsTask().WaitAsync(Patience)).Durable.WaitAsync(Patience);

            await filler.WriteAtAsync(500 * 1024, new byte[270 * 1024], Never);
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => writer.EnqueueAsync(TestLog.Entry(2), Never).AsTask());
            Assert.Equal((ErrorReason.DiskFull, true), (error.Reason, error.IsRetriable));
            Assert.Contains($"expected at least {options.DiskFreeBytesMin} bytes free", error.Message, StringComparison.Ordinal);
        }

        await files.DeleteFileAsync("filler", Never);
        Assert.Null(writer.Failure);
        Assert.True(writer.EnqueueAsync(TestLog.Entry(2), Never).AsTask().IsCompletedSuccessfully);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Metrics_show_unacked_bytes_and_delayed_and_refused_appends()
    {
        using var listener = new MeterListener();
        var found = new Dictionary<string, double>();
        void Record(Instrument instrument, double value)
        {
            lock (found)
            {
                found[instrument.Name] = Math.Max(value, found.GetValueOrDefault(instrument.Name));
            }
        }

        listener.InstrumentPublished = (instrument, l) =>
        {
            if (instrument.Meter.Name == "MiniMilvus.Woodpecker")
            {
                l.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((i, v, _, _) => Record(i, v));
        listener.SetMeasurementEventCallback<double>((i, v, _, _) => Record(i, v));
        listener.Start();
        var world = new World(Options with { AppendDelayMax = TimeSpan.FromTicks(1) });
        var writer = await world.OpenAsync("log");
        var release = world.HoldFlushes();
        for (var i = 0; i < EntriesMax; i++)
        {
            _ = writer.EnqueueAsync(TestLog.Entry(i, EntryBytes), Never).AsTask();
        }

        await Assert.ThrowsAsync<MiniMilvusException>(() => writer.EnqueueAsync(TestLog.Entry(-1, EntryBytes), Never).AsTask());
        listener.RecordObservableInstruments();
        lock (found)
        {
            Assert.True(found["minimilvus_woodpecker_unacked_bytes"] >= Options.UnackedBytesMax);
            Assert.Equal(1, found["minimilvus_woodpecker_memory_pressure"]);
            Assert.Equal(1, found["minimilvus_woodpecker_refused_appends"]);
            Assert.Equal(1, found["minimilvus_woodpecker_slowed_appends"]);
            Assert.Contains("minimilvus_woodpecker_disk_pressure", found.Keys);
        }

        release.SetResult();
    }

    /// <summary>Entries that are looked through once, to be checked, and then again: now something happens before the third.</summary>
    private sealed class Interrupted(byte[][] entries, Action interrupt) : IReadOnlyList<ReadOnlyMemory<byte>>
    {
        private int _walks;

        public int Count => entries.Length;

        public ReadOnlyMemory<byte> this[int index] => entries[index];

        public IEnumerator<ReadOnlyMemory<byte>> GetEnumerator()
        {
            var walk = ++_walks;
            for (var i = 0; i < entries.Length; i++)
            {
                if ((walk, i) == (2, 2))
                {
                    interrupt();
                }

                yield return entries[i];
            }
        }

        IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();
    }

    [Fact]
    public async Task Disk_that_fills_while_a_flush_hangs_is_noticed_with_the_next_group()
    {
        const int entriesOfGroup = 8;
        var options = Options with
        {
            DiskFreeBytesMin = 256 * 1024, DiskSpaceLookInterval = TimeSpan.Zero, GroupBytesMax = entriesOfGroup * EntryBytes,
            BlockBytesMax = entriesOfGroup * EntryBytes, AppendDelayMax = TimeSpan.Zero,
        };
        var world = new World(options, capacityBytes: 1024 * 1024);
        var writer = await world.OpenAsync("log");
        var release = world.HoldFlushes();
        await AppendAsync(entriesOfGroup / 2);
        await using var filler = await world.Disk.Mount().OpenAsync("filler", DiskOpenMode.CreateNew, Never);
        await filler.WriteAtAsync(0, new byte[800 * 1024], Never);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => AppendAsync(entriesOfGroup + 1));
        Assert.Equal(ErrorReason.DiskFull, error.Reason);
        await Assert.ThrowsAsync<MiniMilvusException>(() => AppendAsync(1));
        release.SetResult();

        async Task AppendAsync(int count)
        {
            for (var i = 0; i < count; i++)
            {
                await writer.EnqueueAsync(TestLog.Entry(i, EntryBytes), Never);
            }
        }
    }

    private sealed class World(WoodpeckerOptions options, long capacityBytes = 1L << 40)
    {
        private LocalWoodpecker? _log;

        public ManualTime Time { get; } = new();

        public SimulatedDisk Disk { get; } = new(TimeProvider.System, 1, capacityBytes);

        public LocalWoodpecker Log => _log ??= new LocalWoodpecker(
            Disk.Mount(), new DeafMetaStore(new MemoryMetaStore(Time)), options, Time, NoStations.Instance, "writer");

        public async Task<ILogWriter> OpenAsync(string name)
        {
            await Log.CreateAsync(name, Never);
            return await Log.OpenWriterAsync(name, new Term(1), Never);
        }

        /// <summary>Nothing becomes durable until it is told to, or fails.</summary>
        public TaskCompletionSource HoldFlushes()
        {
            var release = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Disk.OnStep = step => step.Kind == DiskStepKind.Flush ? new DiskFault.Held(release.Task) : null;
            return release;
        }

        /// <summary>Room returns right after the ack.</summary>
        public async Task HoldsAsync(long bytes)
        {
            using var limit = new CancellationTokenSource(Patience);
            while (Log.Admission.UnackedBytes != bytes)
            {
                limit.Token.ThrowIfCancellationRequested();
                await Task.Yield();
            }
        }
    }
}
