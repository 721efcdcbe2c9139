namespace MiniMilvus.Course.Tests.OtherDesign;

/// <summary>One reader feeds both nodes, and each job asks for the work that it may have caused.</summary>
internal sealed class OtherDatabase : IDatabase
{
    private const int RetryMilliseconds = 200, SignalMilliseconds = 50, SliceMilliseconds = 1;
    private readonly IChangeLog _log;
    private readonly ILifecycleDataNode _dataNode;
    private readonly ILifecycleQueryNode _queryNode;
    private readonly ISealedStorage _storage;
    private readonly SealPolicy _policy;
    private readonly ISafeTime _safeTime;
    private readonly IOracle _oracle;
    private readonly IClock _clock;
    private readonly Job _seal, _index, _compact, _collect, _handOff, _grow, _signal;
    private long _position, _guarantee, _applied, _sealed;

    public OtherDatabase(
        IChangeLog log, ILifecycleDataNode dataNode, ILifecycleQueryNode queryNode, ISealedStorage storage, SealPolicy policy,
        ISafeTime safeTime, IOracle oracle, IClock clock)
    {
        (_log, _dataNode, _queryNode, _storage) = (log, dataNode, queryNode, storage);
        (_policy, _safeTime, _oracle, _clock) = (policy, safeTime, oracle, clock);
        (_seal, _index, _compact, _collect) = (new(SealAsync), new(IndexAsync), new(CompactAsync), new(CollectAsync));
        (_handOff, _grow, _signal) = (new(HandOffAsync), new(GrowAsync), new(SignalAsync));
    }

    public async Task OpenAsync()
    {
        await RetryAsync(async () => _position = (await _storage.ReadManifestAsync()).Checkpoint);
        await HandOffAsync();
        _log.Follow(_position, Apply);
        _index.Request();
        _compact.Request();
    }

    public Task<long> WriteAsync(Change change) => _log.WriteAsync(change);

    public async Task<IReadOnlyList<Hit>> SearchAsync(VectorHandle query, int limit)
    {
        var guarantee = _guarantee = _oracle.Next();
        _signal.Request();
        await _safeTime.WaitAsync(guarantee);
        return _queryNode.Search(query, limit, _position);
    }

    private void Apply(Change change)
    {
        _position = change.Timestamp;
        if (change.Operation != Operation.Tick)
        {
            _queryNode.Apply(change);
            _dataNode.Apply(change);
            _applied++;
            _grow.Request();
            _seal.Request();
        }

        _safeTime.Advance(change.Timestamp);
    }

    private async Task SealAsync()
    {
        if (_applied - _sealed < _policy.ChangesMax)
        {
            return;
        }

        await CommitAsync(async () =>
        {
            var covered = _applied;
            await _dataNode.SealAsync();
            _sealed = covered;
        });
        _index.Request();
        _compact.Request();
    }

    private Task IndexAsync() => CommitAsync(_dataNode.IndexAsync);

    private async Task CompactAsync()
    {
        await CommitAsync(_dataNode.CompactAsync);
        _index.Request(); // The output may have no index.
    }

    private Task CollectAsync() => RetryAsync(_dataNode.CollectGarbageAsync);

    private async Task HandOffAsync()
    {
        await RetryAsync(_queryNode.HandOffAsync);
        _grow.Request();
    }

    private async Task GrowAsync()
    {
        do
        {
            await _clock.DelayAsync(SliceMilliseconds);
        }
        while (_queryNode.IndexSome());
    }

    private async Task SignalAsync()
    {
        while (_position < _guarantee)
        {
            _log.Signal();
            await _clock.DelayAsync(SignalMilliseconds);
        }
    }

    // Even a failed attempt may have committed, or left files behind.
    private Task CommitAsync(Func<Task> job) => RetryAsync(async () =>
    {
        try
        {
            await job();
        }
        finally
        {
            _handOff.Request();
            _collect.Request();
        }
    });

    private async Task RetryAsync(Func<Task> work)
    {
        while (true)
        {
            try
            {
                await work();
                return;
            }
            catch (IOException)
            {
                await _clock.DelayAsync(RetryMilliseconds);
            }
        }
    }

    /// <summary>Begins a run after every request. Runs never overlap, and one run serves all earlier requests.</summary>
    private sealed class Job(Func<Task> work)
    {
        private bool _isRequested, _isRunning;

        public void Request()
        {
            _isRequested = true;
            if (!_isRunning)
            {
                _ = RunAsync();
            }
        }

        private async Task RunAsync()
        {
            _isRunning = true;
            while (_isRequested)
            {
                _isRequested = false;
                await work();
            }

            _isRunning = false;
        }
    }
}
