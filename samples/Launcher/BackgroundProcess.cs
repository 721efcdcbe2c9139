using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;
using MiniMilvus.Host.Cluster;

namespace MiniMilvus.Launcher;

/// <summary>
/// A server that a sample, test or benchmark runs as a child process. It is killed when it is disposed or this program exits. Its output
/// is kept for readiness checks and failure messages.
/// </summary>
public sealed partial class BackgroundProcess : IAsyncDisposable
{
    private const int ShownLinesMax = 200;
    private readonly ConcurrentQueue<string> _lines = new();
    private readonly string _name;
    private readonly int _linesMax;

    /// <summary>Throws <see cref="IOException"/> if the program cannot be started.</summary>
    /// <param name="start">If it redirects standard input, the server must exit when that closes, which replaces the kill at exit.</param>
    /// <param name="linesMax">How many of the latest lines to keep.</param>
    /// <param name="onLine">Receives each line, possibly on two threads at once.</param>
    /// <param name="capturesOutput">False if the caller reads standard output. Standard error is always captured.</param>
    public BackgroundProcess(
        string name, ProcessStartInfo start, int linesMax = int.MaxValue, Action<string>? onLine = null, bool capturesOutput = true)
    {
        (_name, _linesMax, LineReceived) = (name, linesMax, onLine);
        Process = ChildProcess.Start(start, capturesOutput ? Append : null, AppendError);
        (Id, Exited) = (Process.Id, Process.WaitForExitAsync());
        if (!start.RedirectStandardInput)
        {
            AppDomain.CurrentDomain.ProcessExit += KillAtExit;
        }
    }

    private event Action<string>? LineReceived;

    public Process Process { get; }

    public int Id { get; }

    /// <summary>Whether a kill includes the server's own children. Finding them takes time, which would distort a measurement.</summary>
    public bool KillsDescendants { get; init; } = true;

    /// <summary>Completes when the process has exited and all its output has been read.</summary>
    public Task Exited { get; }

    public bool HasExited => Exited.IsCompleted || Process.HasExited;

    public IReadOnlyCollection<string> Lines => _lines;

    public string Log => string.Join('\n', _lines);

    /// <summary>The last line of standard error that is not indented, as a stack trace is. It usually names the cause of an exit.</summary>
    public string LastError { get; private set; } = "no output";

    /// <summary>The line that <c>minimilvus run</c> prints when it starts serving.</summary>
    [GeneratedRegex(@"^MiniMilvus is ready: gRPC ([^,\s]+), HTTP ([^,\s]+), data in .")]
    public static partial Regex ReadyLine { get; }

    /// <inheritdoc cref="ChildProcess.Find"/>
    public static string? Find(string program, params string[] folders) => ChildProcess.Find(program, folders);

    /// <summary>Repeats <paramref name="check"/> until its code is 0. Fails early if one of the servers exits.</summary>
    public static async Task WaitAsync(
        IReadOnlyCollection<BackgroundProcess> servers, Func<Task<(int Code, string Output)>> check, int limitSeconds = 240,
        int intervalMilliseconds = 500)
    {
        for (var waited = Stopwatch.StartNew(); await check() is (not 0, var output); await Task.Delay(intervalMilliseconds))
        {
            if (servers.FirstOrDefault(s => s.HasExited) is { } exited)
            {
                await exited.Exited;
                throw exited.UnexpectedExit();
            }

            if (waited.Elapsed.TotalSeconds > limitSeconds)
            {
                throw new TimeoutException($"Timed out after {limitSeconds} s: {output}\n{string.Join('\n', servers)}");
            }
        }
    }

    /// <summary>Waits for the <see cref="ReadyLine"/> and returns its addresses. On failure, the process is disposed.</summary>
    public async Task<(string Grpc, string Http)> WaitForAddressesAsync(TimeSpan limit, CancellationToken ct = default)
    {
        var ready = ReadyLine.Match(await WaitUntilReadyAsync(ReadyLine.IsMatch, limit, ct));
        return (ready.Groups[1].Value, ready.Groups[2].Value);
    }

    /// <summary>Returns a line of output that shows that the server is ready. On failure, the process is disposed.</summary>
    public async Task<string> WaitUntilReadyAsync(Func<string, bool> isReady, TimeSpan limit, CancellationToken ct = default)
    {
        var ready = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        LineReceived += Check;
        try
        {
            Array.ForEach(_lines.ToArray(), Check);
            await WithinAsync(Task.WhenAny(ready.Task, Exited), limit, "start", ct);
            return ready.Task.IsCompleted ? await ready.Task : throw UnexpectedExit();
        }
        catch
        {
            await DisposeAsync();
            throw;
        }
        finally
        {
            LineReceived -= Check;
        }

        void Check(string line)
        {
            if (isReady(line))
            {
                ready.TrySetResult(line);
            }
        }
    }

    /// <summary>Returns the exit code.</summary>
    public async Task<int> WaitForExitAsync(TimeSpan limit)
    {
        await WithinAsync(Exited, limit, "exit", CancellationToken.None);
        return Process.ExitCode;
    }

    /// <summary>Sends TERM, INT, KILL, STOP or CONT. STOP freezes the process and leaves its connections open.</summary>
    public void Signal(string name) => ChildProcess.Signal(Process, name);

    /// <summary>Sends SIGTERM and returns the exit code.</summary>
    public Task<int> StopAsync(TimeSpan limit)
    {
        Signal("TERM");
        return WaitForExitAsync(limit);
    }

    /// <summary>Sends SIGKILL and waits for the exit: no handler runs and nothing is flushed.</summary>
    /// <param name="gracePeriod">How long to wait first for a shutdown that has been requested.</param>
    public async Task KillAsync(TimeSpan gracePeriod = default)
    {
        await Task.WhenAny(Exited, Task.Delay(gracePeriod));
        Kill();
        await Exited;
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        AppDomain.CurrentDomain.ProcessExit -= KillAtExit;
        Process.Dispose();
    }

    public override string ToString() => $"{_name}:\n  {string.Join("\n  ", _lines.TakeLast(ShownLinesMax))}";

    private InvalidOperationException UnexpectedExit() => new($"Unexpected exit with code {Process.ExitCode} of {this}");

    private async Task WithinAsync(Task task, TimeSpan limit, string awaited, CancellationToken ct)
    {
        try
        {
            await task.WaitAsync(limit, ct);
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"Timed out after {limit} waiting for the {awaited} of {this}", e);
        }
    }

    private void KillAtExit(object? sender, EventArgs e) => Kill();

    private void Kill()
    {
        if (!HasExited)
        {
            Process.Kill(KillsDescendants);
        }
    }

    private void AppendError(string? line)
    {
        LastError = line is null or "" or [' ', ..] ? LastError : line;
        Append(line);
    }

    private void Append(string? line)
    {
        if (line is null)
        {
            return;
        }

        _lines.Enqueue(line);
        if (_lines.Count > _linesMax)
        {
            _lines.TryDequeue(out _);
        }

        LineReceived?.Invoke(line);
    }
}
