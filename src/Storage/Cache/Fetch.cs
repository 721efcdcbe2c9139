using System.Runtime.ExceptionServices;

namespace MiniMilvus.Storage.Cache;

/// <summary>A read in progress, shared by every caller that wants the same bytes.</summary>
internal sealed class Fetch(CacheKey key)
{
    public CacheKey Key => key;

    /// <summary>Needs no disposal: it has no timer and is not linked.</summary>
    public required CancellationTokenSource Cancellation { get; init; }

    /// <summary>Runs continuations synchronously; otherwise WaitAsync would leave the simulated scheduler.</summary>
    public TaskCompletionSource Done { get; } = new();

    /// <summary>The waiting callers, plus one while the read is running.</summary>
    public int References { get; set; } = 1;

    /// <summary>The result must be neither cached nor returned.</summary>
    public bool IsStale { get; set; }

    public bool IsHit { get; set; }

    public ReadOnlyMemory<byte> Content { get; set; }

    /// <summary>Stays pinned until the last reference is released, so it cannot be evicted before each caller has its view.</summary>
    public CachedFile? MappedFile { get; set; }

    public ExceptionDispatchInfo? Failure { get; set; }
}
