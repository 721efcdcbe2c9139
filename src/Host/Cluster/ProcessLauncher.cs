using System.Net;
using System.Net.Sockets;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Host.Cluster;

/// <summary>Runs nodes as child processes and checks their health over HTTP.</summary>
internal sealed class ProcessLauncher(ClusterFolder folder) : INodeLauncher, IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(2) };

    /// <summary>The command that runs this program.</summary>
    public static IReadOnlyList<string> Self => Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
        ? [Environment.ProcessPath!, Path.Combine(AppContext.BaseDirectory, "minimilvus.dll")]
        : [Environment.ProcessPath!];

    /// <summary>Throws if the node's program is missing or one of its ports is in use.</summary>
    public static void CheckCanStart(NodeSpec node)
    {
        if (!Path.IsPathRooted(node.Command[0]) && ChildProcess.Find(node.Command[0]) is null)
        {
            throw MiniMilvusException.Invalid($"{node}: expected the program '{node.Command[0]}' on the PATH, found none; "
                + "install it, or pass the address of a running server");
        }

        foreach (var port in node.Ports)
        {
            try
            {
                using var listener = new TcpListener(IPAddress.Loopback, port);
                listener.Start();
            }
            catch (SocketException e)
            {
                throw MiniMilvusException.Conflict(ErrorReason.NotReady, $"{node.Name} cannot listen on {ClusterLayout.AddressOf(port)}: "
                    + $"{e.Message} (--grpc-port and --http-port move the cluster's ports)");
            }
        }
    }

    public INodeProcess Start(NodeSpec node) => new NodeProcess(node, folder.LogOf(node.Name));

    public async Task<(NodeState State, string Problem)> ProbeAsync(NodeSpec node, CancellationToken ct)
    {
        try
        {
            using var response = await _http.GetAsync(node.Health, ct);
            var body = await response.Content.ReadAsStringAsync(ct);
            return response.IsSuccessStatusCode ? (NodeState.Ready, body.StartsWith("degraded", StringComparison.Ordinal) ? body : "")
                : body.StartsWith("standby", StringComparison.Ordinal) ? (NodeState.Standby, "")
                : node.Stage == Stage.Storage || body is "starting" or "waiting" ? (NodeState.Starting, "")
                : (NodeState.Unready, body.Trim());
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or OperationCanceledException && !ct.IsCancellationRequested)
        {
            return (NodeState.Starting, "");
        }
    }

    public void Dispose() => _http.Dispose();
}
