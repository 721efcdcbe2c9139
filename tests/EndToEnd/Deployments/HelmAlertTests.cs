using System.Text.RegularExpressions;
using MiniMilvus.Client;
using MiniMilvus.Launcher;
using YamlDotNet.Serialization;

namespace MiniMilvus.EndToEnd;

/// <summary>Evaluates the chart's alert rules with promtool, on written series and on those that the chart's pods export.</summary>
[Collection("Deployments")]
public sealed class HelmAlertTests : IDisposable
{
    private const string Defaults = "alerts.enabled=true,backup.claimName=backups,alerts.workingSetBytes=3GiB";
    private const string Job = "job=\"test/db-nodes\"";
    private const string Routing = "namespace=\"test\",release=\"db\"";
    private const string CronJob = "{namespace=\"test\",cronjob=\"db-backup\"}";
    private const string LastBackup = "kube_cronjob_status_last_successful_time" + CronJob;
    private const string Leader = "minimilvus_cluster_leader";

    /// <summary>Series as "NAME{LABELS} START[+STEP]", with a step every minute. A line replaces an earlier one of its series.</summary>
    private static readonly string[] s_healthy =
    [
        $"{Leader}{{pod=\"a\"}} 1", $"kube_cronjob_created{CronJob} -900000", $"{LastBackup} -90000", Up("proxy", 0, 0), Up("proxy", 1, 1),
        .. from role in (string[])["streamingnode", "querynode", "datanode"]
           from line in (string[])[Up(role, 0, 0), Up(role, 1, 1), NodeUp(role, 1, 1)]
           select line,
        .. Enumerable.Range(0, 3).SelectMany(i => new[] { Up("logstore", i, 1), NodeUp("logstore", i, 1) }),
        NodeUp("logstore", 3, 0), // A store that has been replaced.
        "minimilvus_woodpecker_disk_pressure{} 0", "minimilvus_woodpecker_memory_pressure{} 0",
        "milvus_streamingnode_wal_backlog_pressure{} 0", "minimilvus_woodpecker_flush_budget{} 10", "minimilvus_cluster_broken_links{} 0",
        Faults("pending_erasure", 1), Faults("damaged_file", 0), Faults("failing_job", 0), "minimilvus_scrub_damaged{} 0",
        Requests("success", 100), Requests("cancelled", 100), Requests("8", 10), Latency("1000", 100), Latency("2500", 100),
        Latency("+Inf", 100), "minimilvus_querynode_recall{field=\"a\"} 0.9", "minimilvus_querynode_recall_samples{field=\"a\"} 5",
        "minimilvus_querynode_recall{field=\"b\"} 0.5", "minimilvus_querynode_recall_samples{field=\"b\"} 4",
        "minimilvus_querynode_filter_scanned_rows{} 0+900000", "milvus_querynode_sq_req_count{} 0+10",
        "minimilvus_querynode_deleted_rows{} 0+1500", "minimilvus_querynode_growing_bytes{} 700000000",
        "minimilvus_woodpecker_gc_failed_logs{} 0", "woodpecker_compaction_damaged_segments{} 0", "woodpecker_compaction_stopped{} 0",
        "dotnet_process_memory_working_set{} 3000000000", "minimilvus_proxy_subscriber_lag_seconds{} 300",
        "minimilvus_proxy_subscription_hold_used{} 0.5", "minimilvus_streamingnode_subscription_hold_used{} 0.5",
    ];

    /// <summary>The only alerts that fire after a change to the healthy series. The value _ removes a series.</summary>
    private static readonly (string Alerts, string[] Change)[] s_cases =
    [
        ("", []),
        ("", ["minimilvus_scrub_damaged{job=\"test/other-nodes\"} 1"]),
        ("NoLeader", [$"{Leader}{{pod=\"a\"}} 0"]),
        ("NoLeader", [.. Without("minimilvus_cluster_")]),
        ("NoLeader LogStoreDown", [.. Without("minimilvus_cluster_"), Up("logstore", 0, 0)]),
        ("NoLeader RoleWithoutNode:datanode", [.. Without("minimilvus_cluster_"), Up("datanode", 1, 0)]),
        ("LogStoreDown", [NodeUp("logstore", 0, 0)]),
        ("LogStoreDown", [.. Without("logstore")]),
        ("RoleWithoutNode:proxy", [Up("proxy", 1, 0)]),
        ("RoleWithoutNode:proxy", [.. Without("\"proxy\"")]),
        ("RoleWithoutNode:streamingnode", [NodeUp("streamingnode", 1, 0)]),
        ("RoleWithoutNode:querynode", [.. Without("role=\"querynode\"")]),
        ("RoleWithoutNode:datanode", [.. Without("datanode")]),
        ("BackupTooOld", [$"{LastBackup} -130000"]),
        ("BackupTooOld", [$"{LastBackup} _"]),
        ("", [$"{LastBackup} _", $"kube_cronjob_created{CronJob} 0"]),
        ("BackupTooOld", [.. Without("kube_")]),
        ("DiskPressure", ["minimilvus_woodpecker_disk_pressure{} 0.1"]),
        ("MemoryPressure", ["minimilvus_woodpecker_memory_pressure{} 0.1"]),
        ("BacklogPressure", ["milvus_streamingnode_wal_backlog_pressure{} 0.1"]),
        ("BrokenLink", ["minimilvus_cluster_broken_links{} 1"]),
        ("LastingFault", [Faults("failing_job", 1)]),
        ("DamagedFiles", [Faults("damaged_file", 1), "minimilvus_scrub_damaged{} _"]),
        ("DamagedFiles", ["minimilvus_scrub_damaged{} 1"]),
        ("SubscriptionBehind", ["minimilvus_proxy_subscriber_lag_seconds{} 301"]),
        ("SubscriptionExpiring", ["minimilvus_proxy_subscription_hold_used{} 0.51"]),
        ("SubscriptionExpiring", ["minimilvus_streamingnode_subscription_hold_used{} 0.51"]),
        ("FailingRequests", [Requests("8", 11)]),
        ("SlowSearches", [Latency("1000", 98)]),
        ("LowRecall", ["minimilvus_querynode_recall{field=\"a\"} 0.89"]),
        ("UnindexedFilter", ["minimilvus_querynode_filter_scanned_rows{} 0+1100000"]),
        ("DeletedRowsAccumulate", ["minimilvus_querynode_deleted_rows{} 0+2000"]),
        ("GrowingMemoryNearlyFull", ["minimilvus_querynode_growing_bytes{} 740000000"]),
        ("LogSegmentsAccumulate", ["minimilvus_woodpecker_gc_failed_logs{} 1"]),
        ("LogSegmentsAccumulate", ["woodpecker_compaction_damaged_segments{} 1"]),
        ("LogSegmentsAccumulate", ["woodpecker_compaction_stopped{} 1"]),
        ("LargeWorkingSet", ["dotnet_process_memory_working_set{} 3300000000"]),
    ];

    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });

    public void Dispose()
    {
        _http.Dispose();
        _folder.Dispose();
    }

    [Fact(Explicit = true)]
    public async Task Each_rule_fires_for_its_fault_and_for_no_other()
    {
        Tools.Require("helm", "promtool");
        var rules = await RenderAsync(Defaults);
        await Assert.AllAsync(s_cases, c => AssertFiresAsync(c.Alerts, [.. s_healthy, .. c.Change]));
        Assert.Equal(
            Regex.Matches(rules, @"alert: MiniMilvus(\w+)").Select(match => match.Groups[1].Value).ToHashSet(),
            s_cases.SelectMany(c => c.Alerts.Split(' ', StringSplitOptions.RemoveEmptyEntries)).Select(a => a.Split(':')[0]).ToHashSet());

        rules += await RenderAsync("alerts.enabled=true,alerts.labels.team=search,logStore.replicas=0");
        await AssertFiresAsync("", [.. s_healthy, .. Without("logstore"), .. Without("kube_")]);
        await AssertFiresAsync("FlushBudgetSpent", [.. s_healthy, "minimilvus_woodpecker_flush_budget{} 9"]);

        var table = (await File.ReadAllTextAsync($"{Tools.Root}/docs/operating/monitoring.md")).Split("Alert on these")[1].Split("\n\n")[1];
        var metrics = Regex.Matches(table, "`([a-z]+_[a-z_]+)`").Select(match => match.Groups[1].Value).ToList();
        Assert.True(metrics.Count > 15, table);
        Assert.All(metrics, metric => Assert.Contains(metric, rules, StringComparison.Ordinal));
    }

    [Fact(Explicit = true)]
    public async Task Default_pods_export_the_series_of_every_rule_and_their_deaths_fire_alerts()
    {
        Tools.Require("helm", "promtool", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "minio", "curl");
        ChartObjects objects;
        await using (var kubernetes = new ControlPlane())
        {
            await kubernetes.StartAsync();
            await kubernetes.RunAsync("helm", "install", "db", ControlPlane.Chart);
            objects = await kubernetes.WaitForPodsAsync(15);
        }

        await using var host = new ContainerHost();
        var pods = objects.Schedule(host);
        await host.StartAsync(pods);
        var targets = objects.OfKind("Pod").Where(pod => $"{pod["metadata"]!["labels"]!["app.kubernetes.io/part-of"]}" != "").ToDictionary(
            pod => pods.Single(p => p.Name == $"{pod["metadata"]!["name"]}"), pod => $"{pod["spec"]!["containers"]![0]!["name"]}");
        using var client = new MilvusClient(
            new Uri($"http://{host.Endpoints["db-proxy:19530"]}"), "root", objects.Secret("db-secrets")["rootPassword"]);
        var ledger = new Ledger("books");
        await ledger.CreateAsync(client);
        Assert.True(await ledger.InsertAsync(client, first: 0));
        await Assert.ThrowsAsync<MilvusException>(() => client.GetCollection("books").QueryAsync("no filter"));

        // The scrub is optional, and the CronJob's series come from kube-state-metrics.
        var rules = await RenderAsync("alerts.enabled=true,alerts.workingSetBytes=3GiB");
        var selectors = Regex.Matches(rules, @"\w+\{job=[^}]*\}").Select(match => match.Value)
            .Where(selector => !selector.Contains("_scrub_", StringComparison.Ordinal))
            .Append("milvus_proxy_req_count{status=\"success\"}");
        var missing = string.Join(" or ", selectors.Select(selector => $"absent({selector})"));
        await BackgroundProcess.WaitAsync([], async () =>
        {
            await ledger.AssertBySearchAsync(client, step: 100);
            return await EvaluateAsync(await ScrapeAsync(targets), minutes: 1, missing, []);
        }, limitSeconds: 60, intervalMilliseconds: 2000);
        await WaitForAlertsAsync("");

        // Only the leader's view of the dead nodes changes here, because their scrapes are reported as successful.
        await KillAsync(pods.First(pod => pod.Is("logstore")));
        await KillAsync([.. pods.Where(pod => pod.Is("datanode") || pod.Is("querynode") || pod.Is("streamingnode"))]);
        const string Roles = "LogStoreDown RoleWithoutNode:datanode RoleWithoutNode:querynode RoleWithoutNode:streamingnode";
        await WaitForAlertsAsync(Roles, isAlwaysUp: true);

        await KillAsync([.. pods.Where(pod => pod.Is("proxy") || pod.Is("coordinator"))]);
        await WaitForAlertsAsync($"{Roles} RoleWithoutNode:proxy NoLeader");

        Task KillAsync(params Container[] killed) => Assert.AllAsync(killed, host.KillAsync);

        Task WaitForAlertsAsync(string alerts, bool isAlwaysUp = false) => BackgroundProcess.WaitAsync(
            [], async () => await TryFiresAsync(alerts, await ScrapeAsync(targets, isAlwaysUp), minutes: 20));
    }

    private static string Up(string role, int pod, int value) => $"up{{container=\"{role}\",pod=\"{pod}\"}} {value}";

    private static string NodeUp(string role, int id, int value) => $"minimilvus_cluster_node_up{{role=\"{role}\",id=\"{id}\"}} {value}";

    private static string Faults(string kind, int value) => $"minimilvus_cluster_faults{{kind=\"{kind}\"}} {value}";

    private static string Requests(string status, int step) => $"milvus_proxy_req_count{{status=\"{status}\"}} 0+{step}";

    private static string Latency(string le, int step) =>
        $"milvus_proxy_req_latency_bucket{{function_name=\"Search\",le=\"{le}\"}} 0+{step}";

    private static IEnumerable<string> Without(string text) =>
        s_healthy.Where(line => line.Contains(text, StringComparison.Ordinal)).Select(line => $"{line.Split(' ')[0]} _");

    /// <summary>Adds the labels that the Prometheus Operator gives the targets of a PodMonitor, and the series "up".</summary>
    private async Task<List<string>> ScrapeAsync(Dictionary<Container, string> targets, bool isAlwaysUp = false)
    {
        var series = new List<string>();
        foreach (var (pod, container) in targets)
        {
            string text;
            try
            {
                text = await _http.GetStringAsync(new Uri($"http://{pod.Address}:9091/metrics")) + "\nup 1";
            }
            catch (HttpRequestException)
            {
                text = isAlwaysUp ? "up 1" : "up 0";
            }

            series.AddRange(Regex.Matches(text, @"^(\w+)(?:\{(.*)\})? (\S+)", RegexOptions.Multiline).Select(match =>
                $"{match.Groups[1]}{{container=\"{container}\",pod=\"{pod.Name}\",{match.Groups[2]}}} {match.Groups[3]}"));
        }

        return series;
    }

    private async Task<string> RenderAsync(string values)
    {
        await using var tools = new ControlPlane();
        var rendered = await tools.RunAsync(
            "helm", "template", "db", ControlPlane.Chart, "--namespace", "test", "--set", values, "--show-only", "templates/alerts.yaml");
        var rule = new Deserializer().Deserialize<Dictionary<string, object>>(rendered.Split("---\n")[^1]);
        await File.WriteAllTextAsync(Path.Combine(_folder.Path, "rules.yaml"), new Serializer().Serialize(rule["spec"]));
        await tools.RunAsync("promtool", "check", "rules", Path.Combine(_folder.Path, "rules.yaml"));
        return rendered;
    }

    private async Task AssertFiresAsync(string alerts, IEnumerable<string> series)
    {
        var (code, output) = await TryFiresAsync(alerts, series, minutes: 250);
        Assert.True(code == 0, output);
    }

    /// <summary>Each alert must also carry the labels by which it is routed.</summary>
    private Task<(int Code, string Output)> TryFiresAsync(string alerts, IEnumerable<string> series, int minutes) => EvaluateAsync(
        series, minutes, """group by (alertname, role, namespace, release) (ALERTS{alertstate="firing"})""",
        alerts.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(alert => alert.Split(':'))
            .Select(alert => $"{{{Routing},alertname=\"MiniMilvus{alert[0]}\"{(alert is [_, var role] ? $",role=\"{role}\"" : "")}}}"));

    private async Task<(int Code, string Output)> EvaluateAsync(
        IEnumerable<string> series, int minutes, string expr, IEnumerable<string> expected)
    {
        var input =
            from line in series.Reverse().DistinctBy(line => line[..line.LastIndexOf(' ')])
            let name = line[..line.LastIndexOf(' ')]
            let value = line[(name.Length + 1)..]
            where value != "_"
            select new { series = Regex.IsMatch(name, @"^kube_|\{job=") ? name : WithJob(name), values = $"{value}x{minutes}" };
        var check = new { expr, eval_time = $"{minutes}m", exp_samples = expected.Select(labels => new { labels, value = 1 }) };
        var test = new { interval = "1m", input_series = input, promql_expr_test = new[] { check } };
        var file = Path.Combine(_folder.Path, "test.yaml");
        var document = new { rule_files = (string[])["rules.yaml"], tests = new[] { test } };
        await File.WriteAllTextAsync(file, new Serializer().Serialize(document));
        return await Tools.RunAsync(TimeSpan.FromMinutes(2), "promtool", ["test", "rules", file]);

        static string WithJob(string name) => name.Insert(name.IndexOf('{', StringComparison.Ordinal) + 1, $"{Job},");
    }
}
