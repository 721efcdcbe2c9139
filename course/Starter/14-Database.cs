namespace MiniMilvus.Course.Starter;

/// <summary>Chapter 14. Feeds the query node from the log, but runs no job and lets no search wait.</summary>
internal sealed class Database(
    IChangeLog log, ILifecycleDataNode dataNode, ILifecycleQueryNode queryNode, ISealedStorage storage, SealPolicy policy,
    ISafeTime safeTime, IOracle oracle, IClock clock) : IDatabase
{
    private long _position;

    public async Task OpenAsync()
    {
        await queryNode.HandOffAsync();
        log.Follow(0, change =>
        {
            if (change.Operation != Operation.Tick)
            {
                queryNode.Apply(change);
            }

            _position = change.Timestamp;
        });
    }

    public Task<long> WriteAsync(Change change) => log.WriteAsync(change);

    public Task<IReadOnlyList<Hit>> SearchAsync(VectorHandle query, int limit) =>
        Task.FromResult(queryNode.Search(query, limit, _position));
}
