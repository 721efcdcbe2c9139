using MiniMilvus.Core;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// The reserved turns of one log (S22). Only an older request can spoil a turn, so a request needs at most one further round for each of
/// those. Turns only ensure progress: a lost or expired one causes a conflict, never a wrong result. Thread-safe.
/// </summary>
/// <param name="lastTick">The first tick of the term.</param>
internal sealed class Turns(Timestamp lastTick, TimeProvider time)
{
    private readonly Lock _lock = new();
    private readonly List<Held> _held = [];

    public void Reserve(VChannel shard, Turn turn)
    {
        lock (_lock)
        {
            _held.RemoveAll(held => HasExpired(held) || (held.Shard == shard && held.Turn.WaitsSince == turn.WaitsSince));
            if (turn.Duration > TimeSpan.Zero)
            {
                _held.Add(new Held(shard, turn, time.GetTimestamp()) { QuietSince = lastTick });
            }
        }
    }

    /// <summary>Whether the append would spoil the turn of an older request.</summary>
    public bool MustYield(VChannel shard, AppendCondition condition)
    {
        lock (_lock)
        {
            return _held.Exists(held => held.Shard == shard && held.Turn.WaitsSince < condition.WaitsSince && !HasExpired(held)
                && held.IsSpoiledBy(condition.Against, condition.Filter));
        }
    }

    /// <summary>Whether the append has a turn that nothing has spoiled since its read. Then the bounded histories do not matter.</summary>
    public bool IsUndisturbed(VChannel shard, AppendCondition condition)
    {
        lock (_lock)
        {
            return _held.Exists(
                held => held.Shard == shard && held.Turn.WaitsSince == condition.WaitsSince && held.QuietSince <= condition.ReadAt);
        }
    }

    public void Record(VChannel shard, Against against, FilterFootprint? filter, Timestamp tick)
    {
        lock (_lock)
        {
            lastTick = tick;
            foreach (var held in _held)
            {
                if (held.Shard == shard && held.IsSpoiledBy(against, filter))
                {
                    held.QuietSince = tick;
                }
            }
        }
    }

    private bool HasExpired(Held held) => time.GetElapsedTime(held.Began) > held.Turn.Duration;

    private sealed record Held(VChannel Shard, Turn Turn, long Began)
    {
        public Timestamp QuietSince { get; set; }

        /// <summary>The keys that the request will match are not known yet, so every partial upsert counts.</summary>
        public bool IsSpoiledBy(Against against, FilterFootprint? filter) =>
            against == Against.AllWrites || (filter is not null && Turn.Filter?.MayOverlap(filter) == true);
    }
}
