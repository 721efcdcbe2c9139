using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.ClusterView;
using MiniMilvus.Host;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Maintenance.Doctor;

/// <summary>Asks the leader which links between the nodes and stores are broken, and turns them into findings of <c>doctor</c>.</summary>
internal sealed class LinkCheck(HostOptions options, IClusterPeers peers, TimeProvider time)
{
    private const string Expected = "a working link", Advice = "check the network between the two; the caller's log has the error";

    public async Task<IReadOnlyList<HealthFinding>> RunAsync(CatalogSnapshot catalog, CancellationToken ct)
    {
        var nodes = catalog.Sessions.Values.Select(s => s.Address).Where(a => a.Length > 0).Distinct().ToList();
        if (nodes.Count == 0 && options.CoordinatorAddress.Length == 0)
        {
            return [];
        }

        var coordinators = options.CoordinatorAddress.Length > 0 ? options.CoordinatorAddress
            : (await Task.WhenAll(nodes.Select(AskAsync)).WaitAsync(ct)).FirstOrDefault(r => r?.Coordinators.Length > 0)?.Coordinators;
        var snapshot = await new RemoteView(() => coordinators ?? "", peers, time).TakeAsync().WaitAsync(ct);
        if (snapshot.Leader is null)
        {
            // Not a warning: the other findings report a missing leader, and an older one is healthy but cannot answer.
            return [HealthFinding.Ok("links", "not checked, because no leader answered; pass --coordinator and the role secret")];
        }

        // The leader cannot tell a process that is cut off from one that has exited, but the process itself can.
        var silent = snapshot.Silent ?? [];
        var answers = await Task.WhenAll(silent.Select(node => AskAsync(node.Address))).WaitAsync(ct);
        List<HealthFinding> findings =
        [
            .. (snapshot.BrokenLinks ?? []).Select(link => HealthFinding.Problem("link", link.ToString(), Expected, Advice)),
            .. silent.Zip(answers).Where(a => a.Second?.Problem.Length > 0)
                .Select(a => HealthFinding.Problem("link", $"{a.First.Role} {a.First.Address} {a.Second!.Problem}", Expected, Advice)),
        ];
        return findings.Count > 0 ? findings : [HealthFinding.Ok("links", "no process reports a broken link")];
    }

    private async Task<ProcessReport?> AskAsync(string address)
    {
        try
        {
            return await peers.ReportAsync(address);
        }
        catch (MiniMilvusException)
        {
            return null; // An unreachable node that has a session gets a finding of its own.
        }
    }
}
