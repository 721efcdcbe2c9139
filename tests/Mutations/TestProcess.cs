using System.Collections.Concurrent;
using System.Diagnostics;

namespace MiniMilvus.Mutations;

/// <summary>A test that is missing, is skipped, hangs or crashes its process has neither passed nor failed.</summary>
internal sealed record Outcome(string Text)
{
    public static readonly Outcome Passed = new("passed");

    public bool HasFailed => Text.StartsWith("failed: ", StringComparison.Ordinal);

    public static Outcome Failure(string message) => new($"failed: {message[..Math.Min(message.Length, 300)]}");
}

/// <summary>A <see cref="TestWorker"/> with the dependencies and runtime settings of a test assembly, started on demand.</summary>
internal sealed class TestProcess(string assembly, TimeSpan timeout, CancellationToken ct) : IDisposable
{
    private (Process Process, BlockingCollection<Outcome> Replies)? _worker;

    public Outcome Run(string test, string mutation = "")
    {
        var (process, replies) = _worker ??= Start();
        Outcome outcome;
        try
        {
            process.StandardInput.WriteLine($"{test} {mutation}");
            outcome = replies.TryTake(out var reply, (int)timeout.TotalMilliseconds, ct) ? reply : new($"no result within {timeout}");
        }
        catch (IOException e)
        {
            outcome = new($"the test process exited: {e.Message}");
        }

        if (outcome != Outcome.Passed && !outcome.HasFailed)
        {
            Stop();
        }

        return outcome;
    }

    public void Stop()
    {
        using var process = _worker?.Process;
        _worker = null;
        process?.StandardInput.BaseStream.Close();
        if (process?.WaitForExit(TimeSpan.FromSeconds(5)) == false)
        {
            process.Kill(entireProcessTree: true);
        }
    }

    public void Dispose() => Stop();

    private (Process, BlockingCollection<Outcome>) Start()
    {
        string[] arguments =
        [
            "exec", "--runtimeconfig", Path.ChangeExtension(assembly, "runtimeconfig.json"),
            "--depsfile", Path.ChangeExtension(assembly, "deps.json"), "MiniMilvus.Mutations.dll", "--worker", assembly,
        ];
        var process = Process.Start(new ProcessStartInfo("dotnet", arguments)
        {
            WorkingDirectory = Path.GetDirectoryName(assembly),
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            Environment = { ["MINIMILVUS_SLICE"] = null }, // The simulation would divide its seeds by it.
        })!;
        var replies = new BlockingCollection<Outcome>();
        process.Exited += (_, _) => replies.Add(new("the test process exited"));
        process.EnableRaisingEvents = true;
        process.OutputDataReceived += (_, line) =>
        {
            if (line.Data?.Split(TestWorker.ReplyPrefix, 2) is ["", var text])
            {
                replies.Add(new(text));
            }
        };
        process.BeginOutputReadLine();
        return (process, replies);
    }
}
