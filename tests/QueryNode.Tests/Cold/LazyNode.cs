using MiniMilvus.Core.Events;
using MiniMilvus.Core.Query;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.QueryNode.Tests.Cold;

/// <summary>A second node of a world, which reads the world's objects as a bucket. The world's own node is the eager reference.</summary>
internal sealed class LazyNode : IAsyncDisposable
{
    public const int Promoted = 6021;

    /// <summary>No segment ever becomes resident.</summary>
    public static readonly QueryNodeOptions AlwaysCold = new() { SegmentIdleTimeout = TimeSpan.Zero };

    public static readonly QueryNodeOptions TimesOut = new() { SegmentIdleTimeout = TimeSpan.FromMinutes(5) };

    private readonly CancellationTokenSource _stop = new();
    private readonly CachingObjectStore _cache;
    private readonly Task _run;

    private LazyNode(World world, Bucket bucket, CachingObjectStore cache, QueryNodeOptions options)
    {
        (Bucket, _cache) = (bucket, cache);
        Node = new QueryNodeRole(world.Log, world.Catalog, cache, world.Coordinator, Pool, new TestPool(), world.Memory, world.Time,
            NoStations.Instance, Journal, options) { ConnectToPeer = _ => world.Peer };
        _run = Node.RunAsync(_stop.Token);
    }

    public QueryNodeRole Node { get; }
    public Bucket Bucket { get; }
    public Journal Journal { get; } = new();
    public TestPool Pool { get; } = new();

    public LoadStatus Status => Node.GetLoadStatusAsync(World.Collection, default).AsTask().Result;

    public long[] Resident => [.. Status.Segments.Where(s => s is { IsGrowing: false, Bytes: > 0 }).Select(s => s.Id.Value).Order()];

    /// <summary>Returns when the node is ready, which takes a tick in the log.</summary>
    public static async Task<LazyNode> StartAsync(
        World world, QueryNodeOptions? options = null, IDisk? disk = null, long diskBytes = 1 << 26)
    {
        var bucket = new Bucket(world.Objects);
        var cache = await CachingObjectStore.OpenAsync(
            bucket, "", disk, new CacheOptions { DiskBytesMax = diskBytes, MemoryBytesMax = 0 }, world.Time, new Journal(), default);
        var node = new LazyNode(world, bucket, cache, options ?? new QueryNodeOptions());
        await node.Journal.WaitAsync(6001);
        return node;
    }

    /// <summary>Waits for background work that logs nothing.</summary>
    public static async Task UntilAsync(Func<bool> condition)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (!condition())
        {
            await Task.Delay(2, timeout.Token);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _run);
        Assert.Equal(0, Node.SealedBytes);
        Node.Dispose();
        _cache.Dispose();
        _stop.Dispose();
    }
}
