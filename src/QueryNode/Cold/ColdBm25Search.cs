using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Bitmaps;
using MiniMilvus.Index.Postings;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>
/// The two passes of a BM25 search over the postings of one cold segment. The postings hold exact term frequencies, so the column is not
/// read. Each pass fetches its pages, the second usually from the cache: holding them until all segments are counted could deadlock.
/// </summary>
internal sealed class ColdBm25Search(ColdRead read, ColdPart part, ColdPostingsFile file, Bm25 bm25)
{
    private BitSet? _live; // Null if all rows are live.
    private ColdTerm[] _terms = [.. bm25.Terms.Select(hash => new ColdTerm(hash))];
    private int _documents;

    /// <summary>Adds the segment to the corpus statistics, unless the file is damaged.</summary>
    public async Task<bool> TryCountAsync(CancellationToken ct)
    {
        _live = await read.FindVisibleAsync(part, isFiltered: false, keys: null, ct);
        return await file.TryReadAsync(await read.PeekAsync(part.Stored, ct), p => p.Plan(_terms, withLengths: _live is not null),
            read.Files.Ranges, async postings =>
            {
                var statistics = bm25.Begin();
                _documents = await read.Services.Pool.RunAsync(() => statistics.Count(postings, _live, ct), ct);
                _terms = [.. _terms.Where((_, i) => statistics.DocumentFrequency[i] > 0)];
                bm25.Add(statistics);
            }, ct);
    }

    /// <summary>Adds the segment's best hits, unless the file is damaged.</summary>
    public async Task<bool> TrySearchAsync(HitCollector hits, ImmutableArray<PrimaryKey>? keys, CancellationToken ct)
    {
        var visible = _terms.Length == 0 || (keys is null && read.Resident.Filter is null)
            ? _live
            : await read.FindVisibleAsync(part, isFiltered: true, keys, ct);
        var rows = Math.Min(_documents, visible?.Count() ?? _documents);
        hits.Add(new SearchCost(0, rows, 0, 1));

        // The pages are held while keys are fetched by range, so they take the first of the quotas.
        return _terms.Length == 0 || rows == 0 || await file.TryReadAsync(await read.OpenAsync(part.Stored, ct),
            p => p.Plan(_terms, withLengths: true), read.Files.Centroids, postings => RankAsync(postings, visible, hits, ct), ct);
    }

    private async Task RankAsync(ColdPostings postings, BitSet? visible, HitCollector hits, CancellationToken ct)
    {
        var pool = read.Services.Pool;
        var scorer = await pool.RunAsync(() => new Scorer(postings, [.. _terms], visible, bm25, hits), ct);
        var pending = new Queue<Round>(Enumerable.Range(0, hits.Request.QueryCount)
            .Select(query => new Round(query, hits.Request.TopK, float.PositiveInfinity)));
        while (pending.Count > 0)
        {
            // Queries share a round trip for their keys, as far as the reserved memory allows.
            var (candidates, next) = (new List<Candidate>(), new List<Round>());
            while (candidates.Count < postings.Rows && pending.TryDequeue(out var round))
            {
                if (await pool.RunAsync(() => scorer.Select(round, candidates, ct), ct) is { } rest)
                {
                    next.Add(rest);
                }
            }

            await (candidates.Count > 0 ? OfferAsync(candidates, hits, ct) : Task.CompletedTask);

            // The best rows may share keys or belong to an earlier page, and then leave fewer than k hits.
            next.FindAll(r => (hits.ThresholdOf(r.Query) ?? 0) < r.Below).ForEach(pending.Enqueue);
        }
    }

    private async Task OfferAsync(List<Candidate> candidates, HitCollector hits, CancellationToken ct)
    {
        int[] rows = [.. candidates.Select(c => c.Row).Distinct().Order()];
        var columns = await read.ReadRowsAsync(part.Stored, [read.Resident.Schema.PrimaryKey.Id, FieldId.Timestamp], rows, ct);
        foreach (var query in candidates.GroupBy(c => c.Query))
        {
            var top = hits.NewPart(query.Key, hits.ThresholdOf(query.Key));
            foreach (var (_, row, score) in query)
            {
                var at = Array.BinarySearch(rows, row);
                var tick = new Timestamp((ulong)((ScalarColumn<long>)columns[1]).Values.Span[at]);
                var found = new FoundRow(part.Stored.Id, row, RowBatch.KeyOf(columns[0], at), tick, part.Stored.Record.Partition.Whole);
                top.Offer(new Hit(found, score));
            }

            hits.Add(query.Key, top);
        }
    }

    /// <summary>Asks for a query's best rows among those that score less than <paramref name="Below"/>.</summary>
    private sealed record Round(int Query, long Rows, float Below);

    private readonly record struct Candidate(int Query, int Row, float Score);

    /// <summary>Scores term by term, in the order of <see cref="Bm25.Query.Score"/>, so that the sums round identically.</summary>
    private sealed class Scorer(ColdPostings postings, HashSet<ColdTerm> terms, BitSet? visible, Bm25 bm25, HitCollector hits)
    {
        private readonly int[] _lengths = postings.ReadLengths();
        private readonly double[] _sums = new double[postings.Rows];
        private readonly BitSet _scored = new(postings.Rows);

        /// <summary>Appends the round's rows and all that tie with the last, because only their keys can break the tie.</summary>
        /// <returns>The round that continues this one, or null if no rows are left.</returns>
        public Round? Select(Round round, List<Candidate> into, CancellationToken ct)
        {
            Accumulate(bm25.QueryAt(round.Query), ct);
            var (top, best) = (hits.NewPart(round.Query, hits.ThresholdOf(round.Query)), new PriorityQueue<float, float>());
            foreach (var row in _scored)
            {
                var score = (float)_sums[row];
                if (score >= round.Below || !top.Wants(score))
                {
                    _sums[row] = 0;
                }
                else if (best.Count < round.Rows)
                {
                    best.Enqueue(score, score);
                }
                else
                {
                    best.EnqueueDequeue(score, score);
                }
            }

            foreach (var row in _scored)
            {
                if ((float)_sums[row] is > 0 and var score && score >= best.Peek())
                {
                    into.Add(new Candidate(round.Query, row, score));
                }

                _sums[row] = 0;
            }

            hits.Add(new SearchCost { DistancesComputed = _scored.Count() });
            _scored.Clear();
            return best.Count < round.Rows ? null : new Round(round.Query, 4 * round.Rows, best.Peek());
        }

        private void Accumulate(Bm25.Query query, CancellationToken ct)
        {
            for (var i = 0; i < query.Terms.Length; i++)
            {
                ct.ThrowIfCancellationRequested();
                var term = new ColdTerm(query.Terms[i].Term);
                foreach (var (row, frequency) in terms.Contains(term) ? postings.Find(term) : default)
                {
                    if (visible?.Get(row) != false)
                    {
                        _sums[row] += query.ScoreTerm(i, frequency, _lengths[row]);
                        _scored.Set(row);
                    }
                }
            }
        }
    }
}
