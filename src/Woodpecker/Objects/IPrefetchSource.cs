namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// A source of data for <see cref="BlockPrefetch"/>. It consists of numbered units that are read in order; a unit is one of a segment's
/// objects or a byte range of one.
/// </summary>
internal interface IPrefetchSource
{
    /// <summary>The number of bytes to reserve for prefetching a unit, which may turn out smaller.</summary>
    int ReserveFor(long unit);

    /// <summary>Prefetches up to <paramref name="bytesMax"/> bytes of a unit, without retries.</summary>
    ValueTask<PrefetchResult> PrefetchAsync(long unit, int bytesMax, CancellationToken ct);

    /// <summary>Fetches a unit on demand. Returns null if it does not currently exist.</summary>
    ValueTask<ReadOnlyMemory<byte>?> GetAsync(long unit, CancellationToken ct);
}
