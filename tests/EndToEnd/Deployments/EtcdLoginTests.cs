namespace MiniMilvus.EndToEnd;

/// <summary>The script with which the chart's coordinators protect the bundled etcd.</summary>
public sealed class EtcdLoginTests
{
    private const string Password = "with \"quotes\", a \\, $HOME,\ta tab\r\nand a final newline\n";

    [Fact]
    public async Task Concurrent_coordinators_switch_the_login_on_and_another_password_is_reported()
    {
        Tools.Require("etcd", "curl");
        using var folder = new DataFolder();
        await using var services = new ZeroDiskServices(folder.Path, []);
        services.Start();
        var url = $"http://{services.Etcd}";

        var first = await Task.WhenAll(ProtectAsync(Password), ProtectAsync(Password));

        Assert.All(first, result => Assert.True(result.Code == 0, result.Output));
        var (_, read) = await Tools.RunAsync(TimeSpan.FromMinutes(1), "curl", ["-sS", $"{url}/v3/kv/range", "-d", """{"key": "AA=="}"""]);
        Assert.Contains("user name is empty", read, StringComparison.Ordinal);
        Assert.Equal((0, ""), await ProtectAsync(Password));
        var (code, output) = await ProtectAsync(Password.TrimEnd());
        Assert.Equal(1, code);
        Assert.Contains("etcdPassword", output, StringComparison.Ordinal);

        await using var server = await ServerProcess.HostAsync(
            folder.Data, ["--metaType", "etcd", "--etcd.endpoints", services.Etcd, "--etcd.user", "root", "--etcd.password", Password]);

        Task<(int Code, string Output)> ProtectAsync(string password) => Tools.RunAsync(
            TimeSpan.FromMinutes(1), "sh", ["deploy/helm/minimilvus/files/protect-etcd.sh", url], Tools.Root,
            ("MINIMILVUS__Etcd__Password", password));
    }
}
