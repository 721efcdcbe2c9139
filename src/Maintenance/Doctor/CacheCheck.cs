using System.Net;
using System.Text.Json;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Engine.Telemetry;
using MiniMilvus.Host;
using MiniMilvus.Storage.Cache;
using static MiniMilvus.Maintenance.Doctor.HealthReportText;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Asks a query node for its cache statistics and turns them into a finding of <c>doctor</c>.</summary>
internal sealed class CacheCheck(HostOptions options, IClusterPeers peers)
{
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns null for a node without a cache.</summary>
    public async Task<HealthFinding?> RunAsync(NodeSession node, CancellationToken ct)
    {
        var what = $"cache of node {node.NodeId}";
        try
        {
            var json = node.Address.Length > 0
                ? (await peers.ReportAsync(node.Address)).Cache
                : await AskStandaloneAsync(options, CacheMetrics.JsonPath, ct);
            return json.Length == 0 ? null : Describe(what, JsonSerializer.Deserialize(json, StatisticsJson.Default.CacheStatistics));
        }
        catch (Exception e) when (e is MiniMilvusException or HttpRequestException or JsonException or OperationCanceledException)
        {
            ct.ThrowIfCancellationRequested();
            return HealthFinding.Warning(what, e.Message, "its statistics", HowToReach(node));
        }
    }

    public HealthFinding Describe(string what, CacheStatistics cache)
    {
        var reads = cache.Hits + cache.Misses;
        var found = string.Join("; ",
            reads == 0 ? "no reads yet" : FormattableString.Invariant($"hit rate {100.0 * cache.Hits / reads:0.0}% of {reads} reads"),
            FormattableString.Invariant(
                $"{Bytes(cache.FetchedBytes)} fetched in {cache.Requests} requests, costing {cache.Price(options.Tariff):0.#######}"),
            $"{Bytes(cache.MemoryBytes)} in memory",
            cache.HasDisk ? $"{Bytes(cache.DiskBytes)} of {Bytes(cache.DiskBytesMax)} on disk, {cache.Evictions} evictions" : "diskless");
        return cache switch
        {
            { IsDiskFailing: true } =>
                HealthFinding.Warning(what, $"{found}; the disk is failing", "a writable disk", "see the node's log for the error"),
            { HasDisk: true, DiskBytesMax: 0 } =>
                HealthFinding.Warning(what, $"{found}; the disk is nearly full", "free space", "free some, or change Cache:Folder"),
            _ when IsThrashing(cache) => HealthFinding.Warning(what, $"{found}; the cache is thrashing", "a working set that fits",
                "raise Cache:DiskBytesMax, add query nodes, or release unused collections"),
            _ => HealthFinding.Ok(what, found),
        };
    }

    /// <summary>
    /// A cache that is still filling also misses, so it must have fetched its size several times. Evictions count too, because hits on
    /// small files can hide repeated downloads of large ones.
    /// </summary>
    private static bool IsThrashing(CacheStatistics cache) => cache.HasDisk && cache.FetchedBytes / 3 >= cache.DiskBytesMax
        && (cache.Misses > cache.Hits || 10 * cache.Evictions > cache.Hits + cache.Misses);

    public static string HowToReach(NodeSession node) => node.Address.Length > 0
        ? "pass the deployment's RoleSecret and InternalTls settings"
        : "pass the server's --listen and --http-port";

    public static async Task<string> AskStandaloneAsync(HostOptions options, string path, CancellationToken ct)
    {
        var listen = IPAddress.Parse(options.Listen);
        var host = listen.Equals(IPAddress.Any) ? IPAddress.Loopback : listen.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback : listen;
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, AllowAutoRedirect = false }) { Timeout = s_timeout };
        return await client.GetStringAsync(new Uri($"http://{new IPEndPoint(host, options.HttpPort)}{path}"), ct);
    }
}
