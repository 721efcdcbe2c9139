using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cluster;

namespace MiniMilvus.Host.Tests;

[Trait("Speed", "Slow")]
public sealed class DemoWorkloadTests : IDisposable
{
    private const string Name = DemoWorkload.Collection;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(2));

    [Fact]
    public async Task Missing_rows_are_counted_once_and_the_next_run_starts_empty()
    {
        await using var server = await SecuredServer.StartAsync();
        var demo = DemoOn(server);
        await demo.CreateAsync(_deadline.Token);
        await RepeatAsync(demo.WriteAsync, 105);
        await RepeatAsync(demo.CheckAsync, 2);
        Assert.Equal((1050, 1050, 0), CountsOf(demo));

        // One row in each window of the sweep, and one that has not been read yet. The writer stops at its limit.
        await RepeatAsync(demo.WriteAsync, 3);
        await server.RootAsync("entities/delete", new { collectionName = Name, filter = "demo_id in [0, 1000, 1059]" });
        await RepeatAsync(demo.CheckAsync, 4);
        Assert.Equal((1060, 1060, 3), CountsOf(demo));

        // Leftover rows would hide a loss in the next run.
        var next = DemoOn(server);
        await next.CreateAsync(_deadline.Token);
        await next.WriteAsync(_deadline.Token);
        await next.CheckAsync(_deadline.Token);
        Assert.Equal((10, 10, 0), CountsOf(next));
        var rows = await server.RootAsync("entities/query", new { collectionName = Name, limit = 100, consistencyLevel = "Strong" });
        Assert.Equal(10, rows.GetArrayLength());
    }

    [Fact]
    public async Task Wrong_password_or_a_users_collection_stops_the_demo()
    {
        await using var server = await SecuredServer.StartAsync();
        await server.RootAsync("collections/create", new { collectionName = Name, dimension = 2, description = "mine" });

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => DemoOn(server).CreateAsync(_deadline.Token));
        Assert.Contains("did not create the collection", error.Message, StringComparison.Ordinal);
        var kept = await server.RootAsync("collections/describe", new { collectionName = Name });
        Assert.Equal("mine", kept.GetProperty("description").GetString());

        var denied = DemoOn(server, "root:wrong");
        await denied.RunAsync(_deadline.Token);
        Assert.Contains("set MILVUS_TOKEN", denied.View(default).Notice, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Pause_includes_the_timeout_of_a_frozen_proxy_and_restarts_at_a_fault()
    {
        var time = new ManualTime();
        var client = new DemoClient(_http, ["frozen", "healthy"], null, time);
        Task CallAsync() => client.RetryAsync(
            ct => client.View(default).Proxy == "frozen" ? Task.Delay(Timeout.InfiniteTimeSpan, time, ct) : Task.CompletedTask,
            TimeSpan.FromSeconds(3), _deadline.Token);

        var call = CallAsync();
        time.Advance(TimeSpan.FromSeconds(3));
        await time.ArmedAsync(TimeSpan.FromMilliseconds(100));
        Assert.Equal(new("frozen", 3, 3, "no answer within 3 s"), client.View(default));
        time.Advance(TimeSpan.FromMilliseconds(100));
        await call;
        time.Advance(TimeSpan.FromSeconds(10));
        await CallAsync();

        Assert.Equal(new("healthy", 0, 3.1, null), client.View(default));
        Assert.Equal(0, client.View(time.GetUtcNow()).LongestPauseSeconds);
    }

    public void Dispose()
    {
        _http.Dispose();
        _deadline.Dispose();
    }

    private static (int Acknowledged, int Checked, int Lost) CountsOf(DemoWorkload demo)
    {
        var view = demo.View(default);
        return (view.Acknowledged, view.Checked, view.Lost);
    }

    private DemoWorkload DemoOn(SecuredServer server, string login = SecuredServer.Root) => new(
        () => new(_http, [$"{RefusingPort.Take()}", new Uri(server.Address).Authority], login, TimeProvider.System),
        TimeProvider.System, rowsMax: 1060);

    private async Task RepeatAsync(Func<CancellationToken, Task> step, int times)
    {
        for (var i = 0; i < times; i++)
        {
            await step(_deadline.Token);
        }
    }
}
