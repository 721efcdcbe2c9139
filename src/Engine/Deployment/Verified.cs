namespace MiniMilvus.Engine.Deployment;

/// <summary>One thing that was read. <paramref name="Problem"/> is null when it verifies.</summary>
/// <param name="Key">Of an object; null for what belongs to the log.</param>
/// <param name="Note">What does not verify and is no problem; null when there is no such thing.</param>
public readonly record struct Verified(long Bytes, string? Problem, string? Key = null, string? Note = null)
{
    /// <summary>Whether the problem is in one replica of entries that another has intact.</summary>
    internal bool IsRedundant { get; init; }
}
