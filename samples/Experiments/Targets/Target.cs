using System.Diagnostics;
using System.IO.Enumeration;
using MiniMilvus.Launcher;

namespace MiniMilvus.Experiments;

/// <summary>A server under test, and its driver. Experiments, runbooks and benchmarks reach every engine through this class.</summary>
/// <param name="folder">An existing folder for the data of a child process, or null for a server that is already running.</param>
internal abstract class Target(string? folder) : IAsyncDisposable
{
    public const int RequestSecondsMax = 300;
    protected static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(RequestSecondsMax);
    protected static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly EnumerationOptions s_recursive = new() { RecurseSubdirectories = true };

    private BackgroundProcess? _process;
    private double _cpuBeforeCrashes, _peakBytes;
    private bool _isKilled;

    /// <summary>Supplies the vectors and the index of new collections, and the user's stop and start commands.</summary>
    public RunSettings Run { get; set; } = new();

    /// <summary>The engine and its version. Like <see cref="Configuration"/>, it is known after <see cref="OpenAsync"/>.</summary>
    public string Name { get; protected set; } = "";

    /// <summary>Precision, durability and changed settings.</summary>
    public string Configuration { get; protected set; } = "";

    /// <summary>The relative error of a vector that is read back.</summary>
    public virtual double VectorError => 0;

    /// <summary>Whether searches may miss acknowledged writes, as those of an asynchronous replica do.</summary>
    public virtual bool MayLag => false;

    /// <summary>Alternative ways to run the same search. A benchmark measures each.</summary>
    public virtual IReadOnlyList<string> Modes => [""];

    public virtual bool IsRunning => !_isKilled && _process is not { HasExited: true };

    public virtual bool CanFreeze => Usage is not null && !OperatingSystem.IsWindows();

    public virtual string? Folder => folder;

    /// <summary>Null for a server at an address.</summary>
    public virtual ProcessTree? Usage => _process is null ? null : new(_process.Id);

    public double CpuSeconds => _cpuBeforeCrashes + (Usage?.CpuSeconds ?? double.NaN);

    /// <summary>The latest output of a child process.</summary>
    public string? Log => _process?.Log;

    /// <summary>Starts the server unless it is running, and returns when it serves its data.</summary>
    public virtual async Task OpenAsync(CancellationToken ct)
    {
        if (folder is not null)
        {
            var command = await PrepareAsync(folder, ct);
            _process = new(command[0], new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = folder }, linesMax: 200);
        }
        else if (_isKilled)
        {
            await RunShellAsync("--start-command", Run.StartCommand!);
        }

        var deadline = folder is not null || _isKilled ? Clock.Real.Now + RequestSecondsMax : 0;
        for (_isKilled = false; ; await Task.Delay(PollInterval, ct))
        {
            try
            {
                await ConnectAsync(ct);
                return;
            }
            catch (Exception e) when (!ct.IsCancellationRequested && Clock.Real.Now < deadline)
            {
                if (_process is { HasExited: true })
                {
                    throw new InvalidOperationException($"the server exited: {_process.LastError}", e);
                }
            }
        }
    }

    /// <summary>SIGKILL: no handler runs and nothing is flushed.</summary>
    public virtual async Task KillAsync()
    {
        await (_process?.DisposeAsync().AsTask() ?? RunShellAsync("--stop-command", Run.StopCommand!));
        _isKilled = true;
    }

    /// <summary>Kills the server and restarts it on the same data. It is started again even if the run is interrupted meanwhile.</summary>
    public async Task CrashAsync(CancellationToken ct)
    {
        _cpuBeforeCrashes = CpuSeconds;
        await KillAsync();
        await OpenAsync(ct);
    }

    /// <summary>Sends STOP or CONT to the server's process.</summary>
    public virtual void Signal(string name) => _process!.Signal(name);

    /// <summary>Creates an empty table with its index.</summary>
    public abstract Task CreateAsync(Table table, CancellationToken ct);

    /// <summary>Fills an empty table with keys from 0, as the engine recommends. Returns when all rows are indexed.</summary>
    public virtual Task LoadAsync(Table table, int rows, Func<long, float[]> vectorOf, CancellationToken ct) =>
        InBatchesAsync(0, rows, 1000, inFlight: 4, keys => WriteAsync(table, keys, [.. keys.Select(vectorOf)], mayExist: false, ct));

    /// <summary>Persists the tables, so that a restart does not replay their load.</summary>
    public virtual Task CheckpointAsync(CancellationToken ct) => Task.CompletedTask;

    /// <returns>The timestamp of the write, or 0 if the engine has none.</returns>
    public abstract Task<ulong> WriteAsync(Table table, long[] keys, float[][] vectors, bool mayExist, CancellationToken ct);

    /// <inheritdoc cref="WriteAsync"/>
    public abstract Task<ulong> DeleteAsync(Table table, long[] keys, CancellationToken ct);

    public abstract Task<IReadOnlyList<long>> SearchAsync(Table table, float[] query, SearchOptions options, CancellationToken ct);

    /// <summary>Returns those of the consecutive keys that exist after all acknowledged writes. Unrequested vectors may be empty.</summary>
    public abstract Task<Dictionary<long, float[]>> ReadAsync(Table table, long[] keys, bool withVectors, CancellationToken ct);

    public abstract Task<long> CountAsync(Table table, CancellationToken ct);

    public abstract Task DropAsync(Table table, CancellationToken ct);

    public virtual Task<Dictionary<string, double>> ObserveAsync(CancellationToken ct) =>
        Task.FromResult<Dictionary<string, double>>(Usage is not { Memory: var (anonymous, mapped) } usage ? [] : new()
        {
            ["memory_mb"] = (anonymous + mapped) / 1e6,
            ["peak_mb"] = (_peakBytes = Math.Max(_peakBytes, anonymous + mapped)) / 1e6,
            ["anonymous_mb"] = anonymous / 1e6,
            ["mapped_mb"] = mapped / 1e6,
            ["disk_written_mb"] = usage.WrittenBytes / 1e6,
            ["disk_mb"] = new FileSystemEnumerable<long>(Folder!, (ref entry) => entry.Length, s_recursive).Sum() / 1e6,
        });

    /// <summary>Waits until background work, such as indexing and compaction, uses less than a tenth of a core.</summary>
    public async Task SettleAsync(CancellationToken ct)
    {
        var (deadline, cpu, backlog) = (Clock.Real.Now + RequestSecondsMax, double.MinValue, double.MaxValue);

        // A server at an address reports no CPU time, but it may report a shrinking backlog.
        while ((await ObserveAsync(ct)).GetValueOrDefault("unindexed_rows") is var rows && Clock.Real.Now < deadline
            && (CpuSeconds - cpu > 0.1 || (rows > 0 && rows < backlog)))
        {
            (cpu, backlog) = (CpuSeconds, rows);
            await Task.Delay(TimeSpan.FromSeconds(1), ct);
        }
    }

    /// <summary>Ends a child process and deletes its data.</summary>
    public virtual async ValueTask DisposeAsync()
    {
        await (_process?.DisposeAsync() ?? ValueTask.CompletedTask);
        if (Directory.Exists(folder))
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    public static long[] Keys(long first, long count) => [.. Enumerable.Range(0, (int)count).Select(i => first + i)];

    public static Task InBatchesAsync(int first, int end, int size, int inFlight, Func<long[], Task> send) => Parallel.ForEachAsync(
        Keys(first, end - first).Chunk(size), new ParallelOptions { MaxDegreeOfParallelism = inFlight }, (keys, _) => new(send(keys)));

    /// <summary>Runs a tool to completion and returns its output.</summary>
    public static async Task<string> RunToolAsync(params string[] command)
    {
        await using var tool = new BackgroundProcess(command[0], new(command[0], command[1..]));
        return await tool.WaitForExitAsync(TimeLimit) == 0 ? tool.Log : throw new InvalidOperationException($"{tool}");
    }

    /// <summary>Returns the command that runs the server on loopback, with its data in the folder.</summary>
    protected abstract Task<string[]> PrepareAsync(string folder, CancellationToken ct);

    /// <summary>Replaces all connections. Throws while the server does not serve its data.</summary>
    protected abstract Task ConnectAsync(CancellationToken ct);

    /// <summary>The output is not captured, because a server that the command starts would keep the pipe open.</summary>
    private static async Task RunShellAsync(string option, string command)
    {
        using var shell = OperatingSystem.IsWindows() ? Process.Start("cmd", $"/c {command}") : Process.Start("sh", ["-c", command]);
        await Task.WhenAny(shell.WaitForExitAsync(), Task.Delay(TimeLimit));
        if (!shell.HasExited || shell.ExitCode != 0)
        {
            throw new InvalidOperationException($"{option} {(shell.HasExited ? $"exited with code {shell.ExitCode}" : "did not return")}");
        }
    }
}
