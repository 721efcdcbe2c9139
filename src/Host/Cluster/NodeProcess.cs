using System.Diagnostics;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Host.Cluster;

/// <summary>A node's process. It does not outlive the supervisor, and its output is appended to a log file.</summary>
internal sealed class NodeProcess : INodeProcess
{
    /// <summary>
    /// Forks a watchdog and then replaces the shell with the node, which keeps the process ID. The watchdog reads the supervisor's pipe.
    /// A line means that the node has exited. End of file means that the supervisor has, and SIGKILL ends even a paused node.
    /// </summary>
    private const string Watchdog =
        """exec 3<&0; (trap '' HUP INT QUIT TERM; read -r _ <&3 || kill -s KILL $$) >/dev/null 2>&1 & exec "$@" 3<&-""";

    private const long LogBytesMax = 16 << 20;
    private readonly Lock _lock = new();
    private readonly Process _process;
    private readonly string _log;
    private string _lastLine = "no output";
    private bool _hasExited;

    public NodeProcess(NodeSpec node, string log)
    {
        // In a session of its own, the node does not receive the terminal's Ctrl-C, so the supervisor decides the order of the shutdown.
        string[] session = ChildProcess.Find("setsid") is null ? [] : ["setsid"];
        IReadOnlyList<string> command = OperatingSystem.IsWindows() ? node.Command
            : [.. session, ChildProcess.Shell, "-c", Watchdog, "watchdog", .. node.Command];
        var start = new ProcessStartInfo(command[0], command.Skip(1)) { RedirectStandardInput = true };
        // A dozen processes share the cores here, so idle pool threads should sleep instead of spinning.
        start.Environment.TryAdd("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit", "0");
        foreach (var (name, value) in node.Environment)
        {
            start.Environment[name] = value;
        }

        _log = log;
        _process = ChildProcess.Start(start, Append, Append);
        Id = _process.Id;
        Exited = WaitForExitAsync();
    }

    public int Id { get; }

    public string WaitReason { get; private set; } = "";

    public Task<(int Code, string LastLine)> Exited { get; }

    public void Send(NodeSignal signal)
    {
        lock (_lock)
        {
            if (_hasExited || _process.HasExited)
            {
                return;
            }

            if (signal is NodeSignal.Pause or NodeSignal.Resume && OperatingSystem.IsWindows())
            {
                throw MiniMilvusException.Invalid("pause and resume need SIGSTOP and SIGCONT, which Windows does not have");
            }

            var name = signal switch { NodeSignal.Kill => "KILL", NodeSignal.Pause => "STOP", NodeSignal.Resume => "CONT", _ => "TERM" };
            ChildProcess.Signal(_process, name); // On Windows, TERM kills the node, which loses no acknowledged write.
        }
    }

    private async Task<(int Code, string LastLine)> WaitForExitAsync()
    {
        await _process.WaitForExitAsync();
        lock (_lock)
        {
            _hasExited = true;
            using var process = _process;
            try
            {
                using var pipe = process.StandardInput;
                pipe.WriteLine();
            }
            catch (IOException)
            {
                // There is no watchdog to dismiss.
            }

            return (process.ExitCode, _lastLine);
        }
    }

    private void Append(string? line)
    {
        if (string.IsNullOrWhiteSpace(line))
        {
            return;
        }

        lock (_lock)
        {
            _lastLine = line.Replace("minimilvus: ", "", StringComparison.Ordinal);
            WaitReason = line.StartsWith("minimilvus: waiting", StringComparison.Ordinal) ? _lastLine
                : line.StartsWith("MiniMilvus is ready", StringComparison.Ordinal) ? ""
                : WaitReason;
            try
            {
                if (new FileInfo(_log) is { Exists: true, Length: > LogBytesMax })
                {
                    File.Move(_log, $"{_log}.old", overwrite: true);
                }

                File.AppendAllLines(_log, [line]);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The line is dropped: a full disk must not crash the supervisor, and with it every node.
            }
        }
    }
}
