using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Host.Tests;

/// <summary>A real <see cref="Server"/> on ports that record its steps, and fail where they are told to.</summary>
public sealed class LifecycleTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromMinutes(2));
    private readonly Recorder _ports = new();

    private ServerSetup Setup => new(TestHost.In(_folder.Path), Platform.Real, _ports, MemoryPlan.OfLibrary)
    {
        Hooks = new()
        {
            Objects = store => _ports.Pass("open stores", store),
            Coordinator = (coordinator, _) => _ports.Pass("start roles", coordinator),
        },
    };

    public void Dispose()
    {
        _limit.Dispose();
        _folder.Delete();
    }

    [Fact]
    public async Task Stages_start_in_order_and_stop_in_reverse()
    {
        var server = await Server.StartAsync(Setup, _ports, _limit.Token);
        Assert.Equal("prepare, build, open stores, listen, start roles, serve, ready", _ports.TakeSteps());
        Assert.True(server.Roles.Readiness.IsReady);

        await server.DisposeAsync();
        await server.DisposeAsync();

        Assert.Equal("drain, close, release", _ports.TakeSteps());
        Assert.False(server.Roles.Readiness.IsReady);
        Assert.Matches(@"^stopped in [\d.]+ ms: handover=[\d.]+ drain=[\d.]+ close=[\d.]+ release=[\d.]+$", _ports.Lines[^1]);
    }

    [Fact]
    public async Task Start_logs_the_duration_of_each_stage()
    {
        var time = new ManualTime { HasRealTimers = true };
        var began = time.GetTimestamp();
        var ms = new Dictionary<string, double> { ["prepare"] = 1.5, ["open stores"] = 20, ["listen"] = 3, ["serve"] = 40, ["ready"] = 5 };
        _ports.AtStep = step => time.Advance(TimeSpan.FromMilliseconds(ms.GetValueOrDefault(step)));
        var setup = Setup with
        {
            Platform = Platform.Real with { Time = time },
            ProcessAge = () => TimeSpan.FromMilliseconds(600) + time.GetElapsedTime(began),
        };

        await using var server = await Server.StartAsync(setup, _ports, _limit.Token);

        Assert.Contains("started in 669.5 ms: launch=600.0 resolve=1.5 open=20.0 listen=3.0 start=40.0 recover=5.0", _ports.Lines);
        Assert.Equal(new StageTime("open", TimeSpan.FromMilliseconds(20)), server.StartTimes.Stages[2]);
    }

    [Fact]
    public async Task Start_does_not_hash_the_root_password()
    {
        await using var server = await Server.StartAsync(Setup, _ports, _limit.Token);

        Assert.False(_ports.Opened!.Access.Root.IsHashed);
    }

    [Theory]
    [InlineData("prepare", "release")]
    [InlineData("open stores", "close, release")]
    [InlineData("listen", "drain, close, release")]
    [InlineData("start roles", "drain, close, release")]
    [InlineData("serve", "drain, close, release")]
    [InlineData("ready", "drain, close, release")]
    [Trait("Speed", "Slow")]
    public async Task Failed_stage_is_undone_with_those_before_it(string step, string undone)
    {
        _ports.FailAt(step);

        var error = await Assert.ThrowsAsync<InvalidOperationException>(() => Server.StartAsync(Setup, _ports, _limit.Token));

        Assert.Equal(step, error.Message);
        Assert.EndsWith($"{step}, {undone}", _ports.TakeSteps());
        await AssertFolderIsFreeAsync();
    }

    [Fact]
    public async Task Failed_step_of_a_stop_does_not_skip_the_others()
    {
        var server = await Server.StartAsync(Setup, _ports, _limit.Token);
        _ports.FailAt("drain");

        await Assert.ThrowsAsync<InvalidOperationException>(() => server.DisposeAsync().AsTask());

        Assert.EndsWith("drain, close, release", _ports.TakeSteps());
        await AssertFolderIsFreeAsync();
    }

    [Fact]
    public async Task Stores_open_while_the_ports_are_built_and_nothing_listens_before_both_are_done()
    {
        var (built, opening) = (new TaskCompletionSource(), new TaskCompletionSource());
        _ports.Building = built.Task;
        _ports.AtStep = step => _ = step == "open stores" && opening.TrySetResult();

        var starting = Server.StartAsync(Setup, _ports, _limit.Token);
        await opening.Task.WaitAsync(_limit.Token);
        Assert.Equal("prepare, build, open stores", _ports.TakeSteps());
        built.SetResult();

        await (await starting).DisposeAsync();
    }

    [Fact]
    public async Task Standby_whose_ports_cannot_be_built_fails_without_waiting_for_the_metadata()
    {
        await using var active = await Server.StartAsync(Setup with { Hooks = ServerHooks.None }, new Recorder(), _limit.Token);
        var standby = Setup with { Options = Setup.Options with { Coordinator = new() { EnableActiveStandby = true } } };
        var built = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _ports.Building = built.Task;
        _ports.AtStep = step => _ = step == "stand by" && built.TrySetException(new InvalidOperationException());

        await Assert.ThrowsAsync<InvalidOperationException>(() => Server.StartAsync(standby, _ports, _limit.Token));

        Assert.False(_limit.IsCancellationRequested);
        Assert.EndsWith("stand by, close, release", _ports.TakeSteps());
    }

    [Fact]
    public async Task Outage_restarts_the_server_and_another_failure_ends_the_loop()
    {
        var setup = Setup with
        {
            Options = Setup.Options with { StorageType = StorageType.Remote },
            Hooks = new() { Bucket = new MemoryObjectStore() },
            Platform = Platform.Real with
            {
                Time = new ManualTime { HasRealTimers = true, Skips = delay => delay == HostLimits.OutagePause },
            },
        };
        var (outage, bug) = (MiniMilvusException.Unavailable("no bucket"), new InvalidOperationException());
        var (failedStarts, failures) = (2, new Queue<Exception>([outage, bug]));
        _ports.AtStep = step => _ = step == "prepare" && failedStarts-- > 0 ? throw outage : step;
        var reports = new List<string>();
        var loop = new OutageLoop(_ports, ready: () => _ports.Opened!.Process.Runner.Fail("test", failures.Dequeue()), reports.Add);

        Assert.Same(bug, await loop.RunAsync(setup, _limit.Token));

        Assert.Equal(Enumerable.Repeat("waiting, and retrying until it succeeds: no bucket", 2), reports);
        Assert.Equal(4, _ports.TakeSteps().Split(", ").Count(step => step == "release"));
    }

    private async Task AssertFolderIsFreeAsync()
    {
        _ports.AtStep = _ => { };
        await (await Server.StartAsync(Setup, _ports, _limit.Token)).DisposeAsync();
    }

    private sealed class Recorder : IPorts, ILoggerFactory, ILogger
    {
        private readonly List<string> _steps = [];
        private readonly List<string> _lines = [];

        public Action<string> AtStep { get; set; } = _ => { };

        public Task Building { get; set; } = Task.CompletedTask;

        public OpenProcess? Opened { get; private set; }

        /// <summary>Only those of the life cycle.</summary>
        public IReadOnlyList<string> Lines => _lines;

        public void FailAt(string failing) => AtStep = step => _ = step == failing ? throw new InvalidOperationException(step) : step;

        public string TakeSteps()
        {
            lock (_steps)
            {
                var steps = string.Join(", ", _steps);
                _steps.Clear();
                return steps;
            }
        }

        public T Pass<T>(string step, T result)
        {
            lock (_steps)
            {
                _steps.Add(step);
            }

            AtStep(step);
            return result;
        }

        public Task<PreparedPorts> PrepareAsync(ServerSetup setup, CancellationToken ct) =>
            Pass("prepare", Task.FromResult(new PreparedPorts()));

        public Task BuildAsync(ProcessContext process)
        {
            process.Owned.Add(new Closing(this));
            return Pass("build", Building);
        }

        public void StandBy() => Pass("stand by", 0);

        public Task<string> ListenAsync(OpenProcess open, CancellationToken ct)
        {
            Opened = open;
            return Pass("listen", Task.FromResult("test:1"));
        }

        public void Serve(RoleHost roles) => Pass("serve", 0);

        public void ReportReadiness() => Pass("ready", 0);

        public Task DrainAsync(TimeSpan limit) => Pass("drain", Task.CompletedTask);

        public Task ReleaseAsync() => Pass("release", Task.CompletedTask);

        public ILogger CreateLogger(string categoryName) => categoryName == "MiniMilvus.Host" ? this : NullLogger.Instance;

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (eventId.Name is "Started" or "Stopped")
            {
                _lines.Add(formatter(state, exception));
            }
        }

        public void Dispose()
        {
        }

        private sealed class Closing(Recorder recorder) : IDisposable
        {
            public void Dispose() => recorder.Pass("close", 0);
        }
    }
}
