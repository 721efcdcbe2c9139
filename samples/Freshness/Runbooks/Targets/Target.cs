using System.Diagnostics;
using System.IO.Enumeration;
using MiniMilvus.Launcher;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>A server under test with one collection. It is either a child process or a server at an address.</summary>
internal abstract class Target : IAsyncDisposable
{
    protected static readonly TimeSpan TimeLimit = TimeSpan.FromSeconds(Player.RequestSecondsMax);
    private static readonly EnumerationOptions s_recursive = new() { RecurseSubdirectories = true };
    private BackgroundProcess? _process;
    private string _folder = "";
    private double _cpuBeforeCrashes;

    /// <summary>The version and the index. Like <see cref="Durability"/>, it is known after <see cref="OpenAsync"/>.</summary>
    public string Description { get; protected set; } = "";

    public string Durability { get; protected set; } = "unknown";

    /// <summary>The relative error of a vector that is read back.</summary>
    public virtual double VectorError => 0;

    /// <summary>NaN for a server at an address, as is <see cref="ResidentMegabytes"/>.</summary>
    public double CpuSeconds => _cpuBeforeCrashes + (Usage?.CpuSeconds ?? double.NaN);

    public double ResidentMegabytes => Usage?.ResidentBytes / 1e6 ?? double.NaN;

    /// <summary>The latest output of a child process.</summary>
    public string? Log => _process?.Log;

    protected bool IsDurable { get; set; }

    /// <summary>The name of the collection, or null if there is none.</summary>
    protected string? Name { get; set; }

    private ProcessTree? Usage => _process is null ? null : new(_process.Id);

    /// <summary>Starts the server if it is a child process, connects, and waits until it serves its data.</summary>
    public abstract Task OpenAsync(CancellationToken ct);

    /// <summary>Replaces the collection with an empty one under a new name.</summary>
    public virtual async Task ResetAsync(CancellationToken ct)
    {
        await (Name is null ? Task.CompletedTask : DropAsync(ct));
        Name = $"runbook_{Guid.NewGuid():N}";
    }

    public abstract Task WriteAsync(int[] keys, float[][] vectors, bool mayExist, CancellationToken ct);

    public abstract Task DeleteAsync(int[] keys, CancellationToken ct);

    public abstract Task<IReadOnlyList<long>> SearchAsync(float[] query, CancellationToken ct);

    public abstract Task<long> CountAsync(CancellationToken ct);

    /// <summary>Returns those of the consecutive keys that exist. Their vectors are empty unless requested.</summary>
    public abstract Task<Dictionary<int, float[]>> ReadAsync(int[] keys, bool withVectors, CancellationToken ct);

    public virtual Task<List<(string Metric, double Value)>> ObserveAsync(CancellationToken ct) =>
        Task.FromResult<List<(string, double)>>(Usage is not { } usage ? [] :
        [
            ("memory_mb", usage.ResidentBytes / 1e6), ("peak_mb", usage.PeakBytes / 1e6), ("anonymous_mb", usage.AnonymousBytes / 1e6),
            ("disk_written_mb", usage.WrittenBytes / 1e6),
            ("disk_mb", new FileSystemEnumerable<long>(_folder, (ref entry) => entry.Length, s_recursive).Sum() / 1e6),
        ]);

    /// <summary>Killing a server that promises no durability would only show that it restarts empty.</summary>
    public virtual bool Supports(Operation fault) =>
        _process is not null && (fault == Operation.Kill ? IsDurable : !OperatingSystem.IsWindows());

    /// <summary>Sends SIGKILL, and restarts the server on the same data.</summary>
    public virtual async Task CrashAsync(CancellationToken ct)
    {
        _cpuBeforeCrashes = CpuSeconds;
        await _process!.DisposeAsync();
        await OpenAsync(ct);
    }

    public async Task FreezeAsync(TimeSpan duration, CancellationToken ct)
    {
        _process!.Signal("STOP");
        await Task.Delay(duration, ct);
        _process.Signal("CONT");
    }

    /// <summary>Ends a child process. On any other server it drops the collection, also after Ctrl-C.</summary>
    public virtual async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await _process.DisposeAsync();
        }
        else if (Name is not null)
        {
            using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            await DropAsync(timeout.Token);
        }
    }

    protected abstract Task DropAsync(CancellationToken ct);

    protected BackgroundProcess Start(string folder, string[] command) =>
        _process = new(command[0], new ProcessStartInfo(command[0], command[1..]) { WorkingDirectory = _folder = folder }, linesMax: 200);
}
