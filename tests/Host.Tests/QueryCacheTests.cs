using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Host.Cli;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

public sealed class QueryCacheTests : IDisposable
{
    private readonly TemporaryFolder _folder = new(isUnderTest: false);

    private HostOptions Options => new()
    {
        DataFolder = _folder.Path, StorageType = StorageType.Remote, GrpcPort = 0, HttpPort = 0, LogToConsole = false,
    };

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Processes_lock_separate_slots_and_a_restart_reuses_one()
    {
        await using OwnedResources first = new(), second = new();
        var slot = Open(Options, first);
        Assert.Equal(Path.Combine(_folder.Path, "cache", "slot-2"), Open(Options, second));
        await first.DisposeAsync();
        Assert.Equal(slot, Open(Options, first));
    }

    [Fact]
    public async Task Cache_is_diskless_if_disabled_or_without_a_usable_folder()
    {
        await using var owned = new OwnedResources();
        var path = Path.Combine(_folder.Path, "absent");
        Assert.Null(Open(Options with { MetaType = MetaType.Etcd, DataFolder = path }, owned));
        Assert.Null(Open(Options with { Cache = new() { DiskBytesMax = 0 } }, owned));
        Assert.Empty(Directory.GetFileSystemEntries(_folder.Path));
        Assert.NotNull(Open(Options with { DataFolder = path, Cache = new() { Folder = path + "-cache" } }, owned));
        await File.WriteAllTextAsync(path, "not a folder");
        Assert.Null(Open(Options with { Cache = new() { Folder = path } }, owned));
    }

    [Theory]
    [InlineData(SegmentState.Flushed, 0, true)]
    [InlineData(SegmentState.Compacted, 101, true)]
    [InlineData(SegmentState.Compacted, 99, false)]
    [InlineData(SegmentState.Dropped, 0, false)]
    public void Only_files_in_use_stay_cached(SegmentState state, long compactedAt, bool isKept)
    {
        string[] own = ["segments/1/2/3/manifest-4.json", "segments/1/2/3/100-4.col", "segments/1/2/3/index/5-6.idx.cold"];
        string[] unknown = ["segments/1/2/9/100-4.col", "deletes/1/p_1v0/7.del"];
        var segment = new SegmentRecord
        {
            Id = new(3), Collection = new(1), Partition = new(2), Channel = new("p_1v0"), State = state, ManifestPath = own[0],
            Indexes = [new(5, new(100), "segments/1/2/3/index/5-6.idx", 1)], CompactedAt = Timestamp.FromUnixMilliseconds(compactedAt),
        };
        var catalog = CatalogSnapshot.Of(
            new MetaRange([new(CatalogKeys.Segment(segment.Collection, segment.Id), CatalogCodec.Encode(segment), 1, 1, 1, 0)], 1));

        var obsolete = QueryCache.FindObsolete([.. own, .. unknown], catalog, DateTimeOffset.FromUnixTimeMilliseconds(100));

        Assert.Equal(isKept ? unknown : own.Concat(unknown), obsolete);
    }

    [Fact]
    public void Memory_tier_gets_a_sixteenth_of_a_small_machine() =>
        Assert.Equal(32 << 20, MemoryShares.Fit(Options, 512 << 20).Cache.MemoryBytesMax);

    [Fact]
    public async Task Statistics_are_served_as_metrics_and_reach_doctor_over_http_and_grpc()
    {
        await using var server = await MiniMilvusServer.StartAsync(Options, new ServerHooks { Bucket = new MemoryObjectStore() }, default);
        var metrics = new Uri($"http://{server.HttpAddress}/metrics");
        using var http = new HttpClient();
        Assert.Contains("\nminimilvus_cache_hits", await http.GetStringAsync(metrics), StringComparison.Ordinal);
        using var connections = Commands.Of(Options, TextWriter.Null).Connect();
        var check = new CacheCheck(Options with { HttpPort = metrics.Port }, connections.Peers);
        foreach (var address in new[] { "", server.RoleAddress })
        {
            var finding = await check.RunAsync(new(1, "querynode", address), default);
            Assert.Matches("no reads yet; .* on disk", finding!.Found);
        }
    }

    [Fact]
    public void Doctor_reports_the_figures_and_warns_of_a_failing_or_full_disk()
    {
        var check = new CacheCheck(Options, null!);
        var cache = new CacheStatistics(3000, 1000, 500, 5 << 20, 1 << 20, 2 << 20, 4 << 20, 7, 0, HasDisk: true, IsDiskFailing: false);
        Assert.Equal(
            HealthFinding.Ok("", "hit rate 75.0% of 4000 reads; 5 MiB fetched in 500 requests, costing 0.0002; 1 MiB in memory; "
                + "2 MiB of 4 MiB on disk, 7 evictions"),
            check.Describe("", cache));
        Assert.Equal(HealthLevel.Warning, check.Describe("", cache with { IsDiskFailing = true }).Level);
        Assert.Equal(HealthLevel.Warning, check.Describe("", cache with { DiskBytesMax = 0 }).Level);
        Assert.Equal(HealthLevel.Ok, check.Describe("", default).Level);
    }

    [Theory]
    [InlineData(250, 0, 12, true), InlineData(750, 200, 12, true), InlineData(250, 200, 11, false), InlineData(950, 40, 100, false)]
    public void Doctor_warns_of_a_thrashing_cache_but_not_of_a_filling_or_busy_one(int hits, int evictions, int fetchedMiB, bool warns)
    {
        var cache = new CacheStatistics(hits, 1000 - hits, 1000, fetchedMiB << 20, 0, 4 << 20, 4 << 20, evictions, 0, HasDisk: true, false);
        Assert.Equal(warns ? HealthLevel.Warning : HealthLevel.Ok, new CacheCheck(Options, null!).Describe("", cache).Level);
    }

    private static string? Open(HostOptions options, OwnedResources owned) =>
        ((Storage.Disk.RealDisk?)new QueryCache(options, DeploymentPlan.Of(options), new Folders(), owned, NullLogger.Instance)
            .OpenDisk())?.Root;
}
