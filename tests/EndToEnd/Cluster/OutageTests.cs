using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

public sealed class OutageTests
{
    [Fact]
    public async Task Roles_start_before_etcd_and_outlive_its_outage()
    {
        Tools.Require("etcd");
        using var folder = new DataFolder();
        await using var services = new ZeroDiskServices(folder.Path, []);
        var (port, coordinatorHealth, othersHealth) = (ReservedPorts.Take(), ReservedPorts.Take(), ReservedPorts.Take());
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(5));
        var startingOthers = StartAsync(
            othersHealth, "--grpc-port", "0", "--roles", "streamingnode,datanode,querynode,proxy", "--coordinator", $"127.0.0.1:{port}");
        var startingCoordinator = StartAsync(coordinatorHealth, "--grpc-port", $"{port}", "--roles", "coordinator",
            "--metaType", "etcd", "--etcd.endpoints", services.Etcd, "--etcd.sessionTimeToLive", "00:00:05");
        await UntilAsync(othersHealth, "healthz", "503 waiting", stop.Token);
        await UntilAsync(coordinatorHealth, "healthz", "503 waiting", stop.Token);
        await UntilAsync(coordinatorHealth, "livez", "200 OK", stop.Token);

        services.Start();
        await using var coordinator = await startingCoordinator;
        await using var others = await startingOthers;
        using var client = others.Connect();
        var ledger = new Ledger("kept");
        await ledger.CreateAsync(client);
        Assert.True(await ledger.InsertAsync(client, 0, 100), others.Log());

        await services.StopEtcdAsync();
        await UntilAsync(coordinatorHealth, "healthz", "503 waiting", stop.Token);
        services.Start();
        await UntilAsync(coordinatorHealth, "healthz", "200 OK", stop.Token);

        for (var first = 100; !await ledger.InsertAsync(client, first, 100); first += 100)
        {
            await Task.Delay(200, stop.Token);
        }

        await ledger.AssertByQueryAsync(client);
        Assert.False(others.HasExited, others.Log());
        Assert.Equal(0, await coordinator.StopAsync());

        Task<ServerProcess> StartAsync(int health, params string[] more) => ServerProcess.StartAsync(
            [ServerProcess.Runner, ServerProcess.Executable, "run", "--data", folder.Data, "--http-port", $"{health}", .. more],
            stop.Token);
    }

    private static async Task UntilAsync(int port, string path, string expected, CancellationToken ct)
    {
        using var http = new HttpClient();
        for (var found = ""; found != expected; await Task.Delay(100, CancellationToken.None))
        {
            Assert.False(ct.IsCancellationRequested, $"/{path}: expected {expected}, found {found}");
            try
            {
                using var reply = await http.GetAsync(new Uri($"http://127.0.0.1:{port}/{path}"), ct);
                found = $"{(int)reply.StatusCode} {await reply.Content.ReadAsStringAsync(ct)}";
            }
            catch (HttpRequestException e)
            {
                found = e.Message;
            }
        }
    }
}
