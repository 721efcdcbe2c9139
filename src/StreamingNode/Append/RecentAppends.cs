using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.StreamingNode.Append;

/// <summary>
/// The appends that the channel's owner accepted recently, by id. An append that is retried because its reply was lost gets the original
/// result and is not written again. Only the sequencer's loop uses this class.
/// </summary>
/// <param name="countMax">The capacity, beyond which the oldest append is evicted.</param>
internal sealed class RecentAppends(int countMax)
{
    private readonly Dictionary<AppendId, Task<AppendOutcome>> _known = [];
    private readonly Queue<(AppendId Id, Timestamp Tick, Task<AppendOutcome> Outcome)> _order = new();

    /// <summary>Every append stamped above this tick is remembered.</summary>
    public Timestamp CompleteAbove { get; private set; }

    public Task<AppendOutcome>? Find(AppendId id) => id.IsNone ? null : _known.GetValueOrDefault(id);

    /// <param name="tick">The tick of the append's last message. It increases with each call.</param>
    /// <param name="outcome">The result, which may still be pending.</param>
    public void Add(AppendId id, Timestamp tick, Task<AppendOutcome> outcome)
    {
        if (id.IsNone)
        {
            return;
        }

        _known[id] = outcome;
        _order.Enqueue((id, tick, outcome));
        if (_order.Count > countMax)
        {
            var oldest = _order.Dequeue();
            _known.Remove(oldest.Id);
            MarkIncompleteUntil(oldest.Tick);
        }
    }

    /// <summary>The remembered appends, oldest first.</summary>
    public (AppendId Id, Timestamp Tick, Task<AppendOutcome> Outcome)[] ToArray() => _order.ToArray();

    /// <summary>Records that appends at or below <paramref name="tick"/> may be missing from this cache.</summary>
    public void MarkIncompleteUntil(Timestamp tick) => CompleteAbove = Timestamp.Later(CompleteAbove, tick);
}
