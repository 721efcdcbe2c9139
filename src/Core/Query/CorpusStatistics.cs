using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Core.Query;

/// <summary>What BM25 needs to know about the live rows of some shards. All values are counts, so their sums are exact.</summary>
/// <param name="Length">The number of tokens in all documents.</param>
/// <param name="DocumentFrequencies">One for each distinct term of the request's queries, in ascending order of the terms.</param>
internal sealed record CorpusStatistics(long Documents, double Length, ImmutableArray<long> DocumentFrequencies)
{
    /// <summary>The parameters of the index. Null from a query node of an earlier release.</summary>
    public Bm25Weights? Weights { get; init; }

    /// <summary>Returns null if a part is missing, as it is from a query node of an earlier release.</summary>
    public static CorpusStatistics? Sum(IEnumerable<CorpusStatistics?> parts) => parts.Aggregate((a, b) => a is null || b is null
        ? null
        : a with
        {
            Documents = a.Documents + b.Documents,
            Length = a.Length + b.Length,
            DocumentFrequencies = [.. a.DocumentFrequencies.Zip(b.DocumentFrequencies, (x, y) => x + y)],
        });
}
