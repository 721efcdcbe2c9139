using MiniMilvus.Storage.Checksums;

namespace MiniMilvus.Index;

/// <summary>What an index needs to open a file without reading it. An earlier load has validated the same file whole.</summary>
/// <param name="Growth">The <see cref="Quantized.QuantizedSnapshot.Growth"/> that the earlier load computed.</param>
internal sealed record UnverifiedIndex(BlockVerifier Blocks, float Growth);
