using System.Net.Sockets;
using MiniMilvus.EndToEnd.Chaos;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Launcher;

namespace MiniMilvus.EndToEnd;

/// <summary>One process of a cluster, which can be restarted with any release. All its runs share one log file.</summary>
internal sealed class ClusterNode(NodeSpec spec, string folder) : IAsyncDisposable
{
    private readonly TextWriter _log =
        TextWriter.Synchronized(new StreamWriter(Path.Combine(folder, $"{spec.Name}.log")) { AutoFlush = true });

    private readonly List<BackgroundProcess> _runs = [];
    private volatile string? _process;

    public string Name => spec.Name;

    public string Role => NodeSpec.RoleOf(Name);

    /// <summary>The client port of a proxy, or the role port of another node.</summary>
    public int Port => spec.Ports[0];

    public Uri Address => new($"http://{spec.Address}");

    public Uri Health => spec.Health;

    /// <summary>Whether the test has given up the node, and no longer expects it to run.</summary>
    public bool IsAbandoned { get; set; }

    /// <summary>Changes before each start. Null for an earlier release.</summary>
    public string? Process => _process;

    public BackgroundProcess Run => _runs[^1];

    /// <summary>Null while it runs.</summary>
    public int? ExitCode => Run.HasExited ? Run.Process.ExitCode : null;

    /// <summary>The nodes of <c>minimilvus cluster up</c>, with logins and three log stores.</summary>
    /// <param name="hasServices">Whether etcd and MinIO replace the shared folder.</param>
    public static IReadOnlyList<NodeSpec> Layout(string folder, bool hasServices)
    {
        var (port, service) = (ReservedPorts.Take(ClusterLayout.PortCount + 1), hasServices ? "" : null);
        var options = new Host.HostOptions { DataFolder = folder, GrpcPort = port, HttpPort = port + ClusterLayout.PortCount };
        string[] settings = [.. ClusterWorkload.LoginSettings, .. ClusterWorkload.RoleSecret];
        return new ClusterLayout(options, server: [], settings) { Etcd = service, S3 = service }.Build();
    }

    /// <summary>The proxies among the nodes.</summary>
    public static Target TargetOf(List<ClusterNode> nodes) => new([.. nodes.Where(n => n.Role == "proxy").Select(n => n.Address)])
    {
        Login = ClusterWorkload.Root,
        ProcessAt = proxy => nodes.Single(node => node.Port == proxy.Port).Process,
    };

    public string[] Command(string server, string[] settings) =>
        spec.Stage == Stage.Storage ? [.. spec.Command] : [.. ServerProgram.Command(server), .. spec.Command, .. settings];

    public void Start() => Start(ServerProcess.Executable, []);

    public void Start(string server, string[] settings)
    {
        var (command, isCurrent) = (Command(server, settings), server == ServerProcess.Executable);
        var start = Tools.StartInfo(command[0], command[1..], folder);
        start.RedirectStandardInput = true;
        spec.Environment.ToList().ForEach(variable => start.Environment[variable.Key] = variable.Value);

        // These nodes run as in production. The rehearsal of an earlier release is not under test, so only long runs pay for it.
        start.Environment.Remove("MINIMILVUS_POISON");
        if (isCurrent)
        {
            start.Environment.Remove("MINIMILVUS_REHEARSE");
        }

        _process = isCurrent ? $"{Name}#{_runs.Count + 1}" : null;
        _runs.Add(new BackgroundProcess(Name, start, onLine: _log.WriteLine));
    }

    public async Task SignalAsync(string signal)
    {
        Assert.True(ExitCode is null, $"{Name} exited with code {ExitCode} before SIG{signal}");
        await _log.WriteLineAsync($"{DateTime.UtcNow:O} the test sends SIG{signal}");
        Run.Signal(signal);
    }

    /// <returns>"ready", or what the health check reported instead.</returns>
    public async Task<string> StateAsync(HttpClient http)
    {
        try
        {
            using var reply = await http.GetAsync(Health);
            return reply.IsSuccessStatusCode ? "ready" : await reply.Content.ReadAsStringAsync();
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            return e.Message;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var run in _runs)
        {
            await run.DisposeAsync();
        }

        await _log.DisposeAsync();
    }
}
