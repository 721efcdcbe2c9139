using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Streaming;

namespace MiniMilvus.Coordinator.Channels;

// Two nodes with two channels each, in MiB/s:
//
//   node A: 8 + 6 = 14        A's channel of 6 is exchanged        node A: 8 + 0 = 8
//   node B: 1 + 0 =  1        for B's channel of 0                 node B: 1 + 6 = 7
//
// An exchange keeps the channel counts even, so it never conflicts with balancing by count (ChannelShares). For the same reason, a channel
// moves without an exchange only from a node that has more channels.

/// <summary>
/// Balances pchannels by the bytes appended per second, which streaming nodes report. Reports are kept in memory only. The caller
/// serializes all calls, and passes the assignments of the nodes that are connected and not leaving.
/// </summary>
internal sealed class LoadBalancer(TimeProvider time)
{
    /// <summary>A move pauses writes, so a node must carry this much more than another, in bytes per second and as a share.</summary>
    private const long GapMin = 1 << 20;
    private const double GapShareMin = 0.25;

    /// <summary>The share of its load by which a move must relieve the busier node.</summary>
    private const double GainShareMin = 0.02;

    /// <summary>How long an imbalance must last without interruption.</summary>
    private static readonly TimeSpan s_persistence = TimeSpan.FromMinutes(1);

    /// <summary>How long a channel stays after it has moved for load.</summary>
    private static readonly TimeSpan s_cooldown = TimeSpan.FromMinutes(10);

    private static readonly TimeSpan s_reportAgeMax = ChannelShares.LoadReportInterval * 3;

    private readonly Dictionary<PChannel, long> _rates = [];
    private readonly Dictionary<PChannel, long> _movedAt = [];
    private readonly Dictionary<long, long> _reportedAt = [];

    /// <summary>By the node that would take the hot channel: the best move, and since when its busy node has needed relief.</summary>
    private readonly Dictionary<long, (Move Move, long Since)> _plans = [];

    /// <param name="Cold">Goes to the previous owner of <paramref name="Hot"/>; null if nothing does.</param>
    public sealed record Move(ChannelAssignment Hot, ChannelAssignment? Cold);

    /// <returns>A channel that the reporting node should take over, or null.</returns>
    public ChannelAssignment? Report(long node, IReadOnlyDictionary<PChannel, long> rates, IReadOnlyList<ChannelAssignment> assignments)
    {
        foreach (var silent in _reportedAt.Where(r => time.GetElapsedTime(r.Value) > s_reportAgeMax).Select(r => r.Key).ToList())
        {
            _reportedAt.Remove(silent);
            _plans.Remove(silent);
        }

        _reportedAt[node] = time.GetTimestamp();
        foreach (var owned in assignments.Where(a => a.NodeId == node && rates.ContainsKey(a.Channel)))
        {
            _rates[owned.Channel] = rates[owned.Channel];
        }

        var hadPlan = _plans.Remove(node, out var previous);
        if (BestMove(node, assignments) is not { } move)
        {
            return null;
        }

        var since = hadPlan && previous.Move.Hot.NodeId == move.Hot.NodeId ? previous.Since : time.GetTimestamp();
        _plans[node] = (move, since);
        return time.GetElapsedTime(since) >= s_persistence ? move.Hot : null;
    }

    /// <summary>The move that was suggested to a node, if it is still valid. The caller then performs it.</summary>
    public Move? Claim(long node, ChannelAssignment hot, IReadOnlyList<ChannelAssignment> assignments)
    {
        if (!_plans.TryGetValue(node, out var plan) || plan.Move.Hot != hot || time.GetElapsedTime(plan.Since) < s_persistence
            || BestMove(node, assignments, hot) is not { } move)
        {
            return null;
        }

        _plans.Remove(node);
        _movedAt[hot.Channel] = time.GetTimestamp();
        if (move.Cold is { } cold)
        {
            _movedAt[cold.Channel] = time.GetTimestamp();
        }

        return move;
    }

    /// <summary>The most effective move from the busiest node that this one can relieve.</summary>
    /// <param name="only">If given, the only hot channel to consider.</param>
    private Move? BestMove(long node, IReadOnlyList<ChannelAssignment> assignments, ChannelAssignment? only = null)
    {
        var own = assignments.Where(a => a.NodeId == node).ToList();
        // A node that has not reported its load takes no part.
        foreach (var busy in assignments.Where(a => _reportedAt.ContainsKey(a.NodeId)).GroupBy(a => a.NodeId).OrderByDescending(Load))
        {
            var gap = Load(busy) - Load(own);
            if (gap < Math.Max(GapMin, GapShareMin * Load(busy)))
            {
                return null;
            }

            ChannelAssignment?[] colds = busy.Count() > own.Count ? [null, .. own.Where(MayMove)] : [.. own.Where(MayMove)];
            var best = busy.Where(a => MayMove(a) && (only is null || a == only))
                .SelectMany(hot => colds.Select(cold => new Move(hot, cold))).MaxBy(move => Gain(move, gap));
            if (best is not null && Gain(best, gap) >= GainShareMin * Load(busy))
            {
                return best;
            }
        }

        return null;
    }

    /// <summary>By how much the higher of the two nodes' loads falls.</summary>
    private long Gain(Move move, long gap)
    {
        var shifted = RateOf(move.Hot) - (move.Cold is null ? 0 : RateOf(move.Cold));
        return Math.Min(shifted, gap - shifted);
    }

    private long Load(IEnumerable<ChannelAssignment> assignments) => assignments.Sum(RateOf);

    private long RateOf(ChannelAssignment assignment) => _rates.GetValueOrDefault(assignment.Channel);

    private bool MayMove(ChannelAssignment assignment) =>
        !_movedAt.TryGetValue(assignment.Channel, out var at) || time.GetElapsedTime(at) >= s_cooldown;
}
