using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Storage.Meta;

// A heartbeat and a fence compete for the same number, so either the owner renews its lease or the candidate takes over:
//
//   owner       put 42 ──── lease, 8 s ────┤                                      put 43: conflict
//   candidate     get 42 ──── no 43 for 9 s ────┤ put fence 43, snapshot 44; list

/// <summary>Makes a process the owner of a <see cref="BucketJournal"/> (D5).</summary>
internal sealed class BucketTakeover(BucketJournal journal, BucketOwner candidate, TimeProvider time)
{
    private readonly Retry _retry = new(time, TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(2), attemptsMax: 6);

    /// <summary>Starts the <paramref name="lease"/>, and returns the number of the previous owner's last snapshot.</summary>
    public async Task<long> RunAsync(LastRenewal lease, CancellationToken ct)
    {
        // An owner that has exited adds nothing to a loaded journal. If another process has, the fence conflicts with its object.
        var isCurrent = journal.Newest is { IsOwned: true } last && !candidate.IsAlive(BucketOwner.ProcessOf(last.Owner));
        for (; ; isCurrent = false)
        {
            await (isCurrent ? Task.CompletedTask : journal.CatchUpAsync(ct));
            if (journal.Newest is { IsOwned: true } owned && !await TryFenceAsync(owned, ct))
            {
                continue;
            }

            var previous = journal.Newest?.Base ?? 0;
            lease.Set(lease.Now);

            // If this process was frozen, its put may have succeeded under a number that cleanup has freed. Later objects then exist.
            if (await journal.TryAppendAsync(JournalObjectKind.Snapshot, candidate.Id, [], _retry, ct)
                && await journal.Objects.ListAsync(after: journal.Number, ct) is [])
            {
                return previous;
            }
        }
    }

    private async Task<bool> TryFenceAsync(JournalObject owned, CancellationToken ct)
    {
        var last = candidate.HasLease ? await WaitForSilenceAsync(owned, ct) : owned;
        await (last.Number == owned.Number ? Task.CompletedTask : journal.CatchUpAsync(ct));
        return last.Owner == owned.Owner && last.IsOwned && last.Number == journal.Number
            && await journal.TryAppendAsync(JournalObjectKind.Fence, "", [], _retry, ct);
    }

    /// <summary>Follows the journal until its owner stops, exits or lets its lease expire. Returns the last object.</summary>
    private async Task<JournalObject> WaitForSilenceAsync(JournalObject first, CancellationToken ct)
    {
        var (last, seen, process) = (first, time.GetTimestamp(), BucketOwner.ProcessOf(first.Owner));
        if (candidate.IsAlive(process))
        {
            candidate.Waiting?.Invoke(ProcessMark.Describe(process));
        }

        while (last.IsOwned && last.Owner == first.Owner && candidate.IsAlive(process)
            && time.GetElapsedTime(seen) < BucketOwner.TakeoverDelay)
        {
            var next = last.Number + 1;
            if (await journal.Objects.GetAsync(next, ct) is not { } bytes)
            {
                await Task.Delay(candidate.PollInterval, time, ct);
                continue;
            }

            (last, seen) = (JournalObject.Decode(next, bytes.Span, journal.Objects.NameOf(next)), time.GetTimestamp());
            if (last.IsOwned && next == first.Number + 1)
            {
                candidate.FoundAlive?.Invoke(ProcessMark.Describe(process));
            }
        }

        return last;
    }
}
