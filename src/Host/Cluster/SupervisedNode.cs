using MiniMilvus.Core.Errors;

namespace MiniMilvus.Host.Cluster;

/// <summary>Keeps one node running: restarts its process with exponential backoff, unless it rejected its settings.</summary>
/// <param name="report">Receives one line for each exit and restart.</param>
internal sealed class SupervisedNode(NodeSpec spec, INodeLauncher launcher, TimeProvider time, Action<string> report)
{
    private const int InvalidSettingsExitCode = 2;
    private static readonly TimeSpan s_backoffMin = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan s_backoffMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan s_stopTimeout = TimeSpan.FromSeconds(15);
    private readonly Lock _lock = new();
    private INodeProcess? _process;
    private bool _isPaused;
    private bool _wasKilled;
    private int _restarts;
    private string? _exitReason;

    public NodeSpec Spec => spec;

    public bool HasInvalidSettings { get; private set; }

    public bool IsRunning
    {
        get
        {
            lock (_lock)
            {
                return _process is not null && !_isPaused;
            }
        }
    }

    /// <summary>Runs until the node rejects its settings, or until <paramref name="stop"/> is canceled and the node has exited.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        var backoff = s_backoffMin;
        while (true)
        {
            var started = time.GetTimestamp();
            var (code, reason) = await RunOnceAsync(stop);
            lock (_lock)
            {
                // A kill on request, or a crash after a long run, is not a crash loop.
                backoff = _wasKilled || time.GetElapsedTime(started) >= s_backoffMax ? s_backoffMin : backoff;
                _exitReason = reason = _wasKilled ? "was killed" : reason;
                (_process, _isPaused, _wasKilled, HasInvalidSettings) = (null, false, false, code == InvalidSettingsExitCode);
            }

            if (stop.IsCancellationRequested || HasInvalidSettings)
            {
                return;
            }

            report($"{spec} {reason}; restarting in {backoff.TotalSeconds:0} s");
            await Task.WhenAny(Task.Delay(backoff, time, stop));
            if (stop.IsCancellationRequested)
            {
                return;
            }

            backoff = backoff * 2 < s_backoffMax ? backoff * 2 : s_backoffMax;
        }
    }

    public async Task<NodeStatus> StatusAsync(CancellationToken ct)
    {
        NodeStatus status;
        lock (_lock)
        {
            var (known, reason) = _process is not null ? (_isPaused ? NodeState.Paused : NodeState.Starting, _process.WaitReason)
                : _exitReason is not null ? (NodeState.Exited, _exitReason)
                : (NodeState.Starting, "");
            status = new(spec.Name, _process?.Id, known, _restarts, spec.Address, spec.Health.Authority, reason);
        }

        if (status.State != NodeState.Starting || status.ProcessId is null)
        {
            return status;
        }

        var (state, problem) = await launcher.ProbeAsync(spec, ct);
        return state == NodeState.Starting ? status : status with { State = state, Detail = problem };
    }

    /// <summary>Returns the process that received the signal.</summary>
    public INodeProcess Send(NodeSignal signal)
    {
        lock (_lock)
        {
            var process = _process ?? throw MiniMilvusException.Conflict(
                ErrorReason.NotReady, $"{spec}: expected a running process, found none: it {_exitReason ?? "has not started yet"}");
            process.Send(signal);
            _isPaused = signal == NodeSignal.Pause;
            _wasKilled |= signal == NodeSignal.Kill;
            return process;
        }
    }

    /// <summary>Resumes the node if it is paused.</summary>
    public void Wake()
    {
        lock (_lock)
        {
            if (_isPaused && _process is not null)
            {
                Send(NodeSignal.Resume);
            }
        }
    }

    private async Task<(int? Code, string Reason)> RunOnceAsync(CancellationToken stop)
    {
        INodeProcess process;
        try
        {
            lock (_lock)
            {
                _restarts += _exitReason is null ? 0 : 1;
                _process = process = launcher.Start(spec);
            }
        }
        catch (IOException e)
        {
            return (null, $"could not be started: {e.Message}");
        }

        await Task.WhenAny(process.Exited.WaitAsync(stop));
        if (!process.Exited.IsCompleted)
        {
            process.Send(NodeSignal.Terminate);
            await Task.WhenAny(process.Exited.WaitAsync(s_stopTimeout, time, CancellationToken.None));
        }

        if (!process.Exited.IsCompleted)
        {
            report($"{spec} did not stop within {s_stopTimeout.TotalSeconds:0} s; killing it");
            process.Send(NodeSignal.Kill);
        }

        // After a signal, the last line is unrelated to the exit.
        const int SignalExitCodeMin = 128;
        var (code, lastLine) = await process.Exited;
        return (code, code is 0 or > SignalExitCodeMin ? $"exited with code {code}" : $"exited with code {code} ({lastLine})");
    }
}
