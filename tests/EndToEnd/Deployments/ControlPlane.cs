using System.Security.Cryptography;
using System.Text.Json.Nodes;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>
/// A real Kubernetes API server and controller manager on loopback, with their own etcd and kubeconfig. There are no nodes, so pods are
/// validated, admitted and created, but never scheduled.
/// </summary>
internal sealed class ControlPlane : IAsyncDisposable
{
    private readonly DataFolder _folder = new(isUnderTest: false);
    private readonly CertificateFolder _certificates = new();
    private readonly List<BackgroundProcess> _servers = [];

    public static string Chart { get; } = Path.Combine(Tools.Root, "deploy/helm/minimilvus");

    private string Config => Path.Combine(_folder.Path, "kubeconfig");

    /// <summary>Creates a default namespace that enforces the "restricted" Pod Security Standard.</summary>
    public async Task StartAsync()
    {
        var (port, token, tokens) = (ReservedPorts.Take(3), RandomNumberGenerator.GetHexString(32), Path.Combine(_folder.Path, "tokens"));
        var (etcd, peer) = ($"http://127.0.0.1:{port + 1}", $"http://127.0.0.1:{port + 2}");
        await File.WriteAllTextAsync(tokens, $"{token},admin,admin,system:masters\n");
        await File.WriteAllTextAsync(Config, $$"""
            apiVersion: v1
            kind: Config
            clusters:
              - name: test
                cluster: { server: "https://127.0.0.1:{{port}}", certificate-authority: "{{_certificates.Authority}}" }
            users: [{ name: admin, user: { token: "{{token}}" } }]
            contexts: [{ name: test, context: { cluster: test, user: admin, namespace: test } }]
            current-context: test
            """);

        Start("etcd", $"--data-dir={_folder.Data}", $"--listen-client-urls={etcd}", $"--advertise-client-urls={etcd}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}", $"--initial-cluster=default={peer}");
        Start("kube-apiserver", $"--etcd-servers={etcd}", "--bind-address=127.0.0.1", $"--secure-port={port}",
            "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none", "--service-cluster-ip-range=10.96.0.0/24",
            $"--tls-cert-file={_certificates.Server}", $"--tls-private-key-file={_certificates.ServerKey}", $"--token-auth-file={tokens}",
            "--authorization-mode=RBAC", "--service-account-issuer=test", $"--service-account-key-file={_certificates.Client}",
            $"--service-account-signing-key-file={_certificates.ClientKey}");
        await BackgroundProcess.WaitAsync(_servers, () => TryAsync("kubectl", "get", "--raw=/readyz"));
        Start("kube-controller-manager", $"--kubeconfig={Config}", "--secure-port=0", "--leader-elect=false",
            "--controllers=deployment,replicaset,statefulset,disruption,serviceaccount,job");
        await RunAsync("kubectl", "create", "namespace", "test");
        await RunAsync("kubectl", "label", "namespace", "test", "pod-security.kubernetes.io/enforce=restricted");
        await BackgroundProcess.WaitAsync(_servers, () => TryAsync("kubectl", "get", "serviceaccount", "default"));
    }

    /// <summary>Runs helm or kubectl, which can reach only this control plane.</summary>
    public Task<(int Code, string Output)> TryAsync(string program, params string[] arguments) =>
        Tools.RunAsync(TimeSpan.FromMinutes(2), program, arguments, null, ("KUBECONFIG", Config), ("HOME", _folder.Path));

    public async Task<string> RunAsync(string program, params string[] arguments)
    {
        var (code, output) = await TryAsync(program, arguments);
        Assert.True(code == 0, output);
        return output;
    }

    /// <summary>Waits until the controllers have created this many pods, and returns the namespace's objects.</summary>
    public async Task<ChartObjects> WaitForPodsAsync(int count)
    {
        ChartObjects objects = null!; // until the first check
        await BackgroundProcess.WaitAsync(_servers, async () =>
        {
            var json = await RunAsync("kubectl", "get", "pods,services,secrets,poddisruptionbudgets", "--output=json");
            objects = new ChartObjects(JsonNode.Parse(json)!["items"]!.AsArray());
            var found = objects.OfKind("Pod").Count();
            return (found == count ? 0 : 1, $"expected {count} pods, found {found}");
        });
        return objects;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in _servers)
        {
            await server.DisposeAsync();
        }

        _certificates.Dispose();
        _folder.Dispose();
    }

    private void Start(string program, params string[] arguments) =>
        _servers.Add(new BackgroundProcess(program, Tools.StartInfo(program, arguments, _folder.Path)));
}
