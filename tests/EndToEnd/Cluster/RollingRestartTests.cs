namespace MiniMilvus.EndToEnd;

[Collection(nameof(WholeCluster))]
public sealed class RollingRestartTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Cluster_is_restarted_one_process_at_a_time_under_load()
    {
        await using var cluster = new RollingCluster(output);
        await cluster.StartAsync();
        foreach (var node in RollingCluster.Nodes)
        {
            await cluster.RestartAsync(node);
        }

        await cluster.FlushAsync();
        await cluster.FinishAsync();
    }

    [Fact(Explicit = true)]
    public async Task Secret_of_a_cluster_with_mutual_TLS_is_rotated_under_load()
    {
        using var files = new CertificateFolder();
        string[] tls =
        [
            "--common.security.internalTlsEnabled", "true", "--internalTls.caPemPath", files.Authority,
            "--internalTls.serverPemPath", files.Server, "--internalTls.serverKeyPath", files.ServerKey,
        ];
        await using var cluster = new RollingCluster(output);
        await cluster.StartAsync([.. tls, "--roleSecret", "old", "--alternateRoleSecret", "new"]);
        files.SignServer(DateTimeOffset.UtcNow.AddDays(1));
        foreach (var node in RollingCluster.Nodes)
        {
            await cluster.RestartAsync(node, [.. tls, "--roleSecret", "new", "--alternateRoleSecret", "old"]);
        }

        foreach (var coordinator in RollingCluster.Nodes[..2])
        {
            await cluster.RestartAsync(coordinator, [.. tls, "--roleSecret", "new"]);
        }

        await cluster.FinishAsync();
        await cluster.StopAsync("proxy-2");
        await AssertRejectedAsync(cluster.Command("proxy-2", [.. tls, "--roleSecret", "old"]), "expected the RoleSecret");
        await AssertRejectedAsync(cluster.Command("proxy-2", ["--roleSecret", "new"]), "found a plaintext connection");
    }

    private async Task AssertRejectedAsync(string[] command, string reason)
    {
        var (code, printed) = await Tools.RunAsync(TimeSpan.FromMinutes(1), command[0], command[1..]);
        output.WriteLine($"exit code {code}: {printed}");
        Assert.NotEqual(0, code);
        Assert.Contains(reason, Assert.Single(printed.Split('\n', StringSplitOptions.RemoveEmptyEntries)));
    }
}
