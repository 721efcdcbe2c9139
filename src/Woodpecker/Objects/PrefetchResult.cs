namespace MiniMilvus.Woodpecker.Objects;

/// <param name="Exists">If true, all earlier units normally exist too.</param>
/// <param name="Bytes">The whole unit; null if it is absent or exceeds its reservation.</param>
internal readonly record struct PrefetchResult(bool Exists, ReadOnlyMemory<byte>? Bytes);
