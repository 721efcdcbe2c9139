using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using YamlDotNet.Serialization;

namespace MiniMilvus.EndToEnd;

/// <summary>The chart's backups, alerts and placement.</summary>
[Collection("Deployments")]
public sealed class HelmOperationTests : IDisposable
{
    private readonly DataFolder _folder = new(isUnderTest: false);

    public void Dispose() => _folder.Dispose();

    [LongFact("helm", "promtool")]
    public async Task Alert_rules_cover_the_manual_and_fire()
    {
        await using var tools = new ControlPlane();
        var rendered = await tools.RunAsync("helm", "template", "db", ControlPlane.Chart, "--namespace", "test",
            "--set", "alerts.enabled=true,alerts.workingSetBytes=3GiB,alerts.labels.team=search", "--show-only", "templates/alerts.yaml");
        var rule = new Deserializer().Deserialize<Dictionary<string, object>>(rendered.Split("---\n")[^1]);
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "rules.yaml"), new Serializer().Serialize(rule["spec"]));
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "test.yaml"), """
            rule_files: [rules.yaml]
            tests:
              - interval: 1m
                input_series:
                  - { series: 'minimilvus_cluster_leader{job="test/db-nodes"}', values: 1x30 }
                  - { series: 'minimilvus_cluster_faults{job="test/db-nodes",kind="pending_erasure"}', values: 1x30 }
                  - { series: 'minimilvus_scrub_damaged{job="test/other-nodes"}', values: 1x30 }
                  - { series: 'milvus_proxy_req_count{job="test/db-nodes",status="success"}', values: 0+100x30 }
                  - { series: 'milvus_proxy_req_count{job="test/db-nodes",status="8"}', values: 0+10x30 }
                promql_expr_test:
                  - expr: count by (alertname) (ALERTS)
                    eval_time: 20m
                    exp_samples: [{ labels: '{alertname="MiniMilvusFailingRequests"}', value: 1 }]
            """);

        await tools.RunAsync("promtool", "check", "rules", Path.Combine(_folder.Path, "rules.yaml"));
        await tools.RunAsync("promtool", "test", "rules", Path.Combine(_folder.Path, "test.yaml"));
        var table = (await File.ReadAllTextAsync($"{Tools.Root}/docs/operating/monitoring.md")).Split("Alert on these")[1].Split("\n\n")[1];
        var metrics = Regex.Matches(table, "`([a-z]+_[a-z_]+)`").Select(match => match.Groups[1].Value).ToList();
        Assert.True(metrics.Count > 15, table);
        Assert.All(metrics, metric => Assert.Contains(metric, rendered, StringComparison.Ordinal));
    }

    [LongFact("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "minio", "curl")]
    public async Task Scheduled_backup_reads_a_running_cluster_and_keeps_the_newest()
    {
        ChartObjects objects;
        await using (var kubernetes = new ControlPlane())
        {
            await kubernetes.StartAsync();
            await kubernetes.RunAsync("helm", "install", "db", ControlPlane.Chart, "--set", "backup.claimName=backups,backup.keep=2");
            await kubernetes.RunAsync("kubectl", "create", "job", "db-backup-now", "--from=cronjob/db-backup");
            objects = await kubernetes.WaitForPodsAsync(16);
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
