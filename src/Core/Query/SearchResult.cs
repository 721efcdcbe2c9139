using System.Collections.Immutable;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Query;

/// <summary>The hits of all queries one after the other; <see cref="Counts"/> says how many each query has.</summary>
/// <param name="Keys">Primary keys, one a hit; unique within a query and a partition (Q5), but for searches by element.</param>
/// <param name="Scores">As users see them: L2 squared, IP, cosine; best first.</param>
/// <param name="Columns">The output fields, one row a hit.</param>
/// <param name="Snapshot">The timestamp T that the search ran at (Q1).</param>
public sealed record SearchResult(ImmutableArray<int> Counts, Column Keys, ImmutableArray<float> Scores, ImmutableArray<Column> Columns,
    Timestamp Snapshot, SearchCost Cost) : IReadResult
{
    /// <summary>Of a search by element: which vector of the row's list each hit is. Else empty.</summary>
    public ImmutableArray<int> Elements { get; init; } = [];

    /// <summary>The answer to <see cref="SearchRequest.CountsTerms"/>.</summary>
    internal CorpusStatistics? Statistics { get; init; }

    internal RowId IdAt(int row) => RowId.Of(Keys, Columns, row);
}
