using System.ComponentModel;
using System.Diagnostics;

namespace MiniMilvus.Host.Cluster;

/// <summary>Starts and signals child processes. The launcher of the samples, tests and benchmarks compiles this file too.</summary>
internal static class ChildProcess
{
    public const string Shell = "/bin/sh";

    /// <summary>The path of a program on the PATH or in one of <paramref name="folders"/>, or null.</summary>
    public static string? Find(string program, params string[] folders) => (Environment.GetEnvironmentVariable("PATH") ?? "")
        .Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries).Concat(folders)
        .Select(folder => Path.Combine(folder, OperatingSystem.IsWindows() ? $"{program}.exe" : program)).FirstOrDefault(File.Exists);

    /// <summary>Passes each line of a stream to its handler, if it has one, and null at the end of the stream.</summary>
    public static Process Start(ProcessStartInfo start, Action<string?>? onOutput = null, Action<string?>? onError = null)
    {
        start.RedirectStandardOutput |= onOutput is not null;
        start.RedirectStandardError |= onError is not null;
        try
        {
            var process = Process.Start(start)!;
            if (onOutput is not null)
            {
                process.OutputDataReceived += (_, e) => onOutput(e.Data);
                process.BeginOutputReadLine();
            }

            if (onError is not null)
            {
                process.ErrorDataReceived += (_, e) => onError(e.Data);
                process.BeginErrorReadLine();
            }

            return process;
        }
        catch (Win32Exception e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>Sends a signal such as TERM, unless the process has exited. Windows has no SIGTERM, so the process is killed.</summary>
    public static void Signal(Process process, string name)
    {
        if (name == "KILL" || (name == "TERM" && OperatingSystem.IsWindows()))
        {
            process.Kill();
        }
        else if (!process.HasExited)
        {
            using var kill = Start(new ProcessStartInfo(Shell, ["-c", $"kill -s {name} {process.Id} 2>/dev/null"]));
            kill.WaitForExit();
        }
    }
}
