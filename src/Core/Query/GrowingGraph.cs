namespace MiniMilvus.Core.Query;

/// <summary>A graph over the first rows of a segment, or the text index of all its rows.</summary>
/// <param name="Rows">How many it links.</param>
/// <param name="Checksum">CRC-32C of their vectors or texts, one after the other: it is good for no others.</param>
/// <param name="Links">As Index writes them. For a text index, the content of its file.</param>
public sealed record GrowingGraph(int Rows, uint Checksum, ReadOnlyMemory<byte> Links);
