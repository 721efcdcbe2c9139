using System.Security.Cryptography.X509Certificates;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd;

[Collection("Deployments")]
public sealed class HelmTests
{
    private const int DefaultPods = 15;

    [Fact(Explicit = true)]
    public async Task Cache_volume_is_one_GiB_larger_than_the_cache_in_any_unit()
    {
        Tools.Require("helm");
        await using var tools = new ControlPlane();
        (string Json, long Bytes)[] sizes = [("\"32GiB\"", 32L << 30), ("\"1.5 GB\"", 1_500_000_000), ("34359738368", 32L << 30), ("0", 0)];
        foreach (var (json, bytes) in sizes)
        {
            var (_, output) = await tools.TryAsync(
                "helm", "template", "db", ControlPlane.Chart, "--set-json", $"settings.Cache:DiskBytesMax={json}");
            Assert.Contains($"sizeLimit: \"{bytes + (1L << 30)}\"", output, StringComparison.Ordinal);
        }
    }

    [Fact(Explicit = true)]
    public async Task Bad_values_are_rejected_by_name()
    {
        Tools.Require("helm");
        (string Values, string Error)[] cases =
        [
            ("queryNodes.replicas=3", "queryNodes"),
            ("queryNode.replica=3", "'replica'"),
            ("queryNode.replicas=many", "/queryNode/replicas"),
            ("coordinator.replicas=0", "/coordinator/replicas"),
            ("proxy.storage.size=1Gi", "/proxy/storage"),
            ("logStore.replicas=2", "logStore.replicas: expected 0 or at least 3"),
            ("settings.Woodpecker:Replicas=5", "logStore.replicas: expected 0 or at least 5"),
            ("logStore.storage=null", "logStore.storage: expected"),
            ("logStore.storage.size=10", "/logStore/storage/size"),
            ("etcd.bundled=false", "etcd.endpoints: expected"),
            ("etcd.endpoints={etcd:2379}", "etcd.bundled: expected false"),
            ("etcd.bundled=false,etcd.endpoints={etcd}", "/etcd/endpoints/0"),
            ("s3.address=http://store:9000", "s3.bundled: expected false"),
            ("s3.bundled=false", "s3.address: expected"),
            ("s3.bundled=false,s3.provider=s3", "s3.region: expected"),
            ("s3.bundled=false,s3.provider=gcs", "s3.credentialsSecret: expected"),
            ("s3.bucket=My_Bucket", "/s3/bucket"),
            ("settings.RoleSecret=plain", "found RoleSecret"),
            ("settings.AlternateRoleSecret=plain", "found AlternateRoleSecret"),
            ("internalTls.sni=My_Cluster", "/internalTls/sni"),
            ("proxy.settings.HttpPort=80", "found HttpPort"),
            ("settings.Cache:DiskBytesMax=32G", "expected a size such as 32GiB, found '32G'"),
            ("settings.Proxy.ShardsMax=8", "/settings/Proxy"),
        ];
        await using var tools = new ControlPlane();
        await tools.RunAsync("helm", "lint", "--strict", ControlPlane.Chart);
        await Assert.AllAsync(cases, c => AssertRejectedAsync("db", c.Values, c.Error));
        await AssertRejectedAsync("1.db", "networkPolicy=true", "release name: expected");

        async Task AssertRejectedAsync(string release, string values, string error)
        {
            var (code, output) = await tools.TryAsync("helm", "template", release, ControlPlane.Chart, "--set", values);
            Assert.NotEqual(0, code);
            Assert.Contains(error, output, StringComparison.Ordinal);
        }
    }

    [Fact(Explicit = true)]
    public async Task Budgets_cover_every_role_and_secrets_survive_upgrade_and_reinstallation()
    {
        Tools.Require("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd");
        await using var kubernetes = new ControlPlane();
        await kubernetes.StartAsync();
        await kubernetes.RunAsync("helm", "install", "db", ControlPlane.Chart);
        var installed = await kubernetes.WaitForPodsAsync(DefaultPods);
        Assert.Equal(
            [2, 2, 2, 2, 2, 3],
            installed.OfKind("PodDisruptionBudget").Select(b => installed.Select(b["spec"]!["selector"]!["matchLabels"]!).Count()).Order());
        Assert.Distinct(installed.Secret("db-secrets").Values);

        var rotating = new Dictionary<string, string>(installed.Secret("db-secrets")) { ["alternateRoleSecret"] = "next" };
        await kubernetes.RunAsync("kubectl", "patch", "secret", "db-secrets", "-p", """{"stringData": {"alternateRoleSecret": "next"}}""");
        await kubernetes.RunAsync("helm", "upgrade", "db", ControlPlane.Chart, "--set", "logStore.replicas=4,queryNode.replicas=3");
        Assert.Equal(rotating, (await kubernetes.WaitForPodsAsync(DefaultPods + 2)).Secret("db-secrets"));

        var password = await ReadPasswordAsync();
        await kubernetes.RunAsync("helm", "uninstall", "db");
        await kubernetes.RunAsync("helm", "install", "db", ControlPlane.Chart);
        Assert.Equal(password, await ReadPasswordAsync());

        Task<string> ReadPasswordAsync() => kubernetes.RunAsync("kubectl", "get", "secret/db-secrets", "-o=jsonpath={.data.rootPassword}");
    }

    [Fact(Explicit = true)]
    public async Task Default_pods_serve_and_fail_over_as_plain_processes()
    {
        Tools.Require("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "minio", "curl");
        ChartObjects objects;
        await using (var kubernetes = new ControlPlane())
        {
            await kubernetes.StartAsync();
            await kubernetes.RunAsync("helm", "install", "db", ControlPlane.Chart);
            objects = await kubernetes.WaitForPodsAsync(DefaultPods);
        }

        await using var host = new ContainerHost();
        var pods = objects.Schedule(host);
        await host.StartAsync(pods);

        var (service, password) = (new Uri($"http://{host.Endpoints["db-proxy:19530"]}"), objects.Secret("db-secrets")["rootPassword"]);
        using var writer = new MilvusClient(service, "root", password);
        using var reader = new MilvusClient(pods.Last(p => p.Is("proxy")).Address, username: "root", password: password);
        using var stranger = new MilvusClient(service, "root", "Milvus");
        var rejection = await Assert.ThrowsAsync<RpcException>(() => stranger.HasCollectionAsync("any"));
        Assert.Equal(StatusCode.Unauthenticated, rejection.StatusCode);
        var (_, metadata) = await Tools.RunAsync(
            TimeSpan.FromMinutes(1), "curl", ["-sS", $"http://{host.Endpoints["db-etcd:2379"]}/v3/kv/range", "-d", """{"key": "AA=="}"""]);
        Assert.Contains("user name is empty", metadata, StringComparison.Ordinal);
        await host.AssertServesAsync(writer, reader);
    }

    /// <summary>The bundled etcd and MinIO of another release play the external services.</summary>
    [Fact(Explicit = true)]
    public async Task Pods_use_external_services_existing_secrets_and_TLS_without_log_stores()
    {
        Tools.Require("helm", "kubectl", "kube-apiserver", "kube-controller-manager", "etcd", "minio", "curl");
        using var certificates = new CertificateFolder();
        using var folder = new DataFolder();
        var values = Path.Combine(folder.Path, "values.yaml");
        await File.WriteAllTextAsync(values, """
            existingSecret: own
            internalTls: { secretName: roles-tls, sni: localhost }
            etcd: { bundled: false, endpoints: ["other-etcd:2379"] }
            s3: { bundled: false, address: "http://other-minio:9000", bucket: vectors, credentialsSecret: bucket }
            settings: { MemoryBytesMax: 2147483648 }
            logStore: { replicas: 0 }
            streamingNode: { replicas: 1 }
            queryNode: { replicas: 1, nodeSelector: { pool: search }, tolerations: [{ key: search, operator: Exists }] }
            dataNode: { replicas: 1, extraEnv: [{ name: MINIMILVUS__LogLevel, value: Warning }], podAnnotations: { team: search } }
            proxy:
              replicas: 1
              secretMounts: [api-tls]
              settings:
                Common:Security:TlsMode: 1
                Tls:ServerPemPath: /etc/minimilvus/api-tls/tls.crt
                Tls:ServerKeyPath: /etc/minimilvus/api-tls/tls.key
            """);
        ChartObjects objects;
        await using (var kubernetes = new ControlPlane())
        {
            await kubernetes.StartAsync();
            await CreateSecretAsync("generic", "own", "--from-literal=roleSecret=shared", "--from-literal=rootPassword=own-password",
                "--from-literal=minioPassword=bucket-password", "--from-literal=etcdPassword=etcd-password");
            await CreateSecretAsync(
                "generic", "bucket", "--from-literal=accessKeyId=minimilvus", "--from-literal=secretAccessKey=bucket-password");
            await CreateSecretAsync("tls", "api-tls", $"--cert={certificates.Server}", $"--key={certificates.ServerKey}");
            await CreateSecretAsync("generic", "roles-tls", $"--from-file=tls.crt={certificates.Client}",
                $"--from-file=tls.key={certificates.ClientKey}", $"--from-file=ca.crt={certificates.Authority}");
            await kubernetes.RunAsync("helm", "install", "other", ControlPlane.Chart, "--set", "existingSecret=own");
            await kubernetes.RunAsync("helm", "install", "db", ControlPlane.Chart, "--values", values);
            objects = await kubernetes.WaitForPodsAsync(DefaultPods + 6);

            Task CreateSecretAsync(params string[] arguments) => kubernetes.RunAsync("kubectl", ["create", "secret", .. arguments]);
        }

        await using var host = new ContainerHost();
        await host.StartAsync(
            [.. objects.Schedule(host).Where(p => p.Name.StartsWith("db-", StringComparison.Ordinal) || p.Is("etcd") || p.Is("minio"))]);

        // The certificate does not name the pod's address, so it is pinned.
        using var pinned = X509CertificateLoader.LoadCertificateFromFile(certificates.Server);
        using var handler = new SocketsHttpHandler();
        handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) => shown?.GetCertHashString() == pinned.Thumbprint;
        using var channel = GrpcChannel.ForAddress($"https://{host.Endpoints["db-proxy:19530"]}", new() { HttpHandler = handler });
        using var client = new MilvusClient(channel, "root", "own-password");
        await host.AssertServesAsync(client, client);
    }
}
