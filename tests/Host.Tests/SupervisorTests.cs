using System.Collections.Concurrent;
using System.Threading.Channels;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cluster;

namespace MiniMilvus.Host.Tests;

/// <summary>The restart policy, with a manual clock and fake processes.</summary>
public sealed class SupervisorTests
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromSeconds(60);
    private readonly ManualTime _time = new();
    private readonly FakeLauncher _launcher = new();
    private readonly Channel<string> _reports = Channel.CreateUnbounded<string>();

    [Fact]
    public async Task Backoff_doubles_up_to_30_s_and_resets_after_a_long_run()
    {
        await using var supervisor = await StartAsync();
        foreach (var seconds in new[] { 1, 2, 4, 8, 16, 30, 30 })
        {
            _launcher.Latest["proxy"].Exit(1);
            await ExpectRestartAsync("exited with code 1 (last words)", seconds);
        }

        _time.Advance(TimeSpan.FromSeconds(30));
        _launcher.Latest["proxy"].Exit(0);
        await ExpectRestartAsync("exited with code 0", 1);
        Assert.Equal([0, 8], (await supervisor.StatusAsync(default)).Select(n => n.Restarts));
    }

    [Fact]
    public async Task Killed_node_restarts_without_backoff_and_is_no_longer_paused()
    {
        await using var supervisor = await StartAsync();
        for (var i = 0; i < 3; i++)
        {
            supervisor.Pause("proxy");
            Assert.Equal(NodeState.Paused, (await supervisor.StatusAsync(default))[1].State);
            await supervisor.KillAsync("proxy", default);
            await ExpectRestartAsync("was killed", 1);
            Assert.Equal(NodeState.Ready, (await supervisor.StatusAsync(default))[1].State);
        }
    }

    [Fact]
    public async Task Node_that_rejects_its_settings_is_reported_and_not_restarted()
    {
        await using var supervisor = await StartAsync();
        _launcher.Latest["proxy"].Exit(2);

        Assert.Equal("proxy at 127.0.0.1:2 exited with code 2 (last words); it will not be restarted", await NextReportAsync());
        Assert.Equal(0, _time.Armed);
        Assert.True((await supervisor.StatusAsync(default))[1] is { State: NodeState.Exited, ProcessId: null, Restarts: 0 });
        Assert.Throws<MiniMilvusException>(() => supervisor.Pause("proxy"));
    }

    [Theory]
    [InlineData(2, ErrorKind.Invalid, "coordinator at 127.0.0.1:1 exited with code 2 (last words)")]
    [InlineData(1, ErrorKind.Unavailable, "coordinator at 127.0.0.1:1 failed to start 3 times: it exited with code 1 (last words)")]
    public async Task Startup_fails_with_the_error_of_a_node_that_cannot_start(int code, ErrorKind kind, string message)
    {
        _launcher.ExitCodeAtStart = code;
        await using var supervisor = Create();
        using var deadline = new CancellationTokenSource(s_deadline);
        var starting = supervisor.StartAsync(deadline.Token);
        while (!starting.IsCompleted)
        {
            // Advance only when both the health check and the backoff are waiting.
            _time.Advance(_time.Armed == 2 ? TimeSpan.FromMilliseconds(200) : TimeSpan.Zero);
            await Task.WhenAny(starting, Task.Delay(1));
        }

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => starting);
        Assert.Equal((kind, message), (error.Kind, error.Message));
        Assert.False(_launcher.Latest.ContainsKey("proxy"));
    }

    [Fact]
    public async Task Shutdown_resumes_paused_nodes_then_stops_in_reverse_order_and_kills_a_node_that_hangs()
    {
        var supervisor = await StartAsync();
        supervisor.Pause("coordinator");
        _launcher.Latest["proxy"].IgnoresTerminate = true;

        var stopping = supervisor.DisposeAsync().AsTask();
        await _time.DueWithinAsync(TimeSpan.FromSeconds(15));
        _time.Advance(TimeSpan.FromSeconds(15));
        await stopping.WaitAsync(s_deadline);

        Assert.Equal(
            ["coordinator Pause", "coordinator Resume", "proxy Terminate", "proxy Kill", "coordinator Terminate"], _launcher.Signals);
    }

    [Fact]
    public async Task Unknown_node_is_rejected_with_the_known_names()
    {
        await using var supervisor = await StartAsync();

        var error = Assert.Throws<MiniMilvusException>(() => supervisor.Pause("porxy"));
        Assert.Equal("node: expected one of coordinator, proxy, found 'porxy'; did you mean 'proxy'?", error.Message);
    }

    private Supervisor Create()
    {
        var health = new Uri("http://127.0.0.1:3/healthz");
        NodeSpec[] layout = [new("coordinator", Stage.Coordinators, [], [1], health), new("proxy", Stage.Proxies, [], [2], health)];
        return new(layout, _launcher, new([]), _time, line => _reports.Writer.TryWrite(line));
    }

    private async Task<Supervisor> StartAsync()
    {
        var supervisor = Create();
        await supervisor.StartAsync(default);
        Assert.Equal(("starting coordinator", "starting proxy"), (await NextReportAsync(), await NextReportAsync()));
        return supervisor;
    }

    private Task<string> NextReportAsync() => _reports.Reader.ReadAsync().AsTask().WaitAsync(s_deadline);

    private async Task ExpectRestartAsync(string reason, int seconds)
    {
        var (backoff, exited) = (TimeSpan.FromSeconds(seconds), _launcher.Latest["proxy"]);
        await _time.DueWithinAsync(backoff);
        var report = await NextReportAsync();
        report = report.EndsWith("is paused", StringComparison.Ordinal) ? await NextReportAsync() : report;
        Assert.Equal($"proxy at 127.0.0.1:2 {reason}; restarting in {seconds} s", report);
        _time.Advance(backoff - TimeSpan.FromTicks(1));
        Assert.Equal(1, _time.Armed);
        _time.Advance(TimeSpan.FromTicks(1));
        await exited.Replaced.Task.WaitAsync(s_deadline);
    }

    internal sealed class FakeLauncher : INodeLauncher
    {
        public ConcurrentDictionary<string, FakeProcess> Latest { get; } = [];

        public ConcurrentQueue<string> Signals { get; } = [];

        public int? ExitCodeAtStart { get; set; }

        public INodeProcess Start(NodeSpec node)
        {
            var (previous, process) = (Latest.GetValueOrDefault(node.Name), new FakeProcess(s => Signals.Enqueue($"{node.Name} {s}")));
            Latest[node.Name] = process;
            previous?.Replaced.SetResult();
            if (ExitCodeAtStart is { } code)
            {
                process.Exit(code);
            }

            return process;
        }

        public Task<(NodeState State, string Problem)> ProbeAsync(NodeSpec node, CancellationToken ct) =>
            Task.FromResult((ExitCodeAtStart is null ? NodeState.Ready : NodeState.Starting, ""));
    }

    internal sealed class FakeProcess(Action<NodeSignal> received) : INodeProcess
    {
        private readonly TaskCompletionSource<(int, string)> _exited = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Id => 1;

        public string WaitReason => "";

        public bool IgnoresTerminate { get; set; }

        public TaskCompletionSource Replaced { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task<(int Code, string LastLine)> Exited => _exited.Task;

        public void Exit(int code) => _exited.TrySetResult((code, "last words"));

        public void Send(NodeSignal signal)
        {
            received(signal);
            if (signal == NodeSignal.Kill || (signal == NodeSignal.Terminate && !IgnoresTerminate))
            {
                Exit(signal == NodeSignal.Kill ? 137 : 0);
            }
        }
    }
}
