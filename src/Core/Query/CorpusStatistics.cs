using System.Collections.Immutable;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Core.Query;

/// <summary>What BM25 needs to know about the live rows of some shards. All values are counts, so their sums are exact.</summary>
/// <param name="Length">The number of tokens in all documents.</param>
/// <param name="DocumentFrequencies">One for each distinct term of the request's queries, in ascending order of the terms.</param>
internal sealed record CorpusStatistics(long Documents, double Length, ImmutableArray<long> DocumentFrequencies)
{
    /// <summary>The parameters of the index.</summary>
    public required Bm25Weights Weights { get; init; }

    public static CorpusStatistics Sum(IEnumerable<CorpusStatistics> parts) => parts.Aggregate((a, b) => a with
    {
        Documents = a.Documents + b.Documents,
        Length = a.Length + b.Length,
        DocumentFrequencies = [.. a.DocumentFrequencies.Zip(b.DocumentFrequencies, (x, y) => x + y)],
    });
}
