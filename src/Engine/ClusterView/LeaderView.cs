using System.Net;
using MiniMilvus.Contracts.Internal.Cluster;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Core.Errors;
using MiniMilvus.LiveView.Cluster;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>Takes a snapshot on the leader. It asks all nodes in parallel, and neither reads nor writes the metadata store.</summary>
/// <param name="address">The leader's own.</param>
/// <param name="ownReport">For the roles in the leader's process.</param>
internal sealed class LeaderView(
    string address, IOwnership ownership, CatalogView catalog, StoreWatch stores, ClusterHistory history, IClusterPeers peers,
    Func<ProcessReport> ownReport, TimeProvider time)
{
    /// <summary>Errors: Unavailable if another coordinator may have taken over.</summary>
    public async Task<ClusterSnapshot> TakeAsync()
    {
        var addresses = catalog.Current.Sessions.Values.Select(s => s.Address)
            .Concat(stores.Current.Where(s => s.HasSession).Select(s => s.Address)).Distinct().Where(CanCall);
        var answers = await Task.WhenAll(addresses.Select(AskAsync));
        var reports = answers.Where(a => a.IsKnown).ToDictionary(a => a.Address, a => a.Report);
        reports[""] = reports[address] = ownReport();
        return await IsOwnerAsync()
            ? new SnapshotBuilder(catalog.Current, reports, time.GetUtcNow()).Build(address, stores.Current, history)
            : throw MiniMilvusException.Unavailable($"the coordinator at {address} has not renewed its lease");
    }

    /// <summary>A data node on another machine may listen on loopback, because no role calls it.</summary>
    private bool CanCall(string node) => node.Length > 0 && node != address && (!IsLoopback(node) || IsLoopback(address));

    private static bool IsLoopback(string node) => IPEndPoint.TryParse(node, out var endpoint) && IPAddress.IsLoopback(endpoint.Address);

    private async Task<(string Address, bool IsKnown, ProcessReport? Report)> AskAsync(string node)
    {
        try
        {
            return (node, true, await peers.ReportAsync(node));
        }
        catch (MiniMilvusException e)
        {
            return (node, e.Kind != ErrorKind.NotFound, null);
        }
    }

    /// <summary>On a full bucket, the lease cannot be renewed, but ownership can still be confirmed.</summary>
    private async Task<bool> IsOwnerAsync()
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(1), time);
        try
        {
            return ownership.IsHeld || await ownership.ConfirmAsync(limit.Token);
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }
}
