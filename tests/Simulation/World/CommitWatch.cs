using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;

namespace MiniMilvus.Simulation.World;

/// <summary>What data nodes of earlier lives committed, by pchannel: requests that may still be on their way.</summary>
internal sealed class LateCommits
{
    private const int Most = 8;
    private readonly Dictionary<PChannel, List<SegmentCommit>> _sent = [];

    /// <summary>Remembers a commit, and gives back one of a replaced node, each once.</summary>
    public SegmentCommit? Pass(SegmentCommit commit, Random random)
    {
        if (!_sent.TryGetValue(commit.Channel.PChannel, out var sent))
        {
            _sent[commit.Channel.PChannel] = sent = [];
        }

        var old = sent.FindAll(c => c.Term < commit.Term);
        sent.Add(commit);
        if (old.Count > 0)
        {
            var late = old[random.Next(old.Count)];
            sent.Remove(late);
            return late;
        }

        if (sent.Count > Most)
        {
            sent.RemoveAt(0);
        }

        return null;
    }
}

/// <summary>
/// Stands between the roles and the coordinator: compares each checkpoint with the rows that the log has below it (S4, S16), and lets
/// commits of replaced data nodes arrive late, of which none may have an effect (S9). Every grant passes the leadership checker.
/// </summary>
internal sealed class CommitWatch(ICoordinator inner, CatalogView catalog, SimWorld world) : ICoordinator
{
    public async ValueTask CommitAsync(SegmentCommit commit, CancellationToken ct)
    {
        await inner.CommitAsync(commit, ct);
        if (commit is AdvanceCheckpoint or AdvanceLogCheckpoint && world.Ledgers.Any(ledger => ledger.Count > 0))
        {
            await CheckRowsBelowAsync(commit.Channel.PChannel, ct);
        }

        // an index of a segment that is gone is passed over before terms are looked at, and the others carry no data node's term
        if (commit is not (CommitIndex or ReportDamage or ReportDamagedDeletes or DiscardIndex or RegisterGrowing or ReportReplica)
            && world.LateCommits.Pass(commit, world.Random) is { } old)
        {
            await ArriveLateAsync(old, commit.Term, ct);
        }
    }

    private async ValueTask CheckRowsBelowAsync(PChannel log, CancellationToken ct)
    {
        var snapshot = await catalog.RefreshAsync(ct);
        foreach (var (segment, first) in world.Ledgers.SelectMany(l => l.FirstRows).Where(f => f.Value.Channel?.PChannel == log))
        {
            if (snapshot.FindCollection(first.Channel!.Value) is not { State: DdlState.Created } collection
                || snapshot.CheckpointOf(first.Channel.Value) is not { } checkpoint || first.Position >= checkpoint.Position)
            {
                continue;
            }

            Happened.Shared.Add("rows below a checkpoint were compared with the catalog");
            if (snapshot.FindSegment(collection.Id, segment) is { State: SegmentState.Growing } growing
                && collection.Partitions.Any(p => p.Id == growing.Partition && p.State == DdlState.Created))
            {
                world.Violations.Add(
                    checkpoint.FollowsLog
                        ? "S16 a shard with unflushed data is held before its log's checkpoint passes it"
                        : "S4 a checkpoint is never past the start of a buffer",
                    $"{first.Channel}: a checkpoint at {checkpoint.Position} passes segment {segment}, "
                    + $"which is growing and has a row at {first.Position}");
            }
        }
    }

    private async ValueTask ArriveLateAsync(SegmentCommit old, Term newest, CancellationToken ct)
    {
        try
        {
            await inner.CommitAsync(old, ct);
            world.Violations.Add("S9 a data node that was replaced commits nothing",
                $"{old.Channel}: {old.GetType().Name} of term {old.Term} was taken in term {newest}");
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Fenced)
        {
            Happened.Shared.Add("a late commit of a replaced data node was refused");
        }
        catch (MiniMilvusException e) when (e.IsRetriable)
        {
            // The store does not answer: the next one will tell.
        }
    }

    public ValueTask<long> ExecuteAsync(DdlCommand command, CancellationToken ct) => inner.ExecuteAsync(command, ct);

    public ValueTask<long> RegisterAsync(string role, string address, CancellationToken ct) => inner.RegisterAsync(role, address, ct);

    public ValueTask<Term> AcquireDataChannelAsync(long nodeId, PChannel channel, CancellationToken ct) =>
        inner.AcquireDataChannelAsync(nodeId, channel, ct);

    public ValueTask ReportReaderPositionAsync(long nodeId, PChannel channel, LogPosition position, CancellationToken ct) =>
        inner.ReportReaderPositionAsync(nodeId, channel, position, ct);

    public ValueTask<long> RegisterAsync(
        string role, string address, ImmutableSortedDictionary<string, string>? labels, CancellationToken ct) =>
        inner.RegisterAsync(role, address, labels, ct);

    public ValueTask<TimestampRange> AllocateTimestampsAsync(int count, CancellationToken ct) =>
        world.Leadership.TimestampsAsync(() => inner.AllocateTimestampsAsync(count, ct));

    public ValueTask<TimestampRange> AllocateTicksAsync(PChannel channel, Term term, int count, CancellationToken ct) =>
        world.Leadership.TicksAsync(channel, term, () => inner.AllocateTicksAsync(channel, term, count, ct));

    public ValueTask<long> AllocateIdsAsync(int count, CancellationToken ct) =>
        world.Leadership.IdsAsync(count, () => inner.AllocateIdsAsync(count, ct));
}
