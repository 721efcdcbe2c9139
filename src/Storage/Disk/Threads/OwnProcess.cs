namespace MiniMilvus.Storage.Disk;

/// <summary>The process that this is.</summary>
public static class OwnProcess
{
    /// <summary>Makes waits accurate to about 1 ms until the process exits. By default, Windows rounds them up to 15.6 ms ticks.</summary>
    public static bool TryUsePreciseTimers() => !OperatingSystem.IsWindows() || NativeMethods.TryUsePreciseTimersOnWindows();

    /// <summary>Raises the thread pool's minimum, so that disks opened later can block its threads. A library must not call it.</summary>
    public static void ReservePoolThreadsForDisks()
    {
        ThreadPool.GetMinThreads(out var workers, out var completions);
        ThreadPool.SetMinThreads(Math.Max(workers, Environment.ProcessorCount + RealDisk.DefaultParallel), completions);
    }

    /// <summary>
    /// Starts its program again with the same arguments and one more environment variable. It keeps its id, its folder and its streams.
    /// Returns only where that cannot be done: anywhere but on Linux.
    /// </summary>
    public static void TryRestart(string variable, string value)
    {
        if (OperatingSystem.IsLinux() && Environment.ProcessPath is { } program)
        {
            ForgetDiagnosticSocket();
            NativeMethods.Restart(program, File.ReadAllBytes("/proc/self/cmdline"), variable, value);
        }
    }

    /// <summary>
    /// The runtime listens there for dotnet-dump and the like. The next one has the same name for it, and would find it taken.
    /// </summary>
    private static void ForgetDiagnosticSocket()
    {
        try
        {
            foreach (var socket in Directory.GetFiles(Path.GetTempPath(), $"dotnet-diagnostic-{Environment.ProcessId}-*-socket"))
            {
                File.Delete(socket);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Tools will not find this process, and nobody else needs the socket.
        }
    }
}
