using System.Collections.Immutable;
using System.Text;
using Microsoft.Extensions.Logging;
using MiniMilvus.Coordinator.Channels;
using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Coordinator.Health;
using MiniMilvus.Coordinator.History;
using MiniMilvus.Coordinator.Ids;
using MiniMilvus.Coordinator.Segments;
using MiniMilvus.Coordinator.Sessions;
using MiniMilvus.Coordinator.Snapshots;
using MiniMilvus.Coordinator.Timestamps;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Coordinator;

/// <summary>
/// The coordinator: timestamps, ids, the catalog, channel assignment, node sessions and terms. Everything it knows is in the metadata
/// store; started again, it goes on from there.
/// </summary>
public sealed class CoordinatorRole : ICoordinator, IChannelAssigner
{
    private static readonly TimeSpan ResumePause = TimeSpan.FromSeconds(1);

    /// <summary>Nothing but a repair helps a damaged log, and each attempt reads the records of all collections.</summary>
    private static readonly TimeSpan DamagePauseMax = TimeSpan.FromMinutes(5);

    private readonly IMetaStore _meta;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly TimestampOracle _oracle;
    private readonly IdAllocator _ids;
    private readonly SessionRegistry _sessions;
    private readonly IOwnership _ownership;
    private readonly NodeMembership _nodes;
    private readonly ChannelAssigner _assigner;
    private readonly SegmentCatalog _segments;
    private readonly DdlExecutor _ddl;

    /// <param name="streaming">Carries DDL messages to the logs of a collection's shards.</param>
    /// <param name="ownership">Of the metadata.</param>
    public CoordinatorRole(
        IMetaStore meta,
        IObjectStore objects,
        IStreamingClient streaming,
        CoordinatorOptions options,
        IOwnership ownership,
        INodeProbe probe,
        TimeProvider time,
        ILogger<CoordinatorRole> logger)
    {
        _meta = meta;
        _ownership = ownership;
        _time = time;
        _logger = logger;
        _oracle = new TimestampOracle(meta, time, options.TimestampWindow);
        _ids = new IdAllocator(meta, options.IdWindow);
        History = new ClusterHistory(time);
        _sessions = new SessionRegistry(meta, History);
        var (links, detector) = (new LinkTable(), new FailureDetector(options.FailoverTimeout, time));
        _assigner = new ChannelAssigner(meta, options, History, time, logger) { WaitsForStore = links.WaitsForStore };
        _nodes = new NodeMembership(_sessions, _assigner, _ids, probe, detector, History, time, logger);
        Health = new NodeHealth(links, _sessions, _nodes, options.FailoverTimeout, time, logger);
        var context = new DdlContext(meta, streaming, _ids, async ct => (await _oracle.AllocateAsync(1, ct)).First, options, time);
        _segments = new SegmentCatalog(meta, _assigner.RequireTerm, context.Copies, logger);
        var abandoned = Abandoned = new AbandonedData(context, objects, logger);
        _ddl = new DdlExecutor(context, _assigner.Channels, objects, abandoned, options.Compaction, options.Retention, logger);
    }

    /// <summary>Every pchannel of this data folder.</summary>
    public IReadOnlyList<PChannel> PChannels => _assigner.Channels;

    public ClusterHistory History { get; }

    internal NodeHealth Health { get; }

    internal AbandonedData Abandoned { get; }

    /// <summary>Reads the stored state; must have returned before anything else is called.</summary>
    public async Task StartAsync(CancellationToken ct)
    {
        // These are independent, so their writes can share a commit.
        await Task.WhenAll(_oracle.StartAsync(ct), _ids.StartAsync(ct), _nodes.StartAsync(ct), _assigner.StartAsync(ct));
        await _ddl.StartAsync(ct);
    }

    /// <summary>Finishes interrupted DDL, at the start and whenever a command was interrupted, until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken ct)
    {
        _ = _nodes.RunAsync(ct); // never fails
        await await Task.WhenAny(ResumeDdlAsync(ct), _ddl.CollectAsync(ct), Health.RunAsync(ct));
    }

    private async Task ResumeDdlAsync(CancellationToken ct)
    {
        var damage = new Backoff(_time, ResumePause, DamagePauseMax);
        while (true)
        {
            var interrupted = _ddl.Interrupted;
            var mended = Task.CompletedTask;
            try
            {
                await _ddl.ResumeAsync(ct);
                damage.Reset();
                await interrupted.WaitAsync(ct);
            }
            catch (MiniMilvusException e)
            {
                Log.ResumePostponed(_logger, e);
                mended = e.Kind == ErrorKind.Corrupted ? damage.WaitAsync(ct) : mended;
            }

            await Task.Delay(ResumePause, _time, ct);
            await Task.WhenAny(mended, interrupted); // What is interrupted meanwhile does not wait for a damaged log.
            ct.ThrowIfCancellationRequested();
        }
    }

    /// <inheritdoc/>
    public async ValueTask<TimestampRange> AllocateTimestampsAsync(int count, CancellationToken ct)
    {
        var range = await _oracle.AllocateAsync(count, ct);
        await RequireOwnershipAsync(ct);
        return range;
    }

    /// <inheritdoc/>
    public async ValueTask<TimestampRange> AllocateTicksAsync(PChannel channel, Term term, int count, CancellationToken ct)
    {
        TimestampRange range;
        try
        {
            range = await _oracle.AllocateAsync(count, ct);
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
        {
            // Like a grant, this error proves that the term is current, so the owner may answer reads with its last tick.
            _assigner.RequireTerm(channel, term);
            await RequireOwnershipAsync(ct);
            throw;
        }

        _assigner.RequireTerm(channel, term); // After allocating and before replying (T7, T8).
        await RequireOwnershipAsync(ct);
        return range;
    }

    /// <summary>
    /// After allocating and before replying (T8). A coordinator that is cut off from its metadata has timestamps left, but a read at one of
    /// them would miss what was written at later ones of its successor.
    /// </summary>
    private async ValueTask RequireOwnershipAsync(CancellationToken ct)
    {
        if (!_ownership.IsHeld && !await _ownership.ConfirmAsync(ct))
        {
            throw MiniMilvusException.Unavailable(
                "timestamps and ids: metadata ownership was not renewed in time; another coordinator may have taken over");
        }
    }

    /// <inheritdoc/>
    public async ValueTask<long> AllocateIdsAsync(int count, CancellationToken ct)
    {
        var first = await _ids.AllocateIdsAsync(count, ct);
        await RequireOwnershipAsync(ct); // A deposed coordinator's ids are below its successor's (T6).
        return first;
    }

    /// <inheritdoc/>
    public ValueTask<long> ExecuteAsync(DdlCommand command, CancellationToken ct) => _ddl.ExecuteAsync(command, ct);

    /// <inheritdoc/>
    public ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct) => _segments.CommitAsync(commit, ct);

    /// <inheritdoc/>
    public ValueTask<long> RegisterAsync(string role, string address, CancellationToken ct) => RegisterAsync(role, address, null, ct);

    /// <inheritdoc/>
    public ValueTask<long> RegisterAsync(
        string role, string address, ImmutableSortedDictionary<string, string>? labels, CancellationToken ct) =>
        _nodes.RegisterAsync(role, address, labels, ct);

    /// <summary>
    /// A node that has lost its connection goes on as the node that it was, until <paramref name="ct"/> ends. Fenced: another process has
    /// taken its place.
    /// </summary>
    public ValueTask ResumeAsync(NodeSession session, CancellationToken ct) => _nodes.ResumeAsync(session, ct);

    /// <summary>
    /// Records that a node is alive. Returns false if it must resume its session. Throws Unavailable if this coordinator may have been
    /// replaced, so that the node looks for the successor.
    /// </summary>
    public async ValueTask<bool> HeartbeatAsync(long nodeId, CancellationToken ct)
    {
        var hasSession = _nodes.Heartbeat(nodeId);
        await RequireOwnershipAsync(ct);
        return hasSession;
    }

    /// <summary>Before the process ends: nodes whose connections end with it keep their sessions, for the next coordinator.</summary>
    public void KeepSessions() => _nodes.KeepSessions();

    /// <inheritdoc/>
    public ValueTask<Term> AcquireDataChannelAsync(long nodeId, PChannel channel, CancellationToken ct) =>
        _sessions.IsAlive(nodeId)
            ? _segments.AcquireDataChannelAsync(channel, ct)
            : throw MiniMilvusException.Fenced($"node {nodeId}: its session has ended; register again");

    /// <inheritdoc/>
    public ValueTask ReportReaderPositionAsync(long nodeId, PChannel channel, LogPosition position, CancellationToken ct) =>
        _sessions.ReportAsync(nodeId, channel, position, ct);

    /// <inheritdoc/>
    public ValueTask<ChannelAssignment> ReportErrorAsync(ChannelAssignment assignment, CancellationToken ct) =>
        _assigner.ReportErrorAsync(assignment, ct);

    /// <inheritdoc/>
    public ValueTask<ChannelAssignment> TakeOverAsync(ChannelAssignment assignment, long nodeId, CancellationToken ct) =>
        _assigner.TakeOverAsync(assignment, nodeId, ct);

    /// <inheritdoc/>
    public ValueTask<ChannelAssignment?> ReportLoadAsync(long nodeId, IReadOnlyDictionary<PChannel, long> rates, CancellationToken ct) =>
        _assigner.ReportLoadAsync(nodeId, rates, ct);

    /// <inheritdoc/>
    public ValueTask LeaveAsync(long nodeId, CancellationToken ct) => _nodes.LeaveAsync(nodeId, ct);
}
