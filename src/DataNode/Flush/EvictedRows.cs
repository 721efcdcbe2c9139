using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.DataNode.Channels;

namespace MiniMilvus.DataNode.Flush;

/// <summary>
/// Reads the rows of evicted buffers from the log again. A replay can evict thousands of small buffers whose rows are interleaved, and a
/// read for each would cost their number times the size of the log. One read therefore also serves the flushes that are next in line.
/// </summary>
/// <param name="memory">Not the quota of the buffers: when that is full, the Flush messages that would form a line are not read.</param>
/// <param name="aheadBytesMax">The limit on the rows that are read before their flush has its turn.</param>
internal sealed class EvictedRows(SegmentReplay replay, MemoryBudget memory, long aheadBytesMax, ILogger log)
{
    private readonly LinkedList<Turn> _line = [];

    /// <summary>Announces the flush of a sealed buffer. Disposing the result frees its rows.</summary>
    public Turn Enqueue(ChannelLease lease, VChannel channel, WriteBuffer buffer)
    {
        var turn = new Turn(this, lease, channel, buffer, memory.Charge());
        lock (_line)
        {
            _line.AddLast(turn.Place);
        }

        return turn;
    }

    /// <summary>Returns the buffer's rows in log order (S2).</summary>
    public async Task<List<BufferedRows>> ReadAsync(Turn turn, CancellationToken ct)
    {
        var (read, isShared) = Join(turn, ct);
        Dictionary<SegmentId, List<BufferedRows>> segments;
        try
        {
            segments = await read.Value;
        }
        catch (MiniMilvusException) when (isShared)
        {
            // The unreadable part of the log may concern only other segments, such as those of a dropped collection (D6).
            segments = await replay.CollectAsync(turn.Lease.Channel, [turn.Buffer], ct);
        }

        List<BufferedRows>? rows;
        lock (_line)
        {
            _line.Remove(turn.Place);
            segments.Remove(turn.Buffer.Segment, out rows); // The other flushes of this read must not keep them in memory.
        }

        var (buffer, found) = (turn.Buffer, rows!.Sum(r => (long)r.Rows.Count));
        return found == buffer.Rows ? rows! : throw MiniMilvusException.Corrupted($"segment {buffer.Segment} of {turn.Channel}: expected "
            + $"{buffer.Rows} rows between {buffer.ResumeFrom.Position} and {buffer.LastInsert}, found {found} on replay (T4)");
    }

    private SharedRead Join(Turn turn, CancellationToken ct)
    {
        lock (_line)
        {
            if (turn.Read is null)
            {
                var bytes = 0L;
                var members = _line.TakeWhile(t => (bytes += t.Buffer.RowBytes) <= aheadBytesMax)
                    .Where(t => t.Lease == turn.Lease && t.Read is null).Union([turn]).ToList();
                var read = new SharedRead(new(() => StartAsync(members)), IsShared: members.Count > 1);
                members.ForEach(member => member.Read = read);
                members.ForEach(member => member.Memory.Add(member.Buffer.RowBytes));
            }

            return turn.Read!;
        }

        Task<Dictionary<SegmentId, List<BufferedRows>>> StartAsync(List<Turn> members)
        {
            if (members.Count > 1)
            {
                Log.BuffersReplayedTogether(log, turn.Lease.Channel, members.Count);
            }

            return replay.CollectAsync(turn.Lease.Channel, members.ConvertAll(member => member.Buffer), ct);
        }
    }

    /// <param name="Rows">Lazy, so that the read starts outside the lock.</param>
    internal sealed record SharedRead(Lazy<Task<Dictionary<SegmentId, List<BufferedRows>>>> Rows, bool IsShared);

    internal sealed class Turn(EvictedRows owner, ChannelLease lease, VChannel channel, WriteBuffer buffer, Reservation memory)
        : IDisposable
    {
        public ChannelLease Lease => lease;

        public VChannel Channel => channel;

        public WriteBuffer Buffer => buffer;

        public Reservation Memory => memory;

        public LinkedListNode<Turn> Place => field ??= new(this);

        public SharedRead? Read { get; set; }

        public void Dispose()
        {
            lock (owner._line)
            {
                Place.List?.Remove(Place);
            }

            memory.Dispose();
        }
    }
}
