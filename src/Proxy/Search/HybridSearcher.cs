using System.Collections.Immutable;
using MiniMilvus.Core.Query;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

// A hybrid search for two rows, with a vector search and a BM25 search. Row C is replaced at tick 13, while the request runs:
//
//   step                  tSafe   reads at      result
//   1 query vectors                             (only a search by ids reads here)
//   2 search by vector    12      10 or later   A, C, B    this pins the snapshot to 12
//     search by words     14      exactly 12    C, D       still the old version of C
//   3 fuse                                      C, A       RRF: C = 1/62 + 1/61, A = 1/61, D = 1/62, B = 1/63
//   4 fetch fields        14      exactly 12    the texts of C and A, but not those of B and D
//
// Invariants:
//   - All steps read one snapshot, so no row is ranked by two versions, or returned with the fields of another version (Q1).
//   - No step repeats itself. If a node fails, ReplicaReader sends that read to another replica. If the snapshot is purged, or a row moves
//     between steps 2 and 4, ReadTimestampResolver runs all steps again, and step 2 then returns the fields.

/// <param name="Deferred">Null if the searches return all fields.</param>
internal sealed record HybridPlan(
    ImmutableArray<PreparedSearch> Searches, Boosts? Boosts, HybridRanking Ranking, DeferredFields? Deferred, int Offset, int Limit);

/// <summary>Runs one attempt at a hybrid search.</summary>
internal sealed class HybridSearcher(Searcher searcher, GroupedSearcher grouped, BoostedSearcher boosted, Retriever retriever)
{
    /// <summary>A hit in the tables of the ranking, which hold one query at a time.</summary>
    private const long CandidateBytes = 128;

    public async ValueTask<SearchResult> SearchAsync(HybridPlan plan, ReadSnapshot snapshot, CancellationToken ct)
    {
        var deferred = snapshot.IsRetry ? null : plan.Deferred;
        var searches = await ReadQueryVectorsAsync(plan, deferred, snapshot, ct);
        var hits = await SearchAllAsync(plan, searches, snapshot, ct);
        searches[0].Memory.Add(CandidateBytes * hits.Sum(result => (long)result.Counts.Max()));
        var ranked = plan.Ranking.Rank(
            hits, [.. searches.Select(s => s.Plan.Metric)], searches[0].Queries.Count, plan.Offset, plan.Limit, ct);
        return deferred is null ? ranked : await deferred.FetchAsync(ranked, searches, retriever, snapshot, ct);
    }

    private async ValueTask<PreparedSearch[]> ReadQueryVectorsAsync(
        HybridPlan plan, DeferredFields? deferred, ReadSnapshot snapshot, CancellationToken ct)
    {
        var searches = new PreparedSearch[plan.Searches.Length];
        for (var i = 0; i < searches.Length; i++)
        {
            var search = plan.Searches[i] with { Fields = deferred?.Early ?? plan.Searches[i].Fields };
            searches[i] = search.Rows is { } rows ? await rows.ReadAsync(search, retriever, snapshot, ct) : search;
        }

        return searches;
    }

    private async ValueTask<ImmutableArray<SearchResult>> SearchAllAsync(
        HybridPlan plan, PreparedSearch[] searches, ReadSnapshot snapshot, CancellationToken ct)
    {
        return [await SearchOneAsync(searches[0]), .. await SubSearches.RunAllAsync(searches.Skip(1), SearchOneAsync)];

        async Task<SearchResult> SearchOneAsync(PreparedSearch search) =>
            plan.Boosts is { } boosts ? await boosted.SearchAsync(search, boosts, snapshot, ct)
            : plan.Ranking.Grouping is { } grouping ? await grouped.SearchAsync(search, grouping, snapshot, ct)
            : await searcher.SearchAsync(search, snapshot, ct);
    }
}
