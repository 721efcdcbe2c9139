using System.Text;
using MiniMilvus.Contracts;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Transport;

namespace MiniMilvus.Maintenance.Commands;

/// <summary><c>minimilvus inspect cluster</c>: asks the given coordinators, or else the <c>cluster up</c> of the data folder.</summary>
internal static class InspectClusterVerb
{
    /// <summary>Errors: Unavailable if no leader answers. The last known state, if any, is printed first.</summary>
    public static async Task<int> RunAsync(CommandContext command, bool json, Func<Task<ClusterSnapshot>> askSupervisor)
    {
        var (options, output) = command;
        var snapshot = options.CoordinatorAddress.Length > 0 ? await AskLeaderAsync(command) : await askSupervisor();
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

    private static async Task<ClusterSnapshot> AskLeaderAsync(CommandContext command)
    {
        var (options, time) = (command.Options, command.Time);
        using var connections = Connections.ToRoles(options.RoleSecret, command.Tls);

        // The command asks only once, and its timeout includes compiling the gRPC client in a new process.
        var client = new ClusterClient(connections, time) { DescribeTimeout = TimeSpan.FromSeconds(10) };
        var peers = new AnyPortClient(client, ClientToken.FromEnvironment(), time);
        return await new RemoteView(() => options.CoordinatorAddress, peers, time).TakeAsync();
    }
}
