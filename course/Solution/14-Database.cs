namespace MiniMilvus.Course.Solution;

/// <summary>
/// One reader feeds both nodes, so no checkpoint is ever ahead of the query node. Four loops do the rest. Each runs once at startup, to
/// finish what a crash interrupted, and again whenever its alarm has rung.
/// </summary>
internal sealed class Database(
    IChangeLog log, ILifecycleDataNode dataNode, ILifecycleQueryNode queryNode, ISealedStorage storage, SealPolicy policy,
    ISafeTime safeTime, IOracle oracle, IClock clock) : IDatabase
{
    private const int RetryMs = 50;
    private readonly Alarm _seal = new(), _maintain = new(), _handOff = new(), _indexTail = new();
    private long _position;
    private int _unsealed;

    public async Task OpenAsync()
    {
        await RetryAsync(async () => _position = (await storage.ReadManifestAsync()).Checkpoint);
        await RetryAsync(queryNode.HandOffAsync);
        _ = LoopAsync(_seal, SealAsync);
        _ = LoopAsync(_maintain, MaintainAsync);
        _ = LoopAsync(_handOff, HandOffAsync);
        _ = LoopAsync(_indexTail, IndexTailAsync);
        log.Follow(_position, Apply);
    }

    public Task<long> WriteAsync(Change change) => log.WriteAsync(change);

    public async Task<IReadOnlyList<Hit>> SearchAsync(VectorHandle query, int limit)
    {
        var caughtUp = safeTime.WaitAsync(oracle.Next());
        while (!caughtUp.IsCompleted)
        {
            log.Signal();
            await Task.WhenAny(caughtUp, clock.DelayAsync(RetryMs));
        }

        // The position covers the guarantee (Q1) and every checkpoint, however late this method resumes.
        return queryNode.Search(query, limit, _position);
    }

    private void Apply(Change change)
    {
        if (change.Operation != Operation.Tick)
        {
            queryNode.Apply(change);
            dataNode.Apply(change);
            _unsealed++;
            _seal.Ring();
            _indexTail.Ring();
        }

        _position = change.Timestamp;
        safeTime.Advance(_position);
    }

    private async Task SealAsync()
    {
        if (_unsealed >= policy.ChangesMax)
        {
            // Changes that arrive during the seal count toward the next one.
            var sealing = _unsealed;
            await dataNode.SealAsync();
            _unsealed -= sealing;
            _handOff.Ring();
            _maintain.Ring();
        }
    }

    /// <summary>These jobs can take long, so they have a loop of their own and never delay a seal (S3).</summary>
    private async Task MaintainAsync()
    {
        await dataNode.IndexAsync();
        _handOff.Ring();
        await dataNode.CompactAsync();
        _handOff.Ring();
        await dataNode.CollectGarbageAsync();
    }

    /// <summary>A handoff may replace the growing segment, and the new one has no graph yet.</summary>
    private async Task HandOffAsync()
    {
        await queryNode.HandOffAsync();
        _indexTail.Ring();
    }

    private async Task IndexTailAsync()
    {
        do
        {
            await clock.DelayAsync(0); // Lets waiting writes and searches run first.
        }
        while (queryNode.IndexSome());
    }

    private async Task LoopAsync(Alarm alarm, Func<Task> job)
    {
        while (true)
        {
            await RetryAsync(job);
            await alarm.WaitAsync();
        }
    }

    private async Task RetryAsync(Func<Task> job)
    {
        while (true)
        {
            try
            {
                await job();
                return;
            }
            catch (IOException)
            {
                await clock.DelayAsync(RetryMs);
            }
        }
    }

    /// <summary>Remembers a ring that arrives while its job is running, because that run may already have missed the new work.</summary>
    private sealed class Alarm
    {
        private TaskCompletionSource _rung = new();

        public void Ring() => _rung.TrySetResult();

        public async Task WaitAsync()
        {
            await _rung.Task;
            _rung = new();
        }
    }
}
