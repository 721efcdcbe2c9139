namespace MiniMilvus.Course.Starter;

/// <summary>Chapter 11. Stores neither rows nor graphs, so every restart begins with the first message of the log.</summary>
internal sealed class LifecycleDataNode(ISealedStorage storage, OpenSegment open, TruncateLog truncateLog) : ILifecycleDataNode
{
    public void Apply(Change change)
    {
    }

    public Task SealAsync() => Task.CompletedTask;

    public Task IndexAsync() => Task.CompletedTask;

    public Task CompactAsync() => Task.CompletedTask;

    public Task CollectGarbageAsync() => Task.CompletedTask;
}

/// <summary>Chapter 11. Keeps every row in one growing segment, as chapter 10 did.</summary>
internal sealed class LifecycleQueryNode(ISealedStorage storage, OpenSegment open) : ILifecycleQueryNode
{
    private readonly IIndexedSegment _growing = open(new Graph());

    public void Apply(Change change) => _growing.Apply(change);

    public bool IndexSome() => _growing.IndexSome();

    public Task HandOffAsync() => Task.CompletedTask;

    public IReadOnlyList<Hit> Search(VectorHandle query, int limit, long at) => _growing.Search(query, limit, at);
}
