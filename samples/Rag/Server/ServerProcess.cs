using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using MiniMilvus.Launcher;

namespace MiniMilvus.Rag.Server;

/// <summary>
/// <c>minimilvus run</c> as a child process. It exits when its standard input closes, which the operating system ensures even if this
/// program is killed.
/// </summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    private const int LogLinesMax = 50;
    public static readonly TimeSpan StartTime = TimeSpan.FromSeconds(90);
    private static readonly TimeSpan StopTime = TimeSpan.FromSeconds(15);

    private readonly BackgroundProcess _server;

    private ServerProcess(BackgroundProcess server) => _server = server;

    public int Id => _server.Id;

    /// <summary>HOST:PORT of the Milvus API.</summary>
    public string GrpcAddress { get; private set; } = "";

    /// <summary>HOST:PORT of health, metrics and the live log.</summary>
    public string HttpAddress { get; private set; } = "";

    public string LastError => _server.LastError;

    /// <summary>Returns when the server is ready. Port 0 selects a free port.</summary>
    /// <param name="dataFolder">An absolute path, because the server has a different working folder.</param>
    public static async Task<ServerProcess> StartAsync(
        string dataFolder, int grpcPort, int httpPort, CancellationToken ct, bool isOwnerOnly = true)
    {
        Directory.CreateDirectory(dataFolder);
        // It runs in its data folder, so that it does not read an unrelated appsettings.json in the user's.
        var start = new ProcessStartInfo(
            DotnetProgram(),
            [
                Path.Combine(AppContext.BaseDirectory, "minimilvus.dll"), "run", "--exit-on-stdin-close",
                "--data", dataFolder, "--log-level", "Warning", "--common.security.defaultAccess", isOwnerOnly ? "Owner" : "Machine",
                "--grpc-port", grpcPort.ToString(CultureInfo.InvariantCulture),
                "--http-port", httpPort.ToString(CultureInfo.InvariantCulture),
            ])
        {
            RedirectStandardInput = true, WorkingDirectory = dataFolder,
            // This server is mostly idle, so memory matters more than peak throughput. The runtime's values are hexadecimal.
            Environment =
            {
                ["DOTNET_TieredPGO"] = "0", ["DOTNET_TC_CallCountThreshold"] = "1000", ["DOTNET_GCgen0size"] = "400000",
                ["MALLOC_ARENA_MAX"] = "1", ["MALLOC_MMAP_THRESHOLD_"] = "131072",
            },
        };
        DiskLimits.Apply(start.Environment);
        var server = new ServerProcess(Start(start));
        try
        {
            (server.GrpcAddress, server.HttpAddress) = await server._server.WaitForAddressesAsync(StartTime, ct);
            return server;
        }
        catch (TimeoutException e)
        {
            throw new TimeoutException($"The server was not ready within {StartTime.TotalSeconds:F0} s: {server.LastError}", e);
        }
        catch (InvalidOperationException e)
        {
            throw new InvalidOperationException($"The server did not start: {server.LastError}", e);
        }
    }

    public Task EndedAsync(CancellationToken ct) => _server.Exited.WaitAsync(ct);

    /// <summary>SIGKILL: no handler runs, nothing is flushed.</summary>
    public void Kill() => _server.Signal("KILL");

    /// <summary>Requests a clean shutdown, and kills the server if that takes too long.</summary>
    public async ValueTask DisposeAsync()
    {
        _server.Process.StandardInput.Close();
        await _server.KillAsync(gracePeriod: StopTime);
        await _server.DisposeAsync();
    }

    private static BackgroundProcess Start(ProcessStartInfo start)
    {
        try
        {
            return new BackgroundProcess("the server", start, LogLinesMax) { KillsDescendants = false };
        }
        catch (IOException e)
        {
            throw new InvalidOperationException($"The server cannot be started with {start.FileName}: {e.Message}", e);
        }
    }

    /// <summary>The dotnet that runs this program, which need not be on the PATH.</summary>
    private static string DotnetProgram()
    {
        var name = OperatingSystem.IsWindows() ? "dotnet.exe" : "dotnet";
        var beside = Path.GetFullPath(Path.Combine(RuntimeEnvironment.GetRuntimeDirectory(), "..", "..", "..", name));
        return File.Exists(beside) ? beside : name;
    }
}
