using System.Text.Json.Nodes;

namespace MiniMilvus.EndToEnd;

/// <summary>The chart's backups and placement.</summary>
[Collection("Deployments")]
public sealed class HelmOperationTests
{
    [Fact(Explicit = true)]
    public async Task Scheduled_backup_reads_a_running_cluster_and_keeps_the_newest()
    {
        Tools.Require("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "minio", "curl");
        ChartObjects objects;
        await using (var kubernetes = new ControlPlane())
        {
            await kubernetes.StartAsync();
            await kubernetes.RunAsync("helm", "install", "db", ControlPlane.Chart, "--set", "backup.claimName=backups,backup.keep=2");
            await kubernetes.RunAsync("kubectl", "create", "job", "db-backup-now", "--from=cronjob/db-backup");
            objects = await kubernetes.WaitForPodsAsync(16);
            Assert.Equal("0 72000", await kubernetes.RunAsync(
                "kubectl", "get", "job/db-backup-now", "-o=jsonpath={.spec.backoffLimit} {.spec.activeDeadlineSeconds}"));
            Assert.Contains("metadata.labels['topology.kubernetes.io/zone']",
                await kubernetes.RunAsync("helm", "upgrade", "db", ControlPlane.Chart, "--set", "requireZones=true", "--dry-run=server"));
        }

        Assert.All(objects.OfKind("Pod").Select(pod => pod["spec"]!["containers"]![0]!["resources"]!).Where(r => r["limits"] is not null),
            resources => Assert.True(JsonNode.DeepEquals(resources["limits"]!["memory"], resources["requests"]!["memory"])));
        await using var host = new ContainerHost();
        var pods = objects.Schedule(host);
        var job = pods.Single(pod => pod.Name.StartsWith("db-backup", StringComparison.Ordinal));
        await host.StartAsync([.. pods.Except([job])]);
        using var client = new Client.MilvusClient(
            new Uri($"http://{host.Endpoints["db-proxy:19530"]}"), "root", objects.Secret("db-secrets")["rootPassword"]);
        var ledger = new Ledger("books");
        await ledger.CreateAsync(client);
        for (var run = 1; run <= 3; run++)
        {
            Assert.True(await ledger.InsertAsync(client, ledger.Acked, rows: 10));
            Assert.Contains($": {10 * run} rows", await host.RunAsync(job), StringComparison.Ordinal);
        }

        var kept = Directory.GetDirectories(host.Root(job) + "/backups").Order().ToList();
        Assert.Equal(2, kept.Count);
        Assert.Contains(": 30 rows", (await Verbs.RunAsync("restore", "--check", "--from", kept[1])).Output, StringComparison.Ordinal);
    }
}
