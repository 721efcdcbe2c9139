namespace MiniMilvus.Woodpecker.Objects;

/// <summary>The result of prefetching one unit of a segment: a block or a byte range.</summary>
/// <param name="Exists">Whether the unit was found. If so, all earlier units normally exist too.</param>
/// <param name="Bytes">The whole unit; null if it is absent or too large for the memory reserved for it.</param>
internal readonly record struct PrefetchResult(bool Exists, ReadOnlyMemory<byte>? Bytes);
