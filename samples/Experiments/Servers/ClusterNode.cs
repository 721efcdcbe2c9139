using System.Diagnostics;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Cluster;

namespace MiniMilvus.Experiments;

/// <summary>A node of <c>minimilvus cluster up</c> without its supervisor: an experiment or a test decides when it runs.</summary>
internal sealed class ClusterNode(NodeSpec spec, ClusterFolder folder) : IAsyncDisposable
{
    public static readonly TimeSpan ReadyTimeMax = TimeSpan.FromMinutes(3);
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly ProcessLauncher _launcher = new(folder);
    private INodeProcess? _process;

    /// <summary>Applies from the next start.</summary>
    public NodeSpec Spec { get; set; } = spec;

    public string Name => Spec.Name;

    public string Role => NodeSpec.RoleOf(Name);

    /// <summary>Increases before each start.</summary>
    public int Starts { get; private set; }

    /// <summary>Also true while it is paused.</summary>
    public bool IsRunning => _process is { Exited.IsCompleted: false };

    /// <summary>The output of all its runs.</summary>
    public string Log => File.Exists(folder.LogOf(Name)) ? File.ReadAllText(folder.LogOf(Name)) : "";

    private INodeProcess Process => _process ?? throw new InvalidOperationException($"{Name} has not been started");

    public void Start()
    {
        Starts++;
        _process = _launcher.Start(Spec);
    }

    public async Task SendAsync(NodeSignal signal)
    {
        await ThrowIfExitedAsync();
        Process.Send(signal);
    }

    /// <summary>Sends the signal and returns the exit code.</summary>
    public async Task<int> EndAsync(NodeSignal signal)
    {
        await SendAsync(signal);
        return (await Process.Exited).Code;
    }

    public Task<(NodeState State, string Problem)> ProbeAsync(CancellationToken ct) => _launcher.ProbeAsync(Spec, ct);

    public async Task WaitUntilReadyAsync(CancellationToken ct)
    {
        for (var waited = Stopwatch.StartNew(); (await ProbeAsync(ct)).State is not (NodeState.Ready or NodeState.Standby);)
        {
            await ThrowIfExitedAsync();
            if (waited.Elapsed > ReadyTimeMax)
            {
                throw new TimeoutException($"{Spec} was not ready within {ReadyTimeMax.TotalMinutes} minutes. {Process.WaitReason}");
            }

            await Task.Delay(PollInterval, ct);
        }
    }

    public async Task ThrowIfExitedAsync()
    {
        if (!IsRunning && await Process.Exited is var (code, lastLine))
        {
            throw MiniMilvusException.Unavailable($"{Spec} exited with code {code}: {lastLine}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        _process?.Send(NodeSignal.Kill);
        await (_process?.Exited ?? Task.CompletedTask);
        _launcher.Dispose();
    }
}
