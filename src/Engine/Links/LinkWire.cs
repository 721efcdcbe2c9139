using Grpc.Core;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Coordinator.Health;
using MiniMilvus.Host;
using MiniMilvus.Transport;

namespace MiniMilvus.Engine.Links;

/// <summary>Carries link reports to the coordinator, and its verdicts back.</summary>
internal static class LinkWire
{
    public static async Task<Verdict?> SendAsync(CallInvoker coordinator, LinkReport report, CancellationToken ct)
    {
        var request = new ReportLinksRequest
        {
            Process = report.Process,
            Address = report.Address,
            Roles = { report.Roles },
            Nodes = { report.Nodes },
            Links = { report.Links.Select(l => new LinkState { Role = l.To.Role, Address = l.To.Address, Silence = l.Silence }) },
            Quorum = report.Quorum,
        };
        var client = new ClusterService.ClusterServiceClient(coordinator);
        var reply = await RpcErrors.CallAsync(client.ReportLinksAsync(request, cancellationToken: ct), ct);
        return reply.Problem.Length == 0 ? null : new Verdict(reply.Problem, reply.IsReplaceable);
    }

    public static LinkReport FromWire(ReportLinksRequest request) => new(
        request.Process, request.Address, request.Roles, request.Nodes,
        [.. request.Links.Select(l => new Link(new Peer(l.Role, l.Address), l.Silence))], request.Quorum);

    public static ReportLinksResponse ToWire(Verdict? verdict) =>
        new() { Problem = verdict?.Problem ?? "", IsReplaceable = verdict?.IsReplaceable ?? false };
}
