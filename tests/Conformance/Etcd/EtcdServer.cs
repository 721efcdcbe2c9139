using System.Diagnostics;
using MiniMilvus.Launcher;
using MiniMilvus.Storage.Etcd;

namespace MiniMilvus.Conformance.Etcd;

/// <summary>One etcd of one member on loopback, with a data folder of its own that outlives its process.</summary>
public sealed class EtcdServer : IAsyncDisposable
{
    private static int s_roots;
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(60);
    private readonly TemporaryFolder _folder = new(isUnderTest: false);
    private readonly string[] _more;
    private readonly string _scheme;
    private readonly int _clientPort = ReservedPorts.Take();
    private readonly int _peerPort = ReservedPorts.Take();
    private BackgroundProcess? _process;

    private EtcdServer(string scheme, string[] more)
    {
        _scheme = scheme;
        _more = more;
    }

    public string Endpoint => $"{_scheme}://127.0.0.1:{_clientPort}";

    /// <summary>Each time another root path.</summary>
    public EtcdOptions Options => new() { Endpoints = [Endpoint], RootPath = $"deployment-{Interlocked.Increment(ref s_roots)}" };

    /// <param name="more">Further arguments of etcd.</param>
    public static async Task<EtcdServer> StartAsync(string scheme = "http", params string[] more)
    {
        Tools.Require("etcd");
        var server = new EtcdServer(scheme, more);
        try
        {
            await server.RestartAsync();
            return server;
        }
        catch
        {
            await server.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a new process with the same ports and data.</summary>
    public async Task RestartAsync()
    {
        var (client, peer) = ($"{_scheme}://127.0.0.1:{_clientPort}", $"http://127.0.0.1:{_peerPort}");
        string[] arguments =
        [
            // Without fsync: a killed process loses nothing that it wrote, and the machine stays up.
            "--name", $"n{_clientPort}", "--data-dir", _folder.Path, "--logger", "zap", "--unsafe-no-fsync",
            "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls",
            peer,
            "--initial-cluster", $"n{_clientPort}={peer}", .. _more,
        ];
        _process = new BackgroundProcess("etcd", new ProcessStartInfo("etcd", arguments) { WorkingDirectory = _folder.Path });
        await _process.WaitUntilReadyAsync(line => line.Contains("serving client traffic", StringComparison.Ordinal), StartTime);
    }

    /// <summary>SIGKILL: every connection breaks.</summary>
    public Task KillAsync() => _process?.DisposeAsync().AsTask() ?? Task.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        _folder.Delete();
    }
}

/// <summary>One server for all tests of a class, started by the first that asks: a class whose tests are skipped starts none.</summary>
public sealed class EtcdFixture : IAsyncDisposable
{
    private EtcdServer? _server;

    public async Task<EtcdServer> ServerAsync() => _server ??= await EtcdServer.StartAsync();

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;
}
