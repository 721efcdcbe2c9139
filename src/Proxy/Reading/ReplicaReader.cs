using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Proxy.Reading;

/// <summary>What a read asks of each query node.</summary>
/// <param name="AskAsync">Also receives the sum of <see cref="CountTermsAsync"/>, if that was needed.</param>
internal sealed record NodeRead<T>(Func<QueryTarget, ReadPoint, CorpusStatistics?, CancellationToken, ValueTask<T>> AskAsync)
{
    /// <summary>If set, a read that needs several requests first collects each one's statistics with this.</summary>
    public Func<QueryTarget, ReadPoint, CancellationToken, ValueTask<CorpusStatistics>>? CountTermsAsync { get; init; }
}

/// <summary>
/// Reads each shard of a collection from one replica, at one timestamp or cut (Q1). If a node fails or hangs, the read fails over to
/// another replica, which is safe because reads have no side effects. The result is either complete or an error (Q6).
/// </summary>
internal sealed class ReplicaReader(IQueryRouter router, ProxyOptions options, TimeProvider time, ILogger logger)
{
    public async Task<T[]> ReadAsync<T>(CollectionRecord collection, ReadPoint at, NodeRead<T> read, CancellationToken ct)
    {
        var failed = new HashSet<IQueryNode>();
        var failure = (MiniMilvusException?)null;
        var isLogged = false;
        var began = time.GetTimestamp();
        while (true)
        {
            var targets = router.For(collection, failed);
            if (Covers(targets, collection))
            {
                if (failure is not null && !isLogged)
                {
                    isLogged = true; // Log once per read, not once per retry.
                    Log.AnotherAsked(logger, collection.Name, failure.Message);
                }

                try
                {
                    return await (targets.Any(t => t.WhenSuspectedAsync is not null)
                        ? HedgeAsync(collection, targets, at, read, failed, ct)
                        : ReadAsync(collection, targets, at, read, failed, ct));
                }
                catch (MiniMilvusException e) when (e.IsRetriable || e.Kind == ErrorKind.Corrupted) // Another node may have intact data.
                {
                    failure = e;
                    began = e.InnerException is ShardMovedException ? time.GetTimestamp() : began; // The successor gets the whole wait.
                    continue;
                }
            }

            // No replica is left to try. Wait briefly, because a failed node may be replaced or a moving shard may become ready.
            var isLate = time.GetElapsedTime(began) > options.ReplicaWait;
            if (failure is { IsRetriable: false } or { Reason: ErrorReason.RateLimited } // Waiting would only move the queue here.
                || !await (isLate ? router.RefreshAsync(collection, ct) : router.MayChangeAsync(ct)))
            {
                throw failure ?? MiniMilvusException.Unavailable(ErrorReason.NotReady,
                    $"collection '{collection.Name}': no query node serves all of its {collection.Channels.Length} shards now");
            }

            failed.Clear();
        }
    }

    /// <summary>
    /// A hedged read: if a node seems to hang, the read is also sent to other replicas, and the first result wins. The first attempt keeps
    /// running, because its node may only be busy.
    /// </summary>
    private async Task<T[]> HedgeAsync<T>(CollectionRecord collection, IReadOnlyList<QueryTarget> targets, ReadPoint at,
        NodeRead<T> read, HashSet<IQueryNode> failed, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var avoided = failed.ToHashSet();
        var first = ReadAsync(collection, targets, at, read, failed, stop.Token);
        var second = first;
        try
        {
            var suspicions = targets.Where(t => t.WhenSuspectedAsync is not null)
                .Select(t => (t.Node, Task: t.WhenSuspectedAsync!(stop.Token))).ToList();
            if (await Task.WhenAny([first, .. suspicions.Select(s => s.Task)]) is { IsCompletedSuccessfully: true } done && done != first)
            {
                avoided.Add(suspicions.First(s => s.Task == done).Node);
                var others = router.For(collection, avoided);
                second = Covers(others, collection) ? ReadAsync(collection, others, at, read, failed, stop.Token) : first;
            }

            var winner = await Task.WhenAny(first, second);
            return await (winner.IsCompletedSuccessfully ? winner : winner == first ? second : first);
        }
        finally
        {
            stop.Cancel();
            await Task.WhenAny(Task.WhenAll(first, second));
        }
    }

    private static bool Covers(IReadOnlyList<QueryTarget> targets, CollectionRecord collection) =>
        targets.Sum(t => t.Channels.Length) == collection.Channels.Length;

    private static async Task<T[]> ReadAsync<T>(CollectionRecord collection, IReadOnlyList<QueryTarget> targets, ReadPoint at,
        NodeRead<T> read, HashSet<IQueryNode> failed, CancellationToken ct)
    {
        if (targets.Count > 1 && !at.IsExact)
        {
            var reached = await AskAllAsync(
                targets, (t, token) => t.Node.ReachAsync(collection.Id, t.Channels, at.Timestamp, token), failed, ct);
            at = ReadPoint.Exactly(Timestamp.Later(at.Timestamp, reached.Min()));
        }

        var statistics = targets.Count > 1 && read.CountTermsAsync is { } count
            ? CorpusStatistics.Sum(await AskAllAsync(targets, (t, token) => count(t, at, token), failed, ct))
            : null;
        return await AskAllAsync(targets, (t, token) => read.AskAsync(t, at, statistics, token), failed, ct);
    }

    private static async Task<T[]> AskAllAsync<T>(IReadOnlyList<QueryTarget> targets,
        Func<QueryTarget, CancellationToken, ValueTask<T>> ask, HashSet<IQueryNode> failed, CancellationToken ct)
    {
        if (targets.Count == 1)
        {
            return [await AskAsync(targets[0], ask, failed, ct)];
        }

        using var others = CancellationTokenSource.CreateLinkedTokenSource(ct);
        return await Task.WhenAll(targets.Select(OneOfManyAsync));

        async Task<T> OneOfManyAsync(QueryTarget target)
        {
            try
            {
                return await AskAsync(target, ask, failed, others.Token);
            }
            catch (Exception e) when (e is MiniMilvusException or UnreadablePointException)
            {
                others.Cancel(); // A partial result cannot be used.
                throw;
            }
        }
    }

    private static async ValueTask<T> AskAsync<T>(QueryTarget target, Func<QueryTarget, CancellationToken, ValueTask<T>> ask,
        HashSet<IQueryNode> failed, CancellationToken ct)
    {
        try
        {
            return await (target.WhenSilentAsync is null ? ask(target, ct) : UnlessSilentAsync(target, ask, ct));
        }
        catch (MiniMilvusException e) when (e.Reason == ErrorReason.RowsPurged)
        {
            throw new UnreadablePointException(e);
        }
        catch (MiniMilvusException)
        {
            lock (failed)
            {
                failed.Add(target.Node);
            }

            throw;
        }
    }

    private static async ValueTask<T> UnlessSilentAsync<T>(
        QueryTarget target, Func<QueryTarget, CancellationToken, ValueTask<T>> ask, CancellationToken ct)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(ct);
        var answer = ask(target, stop.Token).AsTask();
        var isSilent = !answer.IsCompleted && await Task.WhenAny(answer, target.WhenSilentAsync!(stop.Token)) != answer;
        stop.Cancel();
        try
        {
            return await answer;
        }
        catch (OperationCanceledException) when (isSilent && !ct.IsCancellationRequested)
        {
            throw MiniMilvusException.Unavailable($"{target.Node} did not answer before its shard moved", new ShardMovedException());
        }
    }

    private sealed class ShardMovedException : Exception;
}
