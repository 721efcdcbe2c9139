using MiniMilvus.Core;

namespace MiniMilvus.Woodpecker;

/// <summary>An entry and its position. The reader may retain the bytes.</summary>
public readonly record struct LogEntry(LogPosition Position, ReadOnlyMemory<byte> Bytes);
