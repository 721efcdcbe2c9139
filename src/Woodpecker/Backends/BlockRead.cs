using MiniMilvus.Woodpecker.Blocks;

namespace MiniMilvus.Woodpecker.Backends;

/// <summary>The result of reading the next block of a segment.</summary>
/// <param name="Where">The block's number and offset, for error messages.</param>
internal readonly record struct BlockRead(BlockReadKind Kind, BlockHeader Header, DecodedBlock? Block, string Where);
