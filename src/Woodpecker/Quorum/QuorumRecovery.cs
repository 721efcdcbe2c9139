using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Quorum;

/// <summary>
/// Takes over an unfinished segment: fences its stores, decides the segment's end from their replies, and copies missing entries to lagging
/// replicas. Only then may the segment be completed in the metadata (W5, W6). Each step is safe to repeat, even for a later writer, because
/// no replica is truncated until the end is recorded in the metadata.
/// </summary>
internal sealed class QuorumRecovery(StoreHealth health, TimeProvider time)
{
    private const int CopyChunkBytes = 1024 * 1024;

    /// <summary>How long to wait for further replies that could make a copy unnecessary.</summary>
    private static readonly TimeSpan s_lateReplyWait = TimeSpan.FromMilliseconds(50);

    /// <summary>Returns the number of entries that the segment keeps. On return, an ack quorum of stores holds them.</summary>
    public async ValueTask<long> RecoverAsync(string log, LogSegmentRecord segment, Term epoch, CancellationToken ct)
    {
        var id = new ReplicaId(log, segment.Number);
        var set = ReplicaSet.Parse(log, segment.Number, segment.Replicas);
        var replies = new ReplicaEnd?[set.Stores.Length];
        var decision = await FenceAsync(set, id, epoch, replies, ct);
        if (decision.Targets.Count > 0)
        {
            var end = replies.First(r => r?.Entries == decision.End)!.Value.Offset;
            await Task.WhenAll(decision.Targets.Select(target =>
                CopyAsync(set, id, epoch, decision.Holders, target, replies[target]!.Value.Offset, end, ct)));
        }

        return decision.End;
    }

    /// <summary>
    /// Writes the footer at the end decided in the metadata, for readers that have no access to the metadata. This is best effort and runs
    /// in the background.
    /// </summary>
    public void Finish(string log, LogSegmentRecord completed, Term epoch)
    {
        var id = new ReplicaId(log, completed.Number);
        var set = ReplicaSet.Parse(log, completed.Number, completed.Replicas);
        Replies.IgnoreFailure(FinishAsync());

        async Task FinishAsync()
        {
            var replies = new ReplicaEnd?[set.Stores.Length];
            await FenceAsync(set, id, epoch, replies, CancellationToken.None);
            if (replies.FirstOrDefault(r => r?.Entries == completed.End.Entry && r.Value.Offset > 0) is not { Offset: var offset })
            {
                return;
            }

            var footer = new byte[BlockHeader.Bytes];
            EncodedBlock.Footer(completed.Number, completed.End.Entry, epoch.Value, completed.End).WriteTo(footer, log, offset);
            await Task.WhenAll(set.Stores.Where((_, i) => replies[i]?.Entries >= completed.End.Entry).Select(store =>
                CallAsync(store, (s, ct) => s.FinishAsync(id, epoch.Value, offset, footer, ct), CancellationToken.None)));
        }
    }

    private async ValueTask<FenceDecision> FenceAsync(ReplicaSet set, ReplicaId id, Term epoch, ReplicaEnd?[] replies, CancellationToken ct)
    {
        var failures = new List<MiniMilvusException>();
        var pending = set.Stores.Select(FenceStoreAsync).ToList();
        while (pending.Count > 0)
        {
            await RecordReplyAsync(await Task.WhenAny(pending));
            if (Decide() is { } decision)
            {
                if (decision.Targets.Count > 0 && pending.Count > 0)
                {
                    await Task.WhenAny(Task.WhenAll(pending), Task.Delay(s_lateReplyWait, time, ct));
                    foreach (var answered in pending.Where(a => a.IsCompleted).ToList())
                    {
                        await RecordReplyAsync(answered);
                    }

                    decision = Decide()!;
                }

                pending.ForEach(Replies.IgnoreFailure);
                return decision;
            }
        }

        // Damage is given as the cause only if every store has answered. None of them then accepts a write of an older term.
        var damage = failures.TrueForAll(failure => failure.Kind == ErrorKind.Corrupted) ? failures.FirstOrDefault() : null;
        var reasons = string.Join("; ", failures.Select(failure => failure.Message));
        throw MiniMilvusException.Unavailable(
            $"takeover of log segment {id} in term {epoch}: expected {Math.Max(set.Size.FenceReplies, set.Size.Acks)} of its log stores "
            + $"{string.Join(", ", set.Stores)} to answer, found {replies.Count(r => r is not null)}: {reasons}", damage);

        FenceDecision? Decide() => FenceDecision.TryMake(set.Size, [.. replies.Select(r => r?.Entries)]);

        // Stores reply at any time and on any thread, so the decision uses only the replies collected here.
        async Task RecordReplyAsync(Task<(int Replica, ReplicaEnd? End, MiniMilvusException? Failure)> answered)
        {
            pending.Remove(answered);
            var (replica, end, failure) = await answered;
            replies[replica] = end;
            if (failure is not null)
            {
                failures.Add(failure);
            }
        }

        async Task<(int Replica, ReplicaEnd? End, MiniMilvusException? Failure)> FenceStoreAsync(string store, int replica)
        {
            try
            {
                return (replica, await health.CallAsync(store, bytes: 0, (s, token) => s.FenceAsync(id, epoch.Value, token), ct), null);
            }
            catch (MiniMilvusException e) when (e.Kind != ErrorKind.Fenced)
            {
                return (replica, null, e); // The store did not reply, or may have lost data (W5).
            }
        }
    }

    /// <summary>Copies whole blocks, exactly as they are stored on a replica that has them.</summary>
    private async Task CopyAsync(
        ReplicaSet set, ReplicaId id, Term epoch, IReadOnlyList<int> holders, int target, long at, long end, CancellationToken ct)
    {
        var source = set.Stores[holders[0]];
        await CallAsync(set.Stores[target], (s, token) => s.CreateAsync(id, epoch.Value, token), ct);
        at = Math.Max(at, SegmentHeader.Bytes);
        for (var bytes = CopyChunkBytes; at < end;)
        {
            var found = await health.CallAsync(source, bytes, (s, token) => s.ReadAsync(id, at, (int)Math.Min(bytes, end - at), token), ct);
            var (completeBytes, nextBlockBytes) = ReplicaBlocks.Measure(id, at, found.Bytes.Span);
            if (found.End < end || (BlockHeader.TryRead(found.Bytes.Span, id.Log, at, out var header) && header.Type == BlockType.Footer))
            {
                throw MiniMilvusException.Unavailable(
                    $"log segment {id}: log store {source} has a different end, decided by a newer term");
            }

            if (completeBytes == 0)
            {
                // If the next block is larger than the chunk, read again with the block's size.
                bytes = nextBlockBytes > found.Bytes.Length ? nextBlockBytes : throw MiniMilvusException.Corrupted(
                    $"log segment {id}, offset {at}: expected a valid block at log store {source}, "
                    + $"found {found.Bytes.Length} invalid bytes");
                continue;
            }

            var writeOffset = at;
            await CallAsync(
                set.Stores[target], (s, token) => s.AppendAsync(id, epoch.Value, writeOffset, found.Bytes[..completeBytes], token),
                ct, completeBytes);
            at += completeBytes;
        }
    }

    private async Task CallAsync(
        string store, Func<ILogStore, CancellationToken, ValueTask> call, CancellationToken ct, long bytes = 0) =>
        await health.CallAsync(store, bytes, async (s, token) =>
        {
            await call(s, token);
            return true;
        }, ct);
}
