using MiniMilvus.Core.Catalog;
using MiniMilvus.EndToEnd.Chaos;
using Xunit.Abstractions;

namespace MiniMilvus.EndToEnd;

[Collection(nameof(WholeCluster))]
public sealed class RollingRestartTests(ReleaseBuilds releases, ITestOutputHelper output)
{
    /// <summary>ClusterVersionDelay. The test must wait for it twice, so only long runs use the default.</summary>
    private static readonly TimeSpan s_versionDelay = TimeSpan.FromSeconds(Tools.IsLong ? 60 : 8);

    private static string Current => ServerProcess.Executable;

    [LongFact]
    public async Task Secret_of_a_cluster_with_mutual_TLS_is_rotated_under_load()
    {
        using var files = new CertificateFolder();
        string[] tls =
        [
            "--common.security.internalTlsEnabled", "true", "--internalTls.caPemPath", files.Authority,
            "--internalTls.serverPemPath", files.Server, "--internalTls.serverKeyPath", files.ServerKey,
        ];
        await using var cluster = new RollingCluster(output);
        await cluster.StartAsync(Current, [.. tls, "--roleSecret", "old", "--alternateRoleSecret", "new"]);
        files.SignServer(DateTimeOffset.UtcNow.AddDays(1));
        foreach (var node in RollingCluster.Nodes)
        {
            await cluster.RestartAsync(node, Current, [.. tls, "--roleSecret", "new", "--alternateRoleSecret", "old"]);
        }

        foreach (var coordinator in RollingCluster.Nodes[..2])
        {
            await cluster.RestartAsync(coordinator, Current, [.. tls, "--roleSecret", "new"]);
        }

        await cluster.FinishAsync();
        await cluster.StopAsync("proxy-2");
        await AssertRejectedAsync(cluster.Command("proxy-2", Current, [.. tls, "--roleSecret", "old"]), "expected the RoleSecret");
        await AssertRejectedAsync(cluster.Command("proxy-2", Current, ["--roleSecret", "new"]), "found a plaintext connection");
    }

    [ConditionalFact<ReleaseBuilds>]
    public async Task Cluster_of_69bf1e6b_is_upgraded_under_load_and_then_rejects_that_release()
    {
        const int Old = ProtocolVersion.Oldest, New = ProtocolVersion.Current;
        var previous = await releases.ServerAsync("69bf1e6b");
        await using var cluster = new RollingCluster(output);
        await cluster.StartAsync(previous);
        foreach (var node in RollingCluster.Nodes[..^1])
        {
            await cluster.RestartAsync(node, Current, "--clusterVersionDelay", $"{s_versionDelay:c}");
            if (node == "logstore-2")
            {
                var view = await Tools.RunAsync(TimeSpan.FromMinutes(1), ServerProcess.Runner,
                    [Current, "inspect", "cluster", "--address", cluster.Coordinators, .. ClusterWorkload.RoleSecret]);
                foreach (var (name, version) in new[] { ("logstore-1", New), ("logstore-3", Old), ("querynode-1", Old) })
                {
                    Assert.Matches($@"{cluster.AddressOf(name)} +\w+ +{version} ", view.Output);
                }
            }

            if (node == "querynode-1")
            {
                await cluster.FlushAsync(); // An old data node writes files for query nodes of both releases.
            }
        }

        await cluster.FlushAsync();

        // Only a proxy, which has no session, still runs the previous release.
        await Task.Delay(s_versionDelay * 1.25);
        Assert.DoesNotContain("cluster version is now", cluster.LogOf("coordinator-1") + cluster.LogOf("coordinator-2"));
        Assert.Contains($"expected cluster version {New}, found {Old}", await CreateWithNewAnalyzerAsync());

        await cluster.RestartAsync("proxy-2", Current);
        await cluster.FinishAsync();
        await cluster.WaitForLogAsync($"cluster version is now {New}", "coordinator-1", "coordinator-2");
        Assert.Contains("\"code\":0", await CreateWithNewAnalyzerAsync());

        await cluster.StopAsync("querynode-2");
        await AssertRejectedAsync(
            cluster.Command("querynode-2", previous, []), $"expected protocol version {New} or later, found {Old}");
        await cluster.FlushAsync(); // The cluster is unaffected.

        await cluster.StopAsync("coordinator-1");
        await cluster.StopAsync("coordinator-2");
        await AssertRejectedAsync(cluster.Command("coordinator-1", previous, []), $"found {New}");

        async Task<string> CreateWithNewAnalyzerAsync()
        {
            using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            http.DefaultRequestHeaders.Authorization = new("Bearer", $"{ClusterWorkload.Root.User}:{ClusterWorkload.Root.Password}");
            using var request = new StringContent("""
                {"collectionName": "texts", "schema": {"fields": [
                    {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
                    {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
                    {"fieldName": "text", "dataType": "VarChar",
                     "elementTypeParams": {"max_length": 9, "enable_analyzer": true, "analyzer_version": 4}}]}}
                """, null, "application/json");
            using var reply = await http.PostAsync(
                new Uri($"http://{cluster.AddressOf("proxy-1")}/v2/vectordb/collections/create"), request);
            return await reply.Content.ReadAsStringAsync();
        }
    }

    private async Task AssertRejectedAsync(string[] command, string reason)
    {
        var (code, printed) = await Tools.RunAsync(TimeSpan.FromMinutes(1), command[0], command[1..]);
        output.WriteLine($"exit code {code}: {printed}");
        Assert.NotEqual(0, code);
        Assert.Contains(reason, Assert.Single(printed.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }
}
