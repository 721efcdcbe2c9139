using System.Collections.Immutable;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Core.Query;

/// <summary>How far a query node has come with a collection, 0-100, and what it holds.</summary>
public sealed record LoadStatus(int ProgressPercent, ImmutableArray<LoadedSegment> Segments)
{
    /// <summary>Why it comes no further, when that does not seem to pass by itself.</summary>
    public MiniMilvusException? Failure { get; init; }

    /// <summary>Null if the node loads eagerly from a local folder: <see cref="ProgressPercent"/> counts.</summary>
    public PrewarmProgress? Prewarm { get; init; }
}
