using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Tests.Compatibility;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using static MiniMilvus.Host.Tests.Compatibility.SampleRequests;

namespace MiniMilvus.Host.Tests;

/// <summary>Nodes stop and join while their successors are held back, and no call fails (Q9).</summary>
[Trait("Speed", "Slow")]
public sealed class PlannedStopTests : IAsyncLifetime
{
    private readonly RestServer _entry = new();
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);
    private readonly ServerHooks _hooks = new() { Bucket = new MemoryObjectStore(), WarmUpStandby = (_, _, _, _) => Task.CompletedTask };
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromMinutes(3));
    private readonly List<MiniMilvusServer> _nodes = [];
    private readonly Dictionary<Roles, MiniMilvusServer> _first = [];
    private readonly SampleRequests _requests = new("c");
    private readonly TaskCompletionSource _held = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private CatalogView _catalog = null!;
    private Task _watch = null!;
    private int _rows;

    private HostOptions Options => TestHost.In(_entry.Folder) with
    {
        StorageType = StorageType.Remote, MetaType = MetaType.Etcd,
        Coordinator = new() { PChannels = 1, FailoverTimeout = TimeSpan.FromSeconds(10) },
    };

    public async ValueTask InitializeAsync()
    {
        _watch = (_catalog = new CatalogView(_meta, TimeProvider.System)).RunAsync(_limit.Token);
        await _entry.StartAsync(Options with { Roles = Roles.Coordinator | Roles.Proxy }, _hooks with { SharedMeta = _meta });
        foreach (var role in new[] { Roles.StreamingNode, Roles.DataNode, Roles.QueryNode })
        {
            _first[role] = await StartAsync(role, _hooks);
        }

        await _requests.LoadedAsync(_entry);
        await UntilAsync(v => v.Replicas.Values.Any(s => s.Replicas.Any(r => r.Answers) && v.DataNodeOf(s.Channel.PChannel) is not null));
    }

    public async ValueTask DisposeAsync()
    {
        _released.TrySetResult();
        foreach (var node in Enumerable.Reverse(_nodes))
        {
            await node.DisposeAsync();
        }

        await _entry.DisposeAsync();
        _limit.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _watch);
        _limit.Dispose();
        _meta.Dispose();
    }

    [Fact]
    public async Task Stopping_query_node_serves_and_repeats_its_request_until_its_successor_is_ready()
    {
        await StartAsync(Roles.QueryNode, _hooks with { QueryLog = log => new HeldLog(log, HoldAsync) });
        var stopping = _first[Roles.QueryNode].DisposeAsync().AsTask();
        await _held.Task.WaitAsync(_limit.Token);

        // As after a coordinator failover, when the node resumes its session.
        var session = (await _catalog.RefreshAsync(_limit.Token)).QueryNodes.Single(n => n.IsLeaving) with { IsLeaving = false };
        await _meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Session(session.NodeId), CatalogCodec.Encode(session))], default);
        await UntilAsync(v => v.Sessions[session.NodeId].IsLeaving);
        await CallAsync();
        Assert.False(stopping.IsCompleted);

        _released.SetResult();
        await CallUntilAsync(stopping);
    }

    [Theory, InlineData(Roles.StreamingNode), InlineData(Roles.QueryNode), InlineData(Roles.DataNode)]
    public async Task Joining_node_registers_after_its_warm_up_and_then_replaces_a_stopping_one(Roles role)
    {
        var joining = StartAsync(role, _hooks with { WarmUpStandby = (_, _, _, ct) => HoldAsync(ct) });
        await _held.Task.WaitAsync(_limit.Token);
        await CallAsync();
        Assert.Equal(_first.Count, (await _catalog.RefreshAsync(_limit.Token)).Sessions.Count);

        _released.SetResult();
        await CallUntilAsync(joining);
        await CallUntilAsync(_first[role].DisposeAsync().AsTask());
    }

    [Theory, InlineData(Roles.StreamingNode), InlineData(Roles.QueryNode), InlineData(Roles.DataNode)]
    public async Task Node_that_becomes_needed_does_not_wait_for_its_warm_up(Roles role)
    {
        var joining = StartAsync(role, _hooks with { WarmUpStandby = (_, _, _, _) => HoldAsync(_limit.Token) });
        await _held.Task.WaitAsync(_limit.Token);

        await _first[role].DisposeAsync();

        await joining;
        await CallAsync();
    }

    [Fact]
    public async Task Node_that_started_with_its_cluster_warms_up_once_others_serve_everything()
    {
        await _first[Roles.QueryNode].DisposeAsync();
        await UntilAsync(v => !v.QueryNodes.Any());
        var time = new ManualTime();
        var spare = new SpareNode("spare:1", _catalog, HoldAsync, time);
        var running = spare.RunAsync(_limit.Token);
        Assert.True(spare.MayRegister.IsCompleted);

        await StartAsync(Roles.QueryNode, _hooks);
        await time.ArmedAsync(SpareNode.SettleTime);
        Assert.False(_held.Task.IsCompleted);
        _released.SetResult();
        time.Advance(SpareNode.SettleTime);

        await running;
        Assert.True(_held.Task.IsCompleted);
    }

    private async Task<MiniMilvusServer> StartAsync(Roles role, ServerHooks hooks)
    {
        var options = Options with { Roles = role, CoordinatorAddress = _entry.Server.RoleAddress };
        _nodes.Add(await MiniMilvusServer.StartAsync(options, hooks, _limit.Token));
        return _nodes[^1];
    }

    private Task HoldAsync(CancellationToken ct)
    {
        _held.TrySetResult();
        return _released.Task.WaitAsync(ct);
    }

    private async Task UntilAsync(Func<CatalogSnapshot, bool> condition)
    {
        for (var view = await _catalog.RefreshAsync(_limit.Token); !condition(view);)
        {
            view = await _catalog.ChangedAsync(view.Revision, _limit.Token);
        }
    }

    private async Task CallUntilAsync(Task done)
    {
        while (!done.IsCompleted)
        {
            await CallAsync();
        }

        await done;
        await CallAsync();
    }

    private async Task CallAsync()
    {
        Succeeded((await _entry.Grpc.InsertAsync(_requests.Insert(_rows++), cancellationToken: _limit.Token)).Status);
        var found = await _entry.Grpc.QueryAsync(_requests.Query(), cancellationToken: _limit.Token);
        Succeeded(found.Status);
        Assert.Equal(_rows, found.FieldsData[0].Scalars.LongData.Data.Count);
    }

    private sealed class HeldLog(ILogReader log, Func<CancellationToken, Task> hold) : ILogReader
    {
        public async IAsyncEnumerable<LogEvent> ReadAsync(PChannel channel, LogPosition from, [EnumeratorCancellation] CancellationToken ct)
        {
            await hold(ct);
            await foreach (var next in log.ReadAsync(channel, from, ct))
            {
                yield return next;
            }
        }
    }
}
