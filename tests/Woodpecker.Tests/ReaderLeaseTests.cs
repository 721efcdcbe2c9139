using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Metadata;
using MiniMilvus.Woodpecker.Reading;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>
/// Readings in other processes than the collector's (W12): they are held for as long as their process says so, and a silent one is given
/// up.
/// </summary>
public sealed class ReaderLeaseTests : IAsyncDisposable
{
    private static readonly CancellationToken Never = CancellationToken.None;
    private static readonly TimeSpan Lease = TimeSpan.FromSeconds(30);
    private static readonly string s_key = LogKeys.Reader(TestLog.Name, "reader");
    private readonly MemoryObjectStore _objects = new();
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);
    private readonly ManualTime _ownersTime = new();
    private readonly ManualTime _readersTime = new();
    private readonly List<ObjectWoodpecker> _processes = [];

    private static WoodpeckerOptions Options => TestLog.Small with
    {
        SegmentBytesMax = 1000, TailBytesMax = 0, ReadsAheadMax = 0, CollectionRetryInterval = TimeSpan.FromHours(1),
            ReaderLeaseTime = Lease,
    };

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            await process.DisposeAsync();
        }
    }

    [Fact]
    public async Task Expired_reader_lease_frees_its_segments_and_the_reader_is_told()
    {
        var (owner, writer) = await OwnAsync(_meta);
        await using var reading = Start(_meta, "reader", _readersTime)
            .ReadAsync(TestLog.Name, LogPosition.Beginning, writer.Confirmed, Never).GetAsyncEnumerator(Never);
        var read = new List<int>();
        Assert.True(await reading.MoveNextAsync());
        read.Add(TestLog.Number(reading.Current));
        await owner.TruncateAsync(TestLog.Name, new LogPosition(5, 0), Never);
        await owner.CollectAsync(TestLog.Name, Never);
        _ownersTime.Advance(Lease - TimeSpan.FromTicks(1));
        await owner.CollectAsync(TestLog.Name, Never);
        Assert.Equal(0, await FirstKeptAsync(owner));

        _ownersTime.Advance(TimeSpan.FromTicks(1));
        await owner.CollectAsync(TestLog.Name, Never);
        Assert.Equal(5, await FirstKeptAsync(owner));
        Assert.Null(await _meta.GetAsync(s_key, Never));

        // In order up to where it ends: it can be told "truncated", never something wrong.
        var told = await Assert.ThrowsAsync<MiniMilvusException>(async () =>
        {
            while (await reading.MoveNextAsync())
            {
                read.Add(TestLog.Number(reading.Current));
            }
        });
        Assert.Equal(ErrorKind.NotFound, told.Kind);
        Assert.Equal(Enumerable.Range(0, read.Count), read);
    }

    /// <summary>
    /// It held no lease while the writer was here too, and its caller rests: the next beat holds it, and so long the new owner takes
    /// nothing away.
    /// </summary>
    [Fact]
    public async Task Reader_beside_a_writer_that_moved_keeps_its_unread_segments()
    {
        var (old, first) = await OwnAsync(_meta, _readersTime);
        await using var reading = old.ReadAsync(TestLog.Name, LogPosition.Beginning, first.Confirmed, Never).GetAsyncEnumerator(Never);
        Assert.True(await reading.MoveNextAsync());

        var owner = Start(_meta, "next owner", _ownersTime);
        var writer = await owner.OpenWriterAsync(TestLog.Name, new Term(2), Never);
        await owner.TruncateAsync(TestLog.Name, writer.Confirmed, Never);
        await owner.CollectAsync(TestLog.Name, Never);
        Assert.Equal(0, await FirstKeptAsync(owner));
        var late = await first.EnqueueAsync(TestLog.Entry(99), Never);
        await Assert.ThrowsAsync<MiniMilvusException>(() => late.Durable);
        await first.Stopped;
        await _readersTime.DueWithinAsync(Lease / 3);
        _readersTime.Advance(Lease / 3);
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        while (await _meta.GetAsync(LogKeys.Reader(TestLog.Name, "owner"), Never) is null)
        {
            await Task.Delay(5, limit.Token);
        }

        _ownersTime.Advance(Lease);
        await owner.CollectAsync(TestLog.Name, Never);
        Assert.Equal(0, await FirstKeptAsync(owner));

        var read = new List<int> { TestLog.Number(reading.Current) };
        while (await reading.MoveNextAsync())
        {
            read.Add(TestLog.Number(reading.Current));
        }

        Assert.Equal(Enumerable.Range(0, 60), read);
    }

    [Fact]
    public async Task Live_reader_lease_keeps_unread_segments_and_frees_read_ones()
    {
        var (owner, writer) = await OwnAsync(_meta);
        var reading = Start(_meta, "reader", _readersTime).ReadAsync(TestLog.Name, LogPosition.Beginning, writer.Confirmed, Never)
            .GetAsyncEnumerator(Never);
        Assert.True(await reading.MoveNextAsync());
        await owner.TruncateAsync(TestLog.Name, writer.Confirmed, Never);
        var stands = 0L;
        for (var round = 0; round < 4; round++)
        {
            // What it says names the oldest segment that it still needs.
            await RenewedAsync();
            await owner.CollectAsync(TestLog.Name, Never);
            _ownersTime.Advance(Lease - TimeSpan.FromTicks(1)); // the collector may look at any time, by itself too
            Assert.Equal(stands, await FirstKeptAsync(owner));
            while (reading.Current.Position.Segment == stands)
            {
                Assert.True(await reading.MoveNextAsync());
            }

            stands = reading.Current.Position.Segment;
        }

        await reading.DisposeAsync();
        await RenewedAsync();
        Assert.Null(await _meta.GetAsync(s_key, Never));
        await owner.CollectAsync(TestLog.Name, Never);
        Assert.Equal(writer.Confirmed.Segment, await FirstKeptAsync(owner));
    }

    [Fact]
    public async Task Reader_survives_a_metadata_outage_of_half_a_lease()
    {
        var watched = new WatchedMeta();
        var (owner, writer) = await OwnAsync(watched);
        await using var reading = Start(watched, "reader", _readersTime)
            .ReadAsync(TestLog.Name, LogPosition.Beginning, writer.Confirmed, Never).GetAsyncEnumerator(Never);
        Assert.True(await reading.MoveNextAsync());
        await owner.TruncateAsync(TestLog.Name, writer.Confirmed, Never);
        await owner.CollectAsync(TestLog.Name, Never);
        var said = (await watched.GetAsync(s_key, Never))!.ModRevision;

        watched.Refused = s_key;
        await PassAsync(Lease / 2, () => Task.FromResult(false));
        Assert.True(watched.RefusedWrites > 0, "expected a renewal while metadata were away");
        _ownersTime.Advance(Lease / 2);
        watched.Refused = null;
        await PassAsync(Lease / 2, async () => (await watched.GetAsync(s_key, Never))!.ModRevision > said);
        Assert.True((await watched.GetAsync(s_key, Never))!.ModRevision > said, "expected the reader to hold its lease again");

        await owner.CollectAsync(TestLog.Name, Never);
        _ownersTime.Advance(Lease - TimeSpan.FromTicks(1));
        await owner.CollectAsync(TestLog.Name, Never);
        Assert.Equal(0, await FirstKeptAsync(owner));

        async Task PassAsync(TimeSpan time, Func<Task<bool>> isOver)
        {
            for (var passed = TimeSpan.Zero; passed < time && !await isOver(); passed += TimeSpan.FromSeconds(1))
            {
                await _readersTime.DueWithinAsync(Lease / 3);
                _readersTime.Advance(TimeSpan.FromSeconds(1));
            }
        }
    }

    [Fact]
    public async Task Read_that_begins_during_garbage_collection_never_enters_a_deleted_segment()
    {
        var watched = new WatchedMeta();
        var (owner, writer) = await OwnAsync(watched);
        watched.Stall(s_key, async () =>
        {
            // It has seen that nothing was truncated, and has not yet said what it reads.
            await owner.TruncateAsync(TestLog.Name, new LogPosition(5, 0), Never);
            await owner.CollectAsync(TestLog.Name, Never);
            Assert.Equal(5, await FirstKeptAsync(owner));
        });
        var left = await TestLog.ReadAsync(Start(watched, "reader", _readersTime), LogPosition.Beginning, writer.Confirmed);
        Assert.Equal(await TestLog.ReadAsync(owner, new LogPosition(5, 0), writer.Confirmed), left);
        Assert.NotEmpty(left);
    }

    [Fact]
    public async Task New_reader_of_an_older_segment_waits_until_the_renewal_that_covers_it_is_stored()
    {
        var (watched, logs) = (new WatchedMeta(), new LocalLogs());
        var (owner, _) = await OwnAsync(watched);
        var metadata = new LogMetadata(watched, Options, _readersTime, "reader");
        await using var leases = new ReaderLeases(metadata, logs, Options, _readersTime);
        await leases.LeaseAsync(TestLog.Name, segment: 5, Never);
        await using var reader = new LogReader(TestLog.Name, owner.Backend, metadata, logs, leases, Options, _readersTime);
        logs.AddReader(TestLog.Name, reader);
        var hadToWait = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var leasing = Task.CompletedTask;
        watched.Stall(s_key, () =>
        {
            leasing = leases.LeaseAsync(TestLog.Name, reader.Segment, Never).AsTask();
            hadToWait.SetResult(!leasing.IsCompleted);
            return Task.CompletedTask;
        });

        leases.StartRenewing();
        await _readersTime.DueWithinAsync(Lease / 3);
        _readersTime.Advance(Lease / 3);

        Assert.True(await hadToWait.Task.WaitAsync(TimeSpan.FromSeconds(30)));
        await leasing.WaitAsync(TimeSpan.FromSeconds(30));
    }

    [Fact]
    public async Task Readers_beside_the_writer_need_no_leases()
    {
        var (owner, writer) = await OwnAsync(_meta);
        await TestLog.ReadAsync(owner, LogPosition.Beginning, writer.Confirmed);
        Assert.Empty((await _meta.RangeAsync(LogKeys.Readers(TestLog.Name), Never)).Entries);
    }

    private ObjectWoodpecker Start(IMetaStore meta, string name, TimeProvider time)
    {
        var process = new ObjectWoodpecker(
            _objects, meta is MemoryMetaStore ? new DeafMetaStore(meta) : meta, Options, time, NoStations.Instance, name);
        _processes.Add(process);
        return process;
    }

    private async Task<(ObjectWoodpecker Owner, ILogWriter Writer)> OwnAsync(IMetaStore meta, TimeProvider? time = null)
    {
        var owner = Start(meta, "owner", time ?? _ownersTime);
        await owner.CreateAsync(TestLog.Name, Never);
        var writer = await owner.OpenWriterAsync(TestLog.Name, new Term(1), Never);
        for (var i = 0; i < 60; i++)
        {
            await TestLog.AppendAsync(writer, i, 100);
        }

        Assert.True(writer.Confirmed.Segment > 6, $"rolled to {writer.Confirmed}");
        return (owner, writer);
    }

    private static async Task<long> FirstKeptAsync(ObjectWoodpecker log) =>
        (await log.Backend.ListSegmentsAsync(TestLog.Name, long.MaxValue, Never))[0];

    /// <summary>The reader's process says again what it needs, or that it needs nothing any more.</summary>
    private async Task RenewedAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var from = (await _meta.RangeAsync("none", Never)).Revision + 1;
        await _readersTime.DueWithinAsync(Lease / 3).WaitAsync(limit.Token);
        await using var changes = _meta.WatchAsync(s_key, from, limit.Token).GetAsyncEnumerator(limit.Token);
        Assert.True(await changes.MoveNextAsync());
        _readersTime.Advance(Lease / 3);
        while (changes.Current.Events.IsEmpty)
        {
            Assert.True(await changes.MoveNextAsync());
        }
    }
}
