using System.Text;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Host.Cluster;
using MiniMilvus.Host.Security;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Cli;

/// <summary><c>minimilvus inspect cluster</c>: asks the given coordinators, or else the <c>cluster up</c> of the data folder.</summary>
internal static class InspectClusterVerb
{
    /// <summary>Errors: Unavailable if no leader answers. The last known state, if any, is printed first.</summary>
    public static async Task<int> RunAsync(HostOptions options, bool json, TextWriter output, TimeProvider time, CancellationToken ct)
    {
        var snapshot = options.CoordinatorAddress.Length > 0
            ? await AskLeaderAsync(options, time)
            : await AskSupervisorAsync(options, time, ct);
        if (json)
        {
            await output.WriteLineAsync(Encoding.UTF8.GetString(snapshot.ToJson()));
        }
        else if (snapshot.Nodes.Count > 0)
        {
            await output.WriteLineAsync(string.Join(output.NewLine, new ClusterText(snapshot).Lines()));
        }

        return snapshot.Leader is not null ? 0 : throw MiniMilvusException.Unavailable($"no leader answers: {snapshot.Error}");
    }

    private static async Task<ClusterSnapshot> AskLeaderAsync(HostOptions options, TimeProvider time)
    {
        using var connections = Connections.ToRoles(options.RoleSecret, RoleTls.Load(options, time));

        // The command asks only once, and its timeout includes compiling the gRPC client in a new process.
        var client = new ClusterClient(connections, time) { DescribeTimeout = TimeSpan.FromSeconds(10) };
        var peers = new AnyPortClient(client, ClientToken.FromEnvironment(), time);
        return await new RemoteView(() => options.CoordinatorAddress, peers, time).TakeAsync();
    }

    private static async Task<ClusterSnapshot> AskSupervisorAsync(HostOptions options, TimeProvider time, CancellationToken ct)
    {
        var folder = new ClusterFolder(options.DataFolder);
        return File.Exists(folder.SocketFile)
            ? (await ControlSocket.SendAsync(folder, new(ControlVerb.Inspect), time, ct)).Snapshot
                ?? throw MiniMilvusException.Unavailable($"the cluster in {folder.Data} was started by an older version")
            : throw MiniMilvusException.Unavailable(
                $"no cluster is running in {folder.Data}; pass --address HOST:PORT, or the --data of `minimilvus cluster up`");
    }
}
