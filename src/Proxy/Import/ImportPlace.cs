using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Imports;

namespace MiniMilvus.Proxy.Import;

/// <summary>What a proxy needs to carry imports out.</summary>
/// <param name="Files">The files that it may read.</param>
/// <param name="Pool">Reads Parquet files, which blocks.</param>
/// <param name="IsAlone">No other proxy runs: what is under way when it starts is its own from before, and is taken up at once.</param>
public sealed record ImportPlace(IImportFiles Files, IComputePool Pool, bool IsAlone)
{
    /// <summary>For the rows and Parquet pages of all running imports. Its size also limits that of a row.</summary>
    public MemoryQuota Memory { get; init; } = new(long.MaxValue);
}
