using System.Collections.Immutable;
using System.Text;
using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator;
using MiniMilvus.Coordinator.Replicas;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine.Wiring;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.World;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Simulation.Coordinators;

/// <summary>Creates the role of a new leader, in the leader's process.</summary>
internal delegate CoordinatorRole CoordinatorFactory(IMetaStore meta, CatalogView catalog, IOwnership ownership);

/// <summary>
/// One coordinator process, with the host's <see cref="OwnerLease"/> and <see cref="OwnedMetaStore"/>. Like Host/Cli/RunVerb, it stands
/// by until it gets the lease, leads until it loses it, and then stands by again.
/// </summary>
internal sealed class SimCoordinator(
    SimProcess process, SimProcess server, IMetaStore store, LeadershipChecker checker, SimLog log, Violations violations, Random random)
{
    /// <summary>Shorter than the timestamp window, so that a deposed leader has timestamps left.</summary>
    public static readonly TimeSpan LeaseTime = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan s_standbyPause = TimeSpan.FromMilliseconds(500);
    private readonly SimLink _inbound = new(process, random);
    private Leader? _leader;

    public SimProcess Process => process;

    public SimLink ToStore { get; } = new(server, random);

    /// <summary>A standby keeps its port closed. The port of a frozen process stays open.</summary>
    public bool IsListening => _leader is not null && !process.IsDead;

    public bool IsNewestLeader => IsListening && _leader!.Election == checker.Elections;

    public void Start(CoordinatorFactory create) => process.Post(_ => _ = RunAsync(create), null);

    public ValueTask<T> CallAsync<T>(Func<Leader, CancellationToken, ValueTask<T>> call, CancellationToken ct) =>
        _inbound.CallAsync(token => ServeAsync(call, token), ct);

    private async ValueTask<T> ServeAsync<T>(Func<Leader, CancellationToken, ValueTask<T>> call, CancellationToken ct)
    {
        var leader = _leader ?? throw MiniMilvusException.Unavailable($"{process.Name}: connection refused");
        using var connection = CancellationTokenSource.CreateLinkedTokenSource(ct, leader.Stopped);
        try
        {
            return await call(leader, connection.Token);
        }
        catch (OperationCanceledException) when (leader.Stopped.IsCancellationRequested)
        {
            throw new ConnectionLostException(process.Name);
        }
        finally
        {
            connection.Cancel(); // A session ends with its call.
        }
    }

    private async Task RunAsync(CoordinatorFactory create)
    {
        var meta = new StoreClient(process.Name, ToStore, store, checker);
        while (true)
        {
            try
            {
                await LeadAsync(meta, create);
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.Conflict or ErrorKind.Unavailable or ErrorKind.OutcomeUnknown)
            {
                log.Add($"{process.Name} stands by: {e.Message.Split(": expected")[0]}");
            }
            catch (Exception e)
            {
                violations.Add("a coordinator survives the loss of its lease or store", $"{process.Name}: {e}");
            }

            await Task.Delay(s_standbyPause, process.Time);
        }
    }

    private async Task LeadAsync(IMetaStore shared, CoordinatorFactory create)
    {
        var failed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        if (await shared.GetAsync(CatalogKeys.CoordinatorOwner, CancellationToken.None) is { } owner)
        {
            await OwnerLease.WhenChangedAsync(shared, owner.Key, owner.ModRevision, process.Time, CancellationToken.None);
        }

        await using var lease = await OwnerLease.AcquireAsync(shared, CatalogKeys.CoordinatorOwner, LeaseTime, process.Time,
            e => failed.TrySetException(e), CancellationToken.None, watchesKey: true);
        var meta = new OwnedMetaStore(shared, lease.Claim);
        var catalog = new CatalogView(meta, process.Time);
        var role = create(meta, catalog, lease);
        var stop = new CancellationTokenSource();
        try
        {
            await role.StartAsync(stop.Token);
            _ = WatchAsync(catalog.RunAsync(stop.Token));
            await catalog.RefreshAsync(stop.Token);
            _ = WatchAsync(role.RunAsync(stop.Token));
            _ = WatchAsync(new ReplicaBalancer(meta, catalog, process.Time, log.CreateLogger<ReplicaBalancer>()).RunAsync(stop.Token));
            _leader = new Leader(process.Name, ++checker.Elections, role, meta, catalog, checker, stop.Token);
            log.Add($"{process.Name} leads");
            await failed.Task;
        }
        finally
        {
            _leader = null;
            role.KeepSessions();
            stop.Cancel();
        }

        async Task WatchAsync(Task loop)
        {
            try
            {
                await loop;
            }
            catch (Exception e)
            {
                failed.TrySetException(e);
            }
        }
    }

    /// <summary>One period of leadership, as its callers see it. Every grant is checked.</summary>
    internal sealed record Leader(string Name, int Election, CoordinatorRole Role, IMetaStore Meta, CatalogView Catalog,
        LeadershipChecker Checker, CancellationToken Stopped)
    {
        public ValueTask<TimestampRange> AllocateTimestampsAsync(int count, CancellationToken ct)
        {
            if (Election < Checker.Elections)
            {
                Happened.Shared.Add(Happened.DeposedLeaderAsked);
            }

            return Checker.TimestampsAsync(Name, () => Role.AllocateTimestampsAsync(count, ct));
        }

        public ValueTask<TimestampRange> AllocateTicksAsync(PChannel channel, Term term, int count, CancellationToken ct) =>
            Checker.TicksAsync(Name, channel, term, () => Role.AllocateTicksAsync(channel, term, count, ct));

        public ValueTask<long> AllocateIdsAsync(int count, CancellationToken ct) =>
            Checker.IdsAsync(Name, count, () => Role.AllocateIdsAsync(count, ct));
    }

    /// <summary>Stands for the etcd client.</summary>
    private sealed class StoreClient(string name, SimLink link, IMetaStore store, LeadershipChecker checker) : RemoteMeta
    {
        public override ValueTask<MetaTransactionResult> TransactAsync(
            ImmutableArray<MetaCompare> compares, ImmutableArray<MetaOperation> operations, CancellationToken ct) =>
            link.CallAsync(token => checker.TransactAsync(name, store, compares, [.. operations.Select(WithSimulatedOwner)], token), ct);

        protected override ValueTask<T> SendAsync<T>(Func<IMetaStore, CancellationToken, ValueTask<T>> call, CancellationToken ct) =>
            link.CallAsync(token => call(store, token), ct);

        /// <summary>The lease names the real process, which is the same for both coordinators and differs between runs.</summary>
        private MetaOperation WithSimulatedOwner(MetaOperation operation) =>
            operation is MetaOperation.Put put && put.Key == CatalogKeys.CoordinatorOwner
                ? put with { Value = Encoding.UTF8.GetBytes(name) }
                : operation;
    }
}
