using System.Buffers;
using System.Collections.Concurrent;
using MiniMilvus.Conformance.Support;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <summary>Several writers on log stores share one data folder. Each has its own disk and object store instance, like a process.</summary>
public sealed class SharedFolderTests : IAsyncDisposable
{
    private static readonly WoodpeckerOptions s_options = TestLog.Small with { Storage = WoodpeckerStorage.Quorum, SegmentBytesMax = 200 };
    private readonly List<(QuorumWoodpecker Log, RecordingStore Objects)> _started = [];

    private TestLog Folder { get; } = new();

    private TestStores Stores { get; } = new(3, s_options, TimeProvider.System);

    public async ValueTask DisposeAsync()
    {
        foreach (var (log, _) in _started)
        {
            await log.DisposeAsync();
        }

        await Stores.DisposeAsync();
        await Folder.DisposeAsync();
    }

    /// <summary>W3, W4, W7.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Writers_alternate_after_a_local_segment_without_conditional_puts_or_shared_keys()
    {
        var local = Folder.Start();
        await local.CreateAsync(TestLog.Name, default);
        var writer = await local.OpenWriterAsync(TestLog.Name, new Term(1), default);
        await TestLog.AppendAsync(writer, 0);
        QuorumWoodpecker[] nodes = [await StartAsync(), await StartAsync()];
        var next = 1;
        for (var term = 2; term < 6; term++)
        {
            var deposed = writer;
            writer = await nodes[term % 2].OpenWriterAsync(TestLog.Name, new Term(term), default);
            await Assert.ThrowsAsync<MiniMilvusException>(() => TestLog.AppendAsync(deposed, -1, 4));
            for (var i = 0; i < 3; i++)
            {
                await TestLog.AppendAsync(writer, next++, 100);
            }
        }

        await UntilSealedAsync();
        Assert.Equal(Enumerable.Range(0, next), await TestLog.ReadAsync(await StartAsync(), LogPosition.Beginning, writer.Confirmed));
        var puts = _started.Select(s => s.Objects.Puts.ToArray()).ToList();
        Assert.NotEmpty(puts[1]);
        Assert.All(puts.SelectMany(p => p), put => Assert.Equal(PutCondition.Always, put.Condition));
        Assert.Empty(puts[0].Intersect(puts[1]));
    }

    [Fact]
    public async Task Truncated_segments_are_deleted_if_the_log_never_had_a_local_folder()
    {
        var log = await StartAsync();
        await log.CreateAsync(TestLog.Name, default);
        var writer = await log.OpenWriterAsync(TestLog.Name, new Term(1), default);
        for (var i = 0; i < 6; i++)
        {
            await TestLog.AppendAsync(writer, i, 100);
        }

        await UntilSealedAsync();
        Assert.True((await SegmentsAsync()).Count > 1);
        await log.TruncateAsync(TestLog.Name, writer.Confirmed, default);
        await log.CollectAsync(TestLog.Name, default);
        await UntilAsync(segments => segments.Count == 1);
        Assert.Empty(await _started[0].Objects.ListAsync("logs/", default).ToListAsync());
    }

    private Task UntilSealedAsync() =>
        UntilAsync(segments => segments.TrueForAll(s => s.Replicas is null || s.IsSwept || s.State == LogSegmentState.Active));

    private async Task UntilAsync(Predicate<List<LogSegmentRecord>> condition)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!condition(await SegmentsAsync()))
        {
            await Task.Delay(5, deadline.Token);
        }
    }

    private async Task<List<LogSegmentRecord>> SegmentsAsync() =>
        [.. (await Folder.Meta.RangeAsync(LogKeys.Segments(TestLog.Name), default)).Entries
            .Select(e => RecordJson.ReadSegment(e.Key, e.Value.Span))];

    private async Task<QuorumWoodpecker> StartAsync()
    {
        var (disk, name) = (new RealDisk(Folder.Root), $"node-{_started.Count}");
        var objects = new RecordingStore(await LocalObjectStore.OpenAsync(disk, "objects", name, _ => true, default));
        var log = new QuorumWoodpecker(Stores, objects, disk, Folder.Meta, s_options, TimeProvider.System, NoStations.Instance, name);
        _started.Add((log, objects));
        return log;
    }

    private sealed class RecordingStore(IObjectStore inner) : IObjectStore
    {
        public ConcurrentQueue<(string Key, PutCondition Condition)> Puts { get; } = new();

        public ValueTask<ObjectInfo> PutAsync(string key, ReadOnlySequence<byte> content, PutCondition condition, CancellationToken ct)
        {
            Puts.Enqueue((key, condition));
            return inner.PutAsync(key, content, condition, ct);
        }

        public ValueTask<ReadOnlyMemory<byte>> GetAsync(string key, CancellationToken ct) => inner.GetAsync(key, ct);

        public ValueTask<ReadOnlyMemory<byte>> GetRangeAsync(string key, long offset, long bytes, CancellationToken ct) =>
            inner.GetRangeAsync(key, offset, bytes, ct);

        public ValueTask<ObjectInfo?> HeadAsync(string key, CancellationToken ct) => inner.HeadAsync(key, ct);

        public IAsyncEnumerable<ObjectInfo> ListAsync(string prefix, CancellationToken ct) => inner.ListAsync(prefix, ct);

        public ValueTask DeleteAsync(string key, CancellationToken ct) => inner.DeleteAsync(key, ct);
    }
}
