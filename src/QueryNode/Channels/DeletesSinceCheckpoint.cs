using MiniMilvus.Core;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.QueryNode.Channels;

/// <summary>One delete message, kept by reference: from its tick on, rows inserted before <paramref name="Before"/> are gone.</summary>
/// <param name="Bytes">What was taken from the growing budget for it.</param>
internal readonly record struct LoggedDelete(
    LogPosition Position, Timestamp Tick, Timestamp Before, PartitionId Partition, Column Keys, long Bytes);

/// <summary>
/// The deletes of a shard since its checkpoint: what a segment that is loaded now has missed while no delete file holds it (S7). Cut at
/// each new checkpoint, and charged to the growing budget (Q8). It is changed under the shard's lock and read without one.
/// </summary>
internal sealed class DeletesSinceCheckpoint
{
    /// <summary>What a message takes beside its keys.</summary>
    public const long EntryBytes = 128;

    private volatile State _state = new([], 0);

    public int Count => _state.Count;

    /// <summary>The current deletes. Later changes do not affect the result.</summary>
    public ReadOnlyMemory<LoggedDelete> All => _state.All;

    public void Add(in LoggedDelete delete)
    {
        var (deletes, count) = _state;
        if (count == deletes.Length)
        {
            Array.Resize(ref deletes, Math.Max(4, 2 * count));
        }

        deletes[count] = delete;
        _state = new State(deletes, count + 1);
    }

    /// <summary>A copy of the deletes from an index on.</summary>
    public LoggedDelete[] From(int first) => All[first..].ToArray();

    public int CountBelow(LogPosition position) => _state.Deletes.Take(Count).TakeWhile(d => d.Position < position).Count();

    /// <summary>
    /// Forgets deletes below a checkpoint: they are in committed delete files. Returns the bytes that were taken for them.
    /// </summary>
    public long CutBelow(LogPosition checkpoint)
    {
        var cut = CountBelow(checkpoint);
        var bytes = _state.Deletes.Take(cut).Sum(d => d.Bytes);
        _state = cut == 0 ? _state : new State(From(cut), Count - cut);
        return bytes;
    }

    private sealed record State(LoggedDelete[] Deletes, int Count)
    {
        public ReadOnlyMemory<LoggedDelete> All => Deletes.AsMemory(0, Count);
    }
}
