using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Experiments;
using MiniMilvus.Launcher;

namespace MiniMilvus.Benchmarks.Measuring;

/// <summary>The real server as a child process with its own data folder, and the resources that it uses.</summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    private readonly BackgroundProcess _server;
    private bool _keepsFolder;

    private ServerProcess(BackgroundProcess server, string folder, string grpc, string http) =>
        (_server, Folder, Grpc, Http) = (server, folder, grpc, http);

    public string Folder { get; }

    public string Grpc { get; }

    public string Http { get; }

    public int Id => _server.Id;

    /// <summary>The server to measure: that of this build, unless <c>--server</c> names another.</summary>
    public static string OwnProgram { get; set; } = ServerProgram.Own;

    /// <summary>A client without retries or a timeout, which would add to measured times and hide errors.</summary>
    public MilvusClient Connect() => new(
        new Uri($"http://{Grpc}"),
        new MilvusClientOptions { Retry = MilvusRetryPolicy.None, DefaultTimeout = Timeout.InfiniteTimeSpan });

    public static Task<ServerProcess> StartAsync(string folder, params string[] arguments) => StartAsync(folder, settled: false, arguments);

    /// <param name="settled">Compiles everything at once, so that no compiler thread of the runtime starts later.</param>
    public static async Task<ServerProcess> StartAsync(string folder, bool settled, params string[] arguments)
    {
        string[] all =
        [
            .. ServerProgram.Command(OwnProgram), "run", "--data", folder, "--grpc-port", "0", "--http-port", "0", "--log-level", "Warning",
            .. arguments,
        ];
        var start = new ProcessStartInfo(all[0], all[1..]);
        if (settled)
        {
            start.Environment["DOTNET_TieredCompilation"] = "0";
        }

        var server = new BackgroundProcess("the server", start) { KillsDescendants = false };
        var (grpc, http) = await server.WaitForAddressesAsync(Timeout.InfiniteTimeSpan);
        return new ServerProcess(server, folder, grpc, http);
    }

    public TimeSpan CpuTime
    {
        get
        {
            _server.Process.Refresh();
            return _server.Process.TotalProcessorTime;
        }
    }

    /// <summary>Resident memory without mapped files.</summary>
    public double AnonymousBytes => new ProcessTree(Id).Memory.Anonymous;

    /// <summary>
    /// What the process has caused so far (Linux: /proc/PID/io). Storage bytes are those of pages written or read at the storage layer;
    /// calls are reads and writes of anything, also pipes, sockets and the names that the runtime gives its threads under /proc.
    /// </summary>
    public (long StorageBytesWritten, long StorageBytesRead, long WriteCalls, long ReadCalls) Io()
    {
        var lines = File.ReadAllLines($"/proc/{Id}/io").Select(l => l.Split(": "))
            .ToDictionary(p => p[0], p => long.Parse(p[1], CultureInfo.InvariantCulture));
        return (lines["write_bytes"], lines["read_bytes"], lines["syscw"], lines["syscr"]);
    }

    /// <summary>SIGKILL; the folder stays for the next process.</summary>
    public Task KillAsync()
    {
        _keepsFolder = true;
        return _server.KillAsync();
    }

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        if (!_keepsFolder)
        {
            Directory.Delete(Folder, recursive: true);
        }
    }
}
