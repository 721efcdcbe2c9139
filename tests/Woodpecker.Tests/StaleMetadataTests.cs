using MiniMilvus.Conformance.Support;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Metadata;
using static MiniMilvus.Woodpecker.Tests.TestLog;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>Metadata that is older than the log's data is rejected (D2) and deletes nothing (D1).</summary>
public sealed class StaleMetadataTests : IAsyncDisposable
{
    private readonly SimulatedDisk _disk = new(TimeProvider.System, seed: 1);
    private readonly MemoryObjectStore _objects = new();
    private readonly List<IWoodpecker> _started = [];

    public static TheoryData<string> Backends => ["local", "objects", "lock", "quorum"];

    private TestStores Stores { get; } = new(3, Small, TimeProvider.System);

    private MemoryMetaStore Current { get; } = new(TimeProvider.System);

    public async ValueTask DisposeAsync()
    {
        foreach (var log in _started)
        {
            await log.DisposeAsync();
        }

        await Stores.DisposeAsync();
    }

    [Theory]
    [MemberData(nameof(Backends))]
    public async Task Older_metadata_is_rejected_and_the_current_metadata_still_opens(string backend)
    {
        await Start(backend, Current).CreateAsync(Name, default);
        var copies = new List<IMetaStore>();
        for (var term = 1; term <= 2; term++)
        {
            copies.Add(await CopyAsync());
            await using var writer = await OpenAsync(backend, Current, term);
            await AppendAsync(writer, 2 * term);
            copies.Add(await CopyAsync());
            await AppendAsync(writer, (2 * term) + 1, bytes: 5000); // Starts the next segment.
        }

        foreach (var copy in copies)
        {
            await RequireRejectedAsync(backend, copy, "in storage");
        }

        Assert.Null(await FindAsync(Current));
        var last = await OpenAsync(backend, Current, 3);
        Assert.Equal([2, 3, 4, 5], await ReadAsync(_started[^1], default, last.Confirmed));
    }

    [Theory]
    [InlineData("local")]
    [InlineData("objects")]
    public async Task Log_without_metadata_is_not_created_again(string backend)
    {
        var empty = await CopyAsync();
        await AppendAsync(await CreateAsync(backend), 1);
        await Expect.KindAsync(ErrorKind.Corrupted, async () => await Start(backend, empty).CreateAsync(Name, default));
        await RequireRejectedAsync(backend, empty, "no record");
    }

    [Fact]
    public async Task Older_lock_does_not_cut_off_acknowledged_entries()
    {
        var writer = await CreateAsync("lock");
        await AppendAsync(writer, 0);
        var copy = await CopyAsync();
        await AppendAsync(writer, 1);
        await AppendAsync(writer, 2);
        await RequireRejectedAsync("lock", copy, "confirmed entries up to 0/2");
    }

    [Fact]
    public async Task Segment_that_was_sealed_since_is_not_recovered_as_empty()
    {
        await AppendAsync(await CreateAsync("objects"), 0);
        var copy = await CopyAsync();
        await Start("objects", Current, Small with { CompactsSegments = true }).OpenWriterAsync(Name, new Term(2), default);
        await Current.WatchAsync(LogKeys.Segment(Name, 0), 2, default).SelectMany(batch => batch.Events.AsEnumerable())
            .FirstAsync(e => RecordJson.ReadSegment("", e.Entry.Value.Span).SealedAs is not null);
        await RequireRejectedAsync("objects", copy, "a sealed copy of segment 0");
    }

    [Fact]
    public async Task Higher_epoch_is_detected_without_a_later_segment()
    {
        await CreateAsync("local");
        var copy = await CopyAsync();
        await OpenAsync("local", Current, 2);
        await _disk.Mount().DeleteFileAsync(Simulated.SegmentPath(1), default);
        await RequireRejectedAsync("local", copy, "term 2 in storage");
    }

    [Fact]
    public async Task Segment_that_was_fenced_but_never_created_is_detected_with_one_store_down()
    {
        await CreateAsync("quorum");
        await Stores[1].FenceAsync(new(Name, 1), 3, default);
        await Stores[2].FenceAsync(new(Name, 1), 3, default);
        Stores.Kill(1);
        await RequireRejectedAsync("quorum", await CopyAsync(), "segment 1");
        Stores.Start(1);
    }

    [Fact]
    public async Task Rollover_does_not_overwrite_a_segment_written_under_other_metadata()
    {
        var writer = await CreateAsync("local");
        await AppendAsync(writer, 0);
        var other = await OpenAsync("local", await CopyAsync(), 2);
        await AppendAsync(other, 1);
        await Assert.ThrowsAsync<MiniMilvusException>(() => AppendAsync(writer, 2, bytes: 5000));
        Assert.Equal([0, 1], await ReadAsync(_started[^1], default, other.Confirmed));
    }

    [Fact]
    public async Task Writer_that_advances_during_the_check_raises_no_alarm()
    {
        var writer = await CreateAsync("local");
        await AppendAsync(writer, 0);
        var disk = new DelayedListing(_disk.Mount(), () => AppendAsync(writer, 1, bytes: 5000));
        Assert.Null(await StaleLogMetadata.FindAsync(Current, _objects, disk, findsUnknown: true, default));
        Assert.Equal(new LogPosition(1, 1), writer.Confirmed);
    }

    [Fact]
    public async Task Log_store_keeps_unknown_replicas_until_their_deletion_is_recorded()
    {
        await Stores[0].CreateAsync(new(Name, 0), 1, default);
        var sweep = new ReplicaSweep(Stores[0], Current);
        Assert.Equal(1, await sweep.RunAsync(default));

        await CreateAsync("local");
        await OpenAsync("local", Current, 2);
        await Current.TransactAsync([], [new MetaOperation.Delete(LogKeys.Segment(Name, 0))], default);
        Assert.Equal(1, await sweep.RunAsync(default));

        await _started[^1].DeleteAsync(Name, default);
        Assert.Equal(0, await sweep.RunAsync(default));
    }

    private async Task RequireRejectedAsync(string backend, IMetaStore stale, string finding)
    {
        var revision = (await stale.RangeAsync("", default)).Revision;
        var log = Start(backend, stale, isReadOnly: true);
        var error = await Expect.KindAsync(ErrorKind.Corrupted, async () => await log.OpenWriterAsync(Name, new Term(9), default));
        Assert.Contains(finding, error.Message, StringComparison.Ordinal);
        Assert.Equal(revision, (await stale.RangeAsync("", default)).Revision);
        if (backend != "quorum")
        {
            Assert.Contains(finding, await FindAsync(stale), StringComparison.Ordinal);
        }
    }

    private ValueTask<string?> FindAsync(IMetaStore meta) =>
        StaleLogMetadata.FindAsync(meta, _objects, _disk.Mount(), findsUnknown: true, default);

    private async Task<IMetaStore> CopyAsync()
    {
        var copy = new MemoryMetaStore(TimeProvider.System);
        var entries = (await Current.RangeAsync("", default)).Entries;
        await copy.TransactAsync([], [.. entries.Select(e => new MetaOperation.Put(e.Key, e.Value))], default);
        return copy;
    }

    private async Task<ILogWriter> CreateAsync(string backend)
    {
        await Start(backend, Current).CreateAsync(Name, default);
        return await OpenAsync(backend, Current, 1);
    }

    private ValueTask<ILogWriter> OpenAsync(string backend, IMetaStore meta, int term) =>
        Start(backend, meta).OpenWriterAsync(Name, new Term(term), default);

    private IWoodpecker Start(string backend, IMetaStore meta, WoodpeckerOptions? options = null, bool isReadOnly = false)
    {
        options ??= Small with { SegmentBytesMax = 4096 };
        var (time, stations, id) = (TimeProvider.System, NoStations.Instance, $"writer-{_started.Count}");
        IObjectStore objects = isReadOnly ? new ReadOnlyObjectStore(_objects) : _objects;
        _started.Add(backend switch
        {
            "local" => new LocalWoodpecker(isReadOnly ? new ReadOnlyDisk(_disk.Mount()) : _disk.Mount(), meta, options, time, stations, id),
            "objects" => new ObjectWoodpecker(objects, meta, options, time, stations, id),
            "lock" => new ObjectWoodpecker(objects, meta, options, time, stations, id, ObjectFence.Lock),
            _ => new QuorumWoodpecker(Stores, objects, null, meta, options with { Storage = WoodpeckerStorage.Quorum }, time, stations, id),
        });
        return _started[^1];
    }

    private sealed class DelayedListing(IDisk disk, Func<Task> before) : PassingDisk(disk), IDisk
    {
        async ValueTask<IReadOnlyList<string>> IDisk.ListFilesAsync(string folder, CancellationToken ct)
        {
            await before();
            return await ListFilesAsync(folder, ct);
        }
    }
}
