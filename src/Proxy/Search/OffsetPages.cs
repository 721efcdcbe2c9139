using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

// A search for more rows can find a row that a search for fewer missed. That row would push another onto the next page, and itself appear
// on none. Pages are therefore cut from one sequence, which each request builds in the same stages. With a limit of 2:
//
//   stage  searches for  finds              appends, best first   pages
//   1      2 rows        A C                A C                   A C
//   2      8 rows        A B C D E F G H    B D E F G H           B D | E F | G H
//   3      32 rows       …                  24 more               …
//
// Invariants:
//   - A stage depends on the limit but not on the offset, so it finds the same rows for every page while the segments and indexes stay
//     the same. No state is kept, and any proxy can serve any page.
//   - All stages read one snapshot (Q1).

/// <summary>Applies the offset of a search. With grouping, the sequence consists of groups instead of rows.</summary>
internal sealed class OffsetPages(Retriever retriever, ProxyOptions options)
{
    /// <summary>A factor of 2 would search about as many rows on average, in twice as many round trips.</summary>
    private const int Growth = 4;

    /// <param name="searchAsync">Runs a search without an offset, and applies the functions.</param>
    public async ValueTask<SearchResult> ReadAsync(
        PreparedSearch search, RankFunctions functions, ReadSnapshot snapshot, Func<PreparedSearch, ValueTask<SearchResult>> searchAsync,
        CancellationToken ct)
    {
        var limits = StageLimits(search, functions);
        var deferred = snapshot.IsRetry ? null : DeferredFieldsOf(search, functions, limits);
        var staged = deferred is null ? search : search with { Fields = deferred.Early, LaterFields = deferred.Later };
        var prefersSmall = search.Plan.Metric.IsDistance() && functions.Decay is null;
        var page = await CutAsync(staged, limits, prefersSmall, searchAsync, ct);
        return deferred is null ? page : await deferred.FetchAsync(page, [search], retriever, snapshot, ct);
    }

    private List<int> StageLimits(PreparedSearch search, RankFunctions functions)
    {
        var plan = search.Plan;
        var end = plan.Offset + plan.Limit;

        // Searches of texts, sparse and binary vectors and vector lists are exact, but functions rerank only the hits that they are given.
        if (!search.Queries.Bytes.IsEmpty && functions.IsNone)
        {
            return [end];
        }

        var limitMax = options.ResultWindowMax / (plan.Grouping?.Size ?? 1);
        List<int> limits = [plan.Limit];
        while (limits[^1] < end)
        {
            limits.Add((int)Math.Min((long)Growth * limits[^1], limitMax));
        }

        return limits;
    }

    private static DeferredFields? DeferredFieldsOf(PreparedSearch search, RankFunctions functions, List<int> limits)
    {
        var grouping = search.Plan.Grouping;
        var fields = search.Fields.Select(id => search.Collection.Schema.Find(id)!);
        var discarded = (long)(limits.Sum() - search.Plan.Limit) * search.Queries.Count * (grouping?.Size ?? 1);
        return DeferredFields.Of(search.Fields, fields.Where(field => DeferredFields.CanWait(field, functions, grouping)), discarded);
    }

    private static async ValueTask<SearchResult> CutAsync(
        PreparedSearch search, List<int> limits, bool prefersSmall, Func<PreparedSearch, ValueTask<SearchResult>> searchAsync,
        CancellationToken ct)
    {
        var plan = search.Plan;
        var stages = new List<SearchResult>();
        var sequences = Enumerable.Range(0, search.Queries.Count).Select(_ => new Sequence()).ToList();
        foreach (var limit in limits)
        {
            var found = await searchAsync(search with { Plan = plan with { Limit = limit, Offset = 0 } });
            var first = 0;
            foreach (var (sequence, count) in sequences.Zip(found.Counts))
            {
                ct.ThrowIfCancellationRequested();
                sequence.Extend(EntriesOf(found, stages.Count, first, count, plan.Grouping), Math.Min(limit, plan.Offset + plan.Limit));
                first += count;
            }

            stages.Add(found);
            if (sequences.TrueForAll(sequence => sequence.HasEnded))
            {
                break;
            }
        }

        var pages = sequences.ConvertAll(sequence => sequence.RowsFrom(plan.Offset, prefersSmall));
        return ResultReducer.Pick([.. stages], [.. pages.Select(page => page.Count)], [.. pages.SelectMany(page => page)]);
    }

    /// <summary>The rows or groups that a stage found for one query, best first.</summary>
    private static IEnumerable<Entry> EntriesOf(SearchResult found, int stage, int first, int count, Grouping? grouping)
    {
        var groupValues = grouping?.Key.ColumnOf(found.Columns);
        var end = first + count;
        for (var row = first; row < end;)
        {
            var identity = IdentityOf(row);
            var rows = 1;
            while (row + rows < end && IdentityOf(row + rows) == identity)
            {
                rows++;
            }

            yield return new Entry(identity, found.Scores[row], stage, row, rows);
            row += rows;
        }

        Identity IdentityOf(int row) => grouping is null
            ? new Identity(found.IdAt(row), found.Elements.IsEmpty ? 0 : found.Elements[row], default)
            : new Identity(default, 0, grouping.Key.ValueAt(groupValues!, row));
    }

    /// <summary>What must not appear twice: a row, an element of the row's vector list, or a group.</summary>
    private readonly record struct Identity(RowId Row, int Element, FilterValue Group);

    /// <summary>A row, or the adjacent rows of a group, in the result of a stage.</summary>
    private sealed record Entry(Identity Identity, float Score, int Stage, int FirstRow, int Rows);

    /// <summary>The entries of all pages of one query, up to the end of the requested page.</summary>
    private sealed class Sequence
    {
        private readonly List<Entry> _entries = [];
        private readonly HashSet<Identity> _seen = [];

        /// <summary>Whether a stage found too few entries. Its last page is short, so no later stage may fill it.</summary>
        public bool HasEnded { get; private set; }

        public void Extend(IEnumerable<Entry> found, int length)
        {
            if (!HasEnded)
            {
                _entries.AddRange(found.Where(entry => _seen.Add(entry.Identity)).Take(length - _entries.Count));
                HasEnded = _entries.Count < length;
            }
        }

        /// <summary>Sorts the page, which can span two stages if the offset is not a multiple of the limit.</summary>
        public List<RowPick> RowsFrom(int offset, bool prefersSmall) =>
        [
            .. _entries.Skip(offset).OrderBy(entry => prefersSmall ? entry.Score : -entry.Score)
                .SelectMany(entry => Enumerable.Range(entry.FirstRow, entry.Rows).Select(row => new RowPick(entry.Stage, row))),
        ];
    }
}
