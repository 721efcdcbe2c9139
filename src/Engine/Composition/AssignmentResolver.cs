using System.Collections.Concurrent;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Engine.Composition;

/// <summary>Finds the owner of a pchannel in the catalog: either the local streaming node or a remote one, reached over gRPC.</summary>
internal sealed class AssignmentResolver(
    CatalogView catalog, string ownAddress, Func<string, IStreamingHandler> connect, TimeProvider time) : IAssignmentResolver
{
    private static readonly TimeSpan OwnerLookupTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long to wait for a new owner before retrying the current one, which may only be replaying its log.</summary>
    private static readonly TimeSpan s_newerOwnerWait = TimeSpan.FromSeconds(3);

    private readonly ConcurrentDictionary<string, IStreamingHandler> _remote = new();

    /// <summary>The streaming node in this process, once it has started.</summary>
    public IStreamingHandler? Local { get; set; }

    public async ValueTask<(ChannelAssignment Assignment, IStreamingHandler Handler)> ResolveAsync(PChannel channel, CancellationToken ct)
    {
        var assignment = await RequireAsync(channel, ct);
        var handler = assignment.Address == ownAddress && Local is { } local ? local : _remote.GetOrAdd(assignment.Address, connect);
        return (assignment, handler);
    }

    public async ValueTask InvalidateAsync(ChannelAssignment assignment, CancellationToken ct) =>
        await FindAsync(assignment.Channel, assignment.Term, s_newerOwnerWait, ct);

    public async ValueTask WaitForChangeAsync(ChannelAssignment assignment, CancellationToken ct) =>
        await FindAsync(assignment.Channel, assignment.Term, Timeout.InfiniteTimeSpan, ct);

    /// <summary>
    /// Closes the connections to dead or excluded streaming nodes, until cancelled. Their pending appends fail and are resent to the next
    /// owner, which deduplicates them.
    /// </summary>
    public async Task RunAsync(CancellationToken ct)
    {
        for (var view = catalog.Current; ; view = await catalog.ChangedAsync(view.Revision, ct))
        {
            foreach (var (address, handler) in _remote)
            {
                if (!view.Sessions.Values.Any(s => s.Role == NodeSession.StreamingNode && s.Address == address
                        && (s.Exclusion is null || view.Assignments.Values.Any(a => a.NodeId == s.NodeId)))
                    && _remote.TryRemove(KeyValuePair.Create(address, handler)))
                {
                    (handler as IDisposable)?.Dispose();
                }
            }
        }
    }

    private async ValueTask<ChannelAssignment> RequireAsync(PChannel channel, CancellationToken ct) =>
        await FindAsync(channel, Term.None, OwnerLookupTimeout, ct)
        ?? throw MiniMilvusException.Unavailable($"pchannel {channel}: no owner within {OwnerLookupTimeout.TotalSeconds:0} s");

    /// <returns>Null if no assignment with a higher term appears in time.</returns>
    private async ValueTask<ChannelAssignment?> FindAsync(PChannel channel, Term above, TimeSpan within, CancellationToken ct)
    {
        using var timeout = new CancellationTokenSource(within, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, timeout.Token);
        while (true)
        {
            // An owner from before a repair may still serve the discarded entries from its tail buffer (D11).
            var snapshot = catalog.Current;
            if (snapshot.AssignmentOf(channel) is { } assignment && assignment.Term > above && assignment.NodeId >= snapshot.FirstNode)
            {
                return assignment;
            }

            try
            {
                await catalog.ChangedAsync(snapshot.Revision, either.Token);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                return null;
            }
        }
    }
}
