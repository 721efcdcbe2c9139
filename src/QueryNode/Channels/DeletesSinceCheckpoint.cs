using MiniMilvus.Core;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>
/// One Delete message. For reads at or after its tick, it hides the rows with its keys that were inserted before <paramref name="Before"/>.
/// </summary>
/// <param name="Bytes">The amount charged to the growing budget.</param>
internal readonly record struct LoggedDelete(
    LogPosition Position, Timestamp Tick, Timestamp Before, PartitionId Partition, Column Keys, long Bytes);

/// <summary>
/// Buffers a shard's deletes since its checkpoint. Newly loaded segments need them, because they may not be in a delete file yet (S7). The
/// buffer is trimmed at each checkpoint and charged to the growing budget (Q8). Writes hold the shard's lock; reads are lock-free.
/// </summary>
internal sealed class DeletesSinceCheckpoint(Reservation memory)
{
    /// <summary>The overhead per message, excluding its keys.</summary>
    public const long EntryBytes = 128;

    private volatile State _state = new([], 0);

    /// <summary>The current deletes. Later changes do not affect the result.</summary>
    public ReadOnlyMemory<LoggedDelete> All => _state.All;

    public void Add(in LoggedDelete delete, Reservation reserved)
    {
        memory.Absorb(reserved);
        var (deletes, count) = _state;
        if (count == deletes.Length)
        {
            Array.Resize(ref deletes, Math.Max(4, 2 * count));
        }

        deletes[count] = delete;
        _state = new State(deletes, count + 1);
    }

    /// <summary>The deletes that were added since an earlier value of <see cref="All"/>.</summary>
    public ReadOnlySpan<LoggedDelete> After(ReadOnlySpan<LoggedDelete> earlier) =>
        All.Span[(earlier.IsEmpty ? 0 : All.Span.LastIndexOf(earlier[^1]) + 1)..]; // Not found: it was trimmed, so all are new.

    /// <summary>Discards the deletes before a checkpoint. They are already stored in committed delete files.</summary>
    public void TrimBefore(LogPosition checkpoint)
    {
        var (deletes, count) = _state;
        var discarded = deletes.Take(count).TakeWhile(d => d.Position < checkpoint).Count();
        _state = discarded == 0 ? _state : new State(deletes[discarded..count], count - discarded);
        memory.Add(-deletes.Take(discarded).Sum(d => d.Bytes));
    }

    private sealed record State(LoggedDelete[] Deletes, int Count)
    {
        public ReadOnlyMemory<LoggedDelete> All => Deletes.AsMemory(0, Count);
    }
}
