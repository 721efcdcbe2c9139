using MiniMilvus.Woodpecker.Metadata;

namespace MiniMilvus.Woodpecker.Backends;

/// <summary>Checks that a writer has not been fenced. The check runs after every flush, so it must be cheap.</summary>
internal interface IEpochGuard : IAsyncDisposable
{
    /// <summary>Identifies this acquisition of the metadata lock; null if the log is not fenced by a lock.</summary>
    long? FencingToken => null;

    /// <summary>Throws Fenced if a newer epoch has opened the log.</summary>
    ValueTask CheckAsync(CancellationToken ct);
}
