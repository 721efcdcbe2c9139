namespace MiniMilvus.Woodpecker.Objects;

/// <summary>Numbered units that are read in order: a segment's objects, or byte ranges of them.</summary>
internal interface IPrefetchSource
{
    /// <summary>The number of bytes to reserve for prefetching a unit, which may turn out smaller.</summary>
    int ReserveFor(long unit);

    /// <summary>Prefetches up to <paramref name="bytesMax"/> bytes of a unit, without retries.</summary>
    ValueTask<PrefetchResult> PrefetchAsync(long unit, int bytesMax, CancellationToken ct);

    /// <summary>Gets a unit; null when it is absent now.</summary>
    ValueTask<ReadOnlyMemory<byte>?> GetAsync(long unit, CancellationToken ct);
}
