using System.Collections.Immutable;

namespace MiniMilvus.Core.Schema;

/// <summary>Parameters of fields and indexes with which Milvus manages memory. They are stored and returned, and change nothing.</summary>
public static class MemoryHints
{
    public const string MemoryMap = "mmap.enabled";

    public static ImmutableArray<string> Keys { get; } =
        [MemoryMap, "warmup", "warmup.scalarField", "warmup.scalarIndex", "warmup.vectorField", "warmup.vectorIndex"];
}
