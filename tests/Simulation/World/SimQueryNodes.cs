using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Simulation.World;

/// <summary>
/// Query nodes that are processes of their own. They come, end as by kill -9, and hang as by SIGSTOP. What crosses to the server's process
/// and back is a call that is lost when one of the two dies.
/// </summary>
/// <param name="create">A query node in the given process, at the given address, over the given catalog and coordinator.</param>
internal sealed class SimQueryNodes(
    SimProcess server, IMetaStore meta, ICoordinator coordinator, SimLog log,
    Func<string, SimProcess, CatalogView, ICoordinator, Func<string, IQueryNode>, Task<QueryNodeRole>> create)
{
    /// <summary>After so long without a sign the coordinator ends a session.</summary>
    private static readonly TimeSpan s_silenceMax = TimeSpan.FromSeconds(5);

    private readonly SortedDictionary<string, Node> _nodes = new(StringComparer.Ordinal);
    private int _started;

    /// <summary>Starts one more.</summary>
    public void Start()
    {
        var address = $"query:{++_started}";
        var node = new Node(server.Start(address), new CancellationTokenSource());
        _nodes[address] = node;
        log.Add($"{address} starts");
        node.Process.Post(_ => _ = RunAsync(address, node), null);
    }

    /// <summary>One of them comes to harm, by chance; and another one starts where one is gone.</summary>
    public async Task DisturbAsync(int count, Random random)
    {
        while (!server.IsDead)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(random.Next(100, 2000)), server.Time);
            var (address, node) = _nodes.ElementAt(random.Next(_nodes.Count));
            switch (random.Next(4))
            {
                case 0:
                    log.Add($"{address} is killed");
                    Happened.Shared.Add(Happened.QueryNodeKilled);
                    End(address, node);
                    break;
                case 1:
                    await PauseAsync(address, node, TimeSpan.FromMilliseconds(random.Next(50, 8000)));
                    break;
                case 2 when _nodes.Count <= count:
                    Start();
                    break;
            }

            while (_nodes.Count < count)
            {
                Start();
            }
        }
    }

    /// <summary>A shard for which a node answers that is still there goes on being answered for.</summary>
    public async Task FollowAsync(CatalogView view, Violations violations)
    {
        for (var (before, now) = (view.Current, view.Current); ; (before, now) = (now, await view.ChangedAsync(now.Revision, default)))
        {
            foreach (var shard in now.Replicas.Keys.Where(before.Replicas.ContainsKey).OrderBy(c => c.Name, StringComparer.Ordinal))
            {
                // A session that ended and resumed between the two views is a new object.
                var answered = before.ReplicasOf(shard)
                    .Where(r => r.Answers && ReferenceEquals(before.Sessions[r.NodeId], now.Sessions.GetValueOrDefault(r.NodeId))).ToList();
                if (answered.Count > 0 && !now.ReplicasOf(shard).Any(r => r.Answers))
                {
                    violations.Add("Q9 a shard that moves is answered for all the time",
                        $"{shard}: {before.Replicas[shard]} became {now.Replicas[shard]}");
                }
            }
        }
    }

    /// <summary>As a proxy reaches it.</summary>
    public IQueryNode Connect(string address) => new Link(this, address);

    private async Task PauseAsync(string address, Node node, TimeSpan time)
    {
        log.Add($"{address} hangs for {time.TotalMilliseconds:0} ms");
        Happened.Shared.Add(Happened.QueryNodeHung);
        node.Process.Pause();
        await Task.Delay(time < s_silenceMax ? time : s_silenceMax, server.Time);
        if (time >= s_silenceMax)
        {
            End(address, node); // its session has ended, and a node that learns that ends, too
        }
        else
        {
            node.Process.Resume();
        }
    }

    private void End(string address, Node node)
    {
        _nodes.Remove(address);
        node.Process.Kill();
        node.Connection.Cancel();
    }

    private async Task RunAsync(string address, Node node)
    {
        try
        {
            var view = new CatalogView(meta, node.Process.Time);
            _ = view.RunAsync(CancellationToken.None);
            await view.RefreshAsync(CancellationToken.None);
            node.Role = await create(
                address, node.Process, view, new RemoteCoordinator(server, coordinator, node.Connection.Token), Connect);
            await node.Role.RunAsync(CancellationToken.None);
        }
        catch (Exception e)
        {
            log.Add($"{address} ends: {e}");
            server.Post(_ => End(address, node), null);
        }
    }

    private sealed class Node(SimProcess process, CancellationTokenSource connection)
    {
        public SimProcess Process => process;

        /// <summary>Fires, in the server's process, when the node's process has ended.</summary>
        public CancellationTokenSource Connection => connection;

        public QueryNodeRole? Role { get; set; }
    }

    private sealed class Link(SimQueryNodes nodes, string address) : IQueryNode
    {
        public ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct) =>
            CallAsync((n, token) => n.SearchAsync(request, token), ct);

        public ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct) =>
            CallAsync((n, token) => n.RetrieveAsync(request, token), ct);

        public ValueTask<Timestamp> ReachAsync(
            CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) =>
            CallAsync((n, token) => n.ReachAsync(collection, channels, guarantee, token), ct);

        public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) =>
            CallAsync((n, token) => n.GetLoadStatusAsync(collection, token), ct);

        /// <summary>Who gives up is not kept waiting by a process that hangs.</summary>
        private async ValueTask<T> CallAsync<T>(Func<QueryNodeRole, CancellationToken, ValueTask<T>> call, CancellationToken ct)
        {
            if (!nodes._nodes.TryGetValue(address, out var node) || node.Role is not { } role)
            {
                throw MiniMilvusException.Unavailable($"{address}: connection refused");
            }

            var stop = new CancellationTokenSource();
            var given = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
            await using var registration = ct.Register(() =>
            {
                node.Process.Post(_ => stop.Cancel(), null);
                given.TrySetCanceled(ct);
            });
            var reply = node.Process.CallAsync(async () => await call(role, stop.Token));
            try
            {
                return await await Task.WhenAny(reply, given.Task);
            }
            catch (ConnectionLostException e)
            {
                throw MiniMilvusException.Unavailable($"{address}: {e.Message}", e);
            }
        }
    }

    /// <summary>The coordinator as a query node in another process calls it.</summary>
    private sealed class RemoteCoordinator(SimProcess server, ICoordinator coordinator, CancellationToken connection) : ICoordinator
    {
        public ValueTask<long> ExecuteAsync(DdlCommand command, CancellationToken ct) =>
            new(server.CallAsync(async () => await coordinator.ExecuteAsync(command, connection)));

        public ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct) => new(server.CallAsync(async () =>
        {
            await coordinator.CommitAsync(commit, connection);
            return true;
        }));

        public ValueTask<long> RegisterAsync(string role, string address, CancellationToken ct) =>
            new(server.CallAsync(async () => await coordinator.RegisterAsync(role, address, connection)));

        public ValueTask<Term> AcquireDataChannelAsync(long nodeId, PChannel channel, CancellationToken ct) =>
            throw new NotSupportedException("a query node acquires no channel");

        public ValueTask ReportReaderPositionAsync(long nodeId, PChannel channel, LogPosition position, CancellationToken ct) =>
            new(server.CallAsync(async () =>
            {
                await coordinator.ReportReaderPositionAsync(nodeId, channel, position, connection);
                return true;
            }));

        public ValueTask<TimestampRange> AllocateTimestampsAsync(int count, CancellationToken ct) =>
            new(server.CallAsync(async () => await coordinator.AllocateTimestampsAsync(count, connection)));

        public ValueTask<TimestampRange> AllocateTicksAsync(PChannel channel, Term term, int count, CancellationToken ct) =>
            throw new NotSupportedException("a query node stamps nothing");

        public ValueTask<long> AllocateIdsAsync(int count, CancellationToken ct) =>
            new(server.CallAsync(async () => await coordinator.AllocateIdsAsync(count, connection)));
    }
}
