using System.Runtime.CompilerServices;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Inspection;

/// <summary>
/// Scans all replicas of a segment side by side, and returns each block from one that has it intact. A block is damaged only if every log
/// store has answered without it. Stores serve only durable bytes, so no block is torn.
/// </summary>
internal sealed class ReplicatedScan(ReplicaSet set, ReplicaId id, ScanRequest request, StoreHealth health) : IAsyncDisposable
{
    private readonly List<Replica> _replicas = [];

    public async IAsyncEnumerable<BlockInspection> ReadAsync([EnumeratorCancellation] CancellationToken ct)
    {
        await using var closesReplicas = this;
        var (next, spare) = (new LogPosition(id.Segment, 0), set.Stores.Length - set.Size.FenceReplies);
        foreach (var store in set.Stores)
        {
            var file = new BadSectorFile(new ReplicaUnionFile(ReplicaSet.Of(1, [store]), id, health), isRemote: true);
            var scan = new LocalSegmentScan(file, id.Log, id.Segment, request with { Confirmed = LogPosition.Max });
            _replicas.Add(new(store, scan) { Outage = health.IsSuspected(store) && spare-- > 0 ? "it has not answered recently" : null });
        }

        for (var (number, offset) = (0L, (long)SegmentHeader.Bytes); ;)
        {
            await Task.WhenAll(_replicas.Select(replica => replica.AdvanceAsync(next, ct)));
            var ahead = _replicas.Select(replica => replica.Block).OfType<BlockInspection>().MinBy(block => block.First);
            var ended = _replicas.Count(replica => replica is { Block: null, Outage: null, Damage: null });
            var problems = _replicas.SelectMany(replica => replica.TakeProblems()).ToList();
            if (ahead?.First != next && (next < request.Confirmed || ahead is not null || ended < set.Size.FenceReplies))
            {
                if (_replicas.Find(replica => replica.Outage is not null) is { } silent)
                {
                    throw MiniMilvusException.Unavailable(
                        $"log segment {id}: entry {next.Entry} may be on log store {silent.Store}, which cannot be read: {silent.Outage}");
                }

                if (_replicas.SelectMany(replica => replica.Restorable).FirstOrDefault(b => b.Restored!.First == next) is { } restorable)
                {
                    yield return restorable with { Problem = $"entry {next.Entry} has a corrupt header on every log store that has it" };
                    next = restorable.Restored!.End;
                    continue;
                }

                var count = ahead is null ? await CountEntriesAsync(ct) - next.Entry : null;
                if (count <= 0 && next >= request.Confirmed)
                {
                    yield break; // The damage is in copies of blocks that another replica has supplied.
                }

                var reasons = problems.Union(_replicas.Select(replica => replica.Damage).OfType<string>());
                var problem = string.Join("; ", [$"expected entry {next.Entry}, but no log store has it intact", .. reasons]);
                var missing = BlockInspection.Missing(id.Log, next, problem);
                yield return missing with { Number = number, Offset = offset, EntryCount = (int)Math.Max(0, count ?? 0) };
                problems = [];
            }

            if (ahead is null)
            {
                yield break;
            }

            yield return ahead with { BadReplicas = problems };
            if (ahead.IsFooter)
            {
                yield break;
            }

            (next, number, offset) = (ahead.End, ahead.Number + 1, ahead.Offset + BlockHeader.Bytes + ahead.PayloadBytes);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var replica in _replicas)
        {
            await replica.DisposeAsync();
        }
    }

    /// <summary>
    /// A running store still knows how many entries it has written, whatever has happened to their bytes, and tells the next writer (W5).
    /// Returns null if too few stores know.
    /// </summary>
    private async Task<long?> CountEntriesAsync(CancellationToken ct)
    {
        var counts = await Task.WhenAll(set.Stores.Select(store => health.CallAsync(store, bytes: 1, async (s, token) =>
        {
            try
            {
                var last = await s.LocateAsync(id, LogStore.Replica.AfterLastEntry, token);
                return (await s.ReadAsync(id, last.Offset, 1, token)).End == last.Offset ? last.Entries : (long?)null;
            }
            catch (MiniMilvusException e) when (e.Kind != ErrorKind.Unavailable)
            {
                return null; // The scan has reported this replica.
            }
        }, ct).AsTask()));
        return counts.Count(count => count is not null) >= set.Size.FenceReplies ? counts.Max() : null;
    }

    private sealed class Replica(string store, LocalSegmentScan scan) : IAsyncDisposable
    {
        private IAsyncEnumerator<BlockInspection>? _blocks;
        private List<string> _problems = [];
        private bool _hasEnded;

        public string Store => store;

        /// <summary>Its next intact block.</summary>
        public BlockInspection? Block { get; private set; }

        /// <summary>The blocks before it of which only the header is damaged.</summary>
        public List<BlockInspection> Restorable { get; } = [];

        public string? Outage { get; set; }

        /// <summary>The damage after its last intact block. Such a replica cannot vouch for the end of the segment (W5).</summary>
        public string? Damage { get; private set; }

        public async Task AdvanceAsync(LogPosition next, CancellationToken ct)
        {
            Restorable.RemoveAll(block => block.Restored!.First < next);
            try
            {
                while (Outage is null && !_hasEnded && !(Block?.First >= next))
                {
                    (Block, _blocks) = (null, _blocks ?? scan.ReadAsync(ct).GetAsyncEnumerator(ct));
                    _hasEnded = !await _blocks.MoveNextAsync() || _blocks.Current.Header.IsEmpty;
                    if (!_hasEnded && _blocks.Current is var found)
                    {
                        Block = found.Verdict == BlockVerdict.Intact ? found : null;
                        Damage = Block is null ? $"the replica on log store {store} is corrupt at offset {found.Offset}" : null;
                        _problems.AddRange(Damage is null ? [] : [Damage]);
                        if (found.Restored is not null)
                        {
                            Restorable.Add(found);
                        }
                    }
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Corrupted)
            {
                _hasEnded = true;
                _problems.Add(Damage = $"log store {store} rejects its replica: {e.Message}");
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
            {
                Outage = e.Message;
            }
        }

        public List<string> TakeProblems() => Interlocked.Exchange(ref _problems, []);

        public ValueTask DisposeAsync() => _blocks?.DisposeAsync() ?? default;
    }
}
