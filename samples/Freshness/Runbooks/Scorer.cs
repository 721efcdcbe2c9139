namespace MiniMilvus.Freshness.Runbooks;

/// <param name="Resurrected">A returned key that did not exist at any moment of the search.</param>
internal sealed record Score(Search Search, double Recall, long? Resurrected);

/// <summary>
/// Computes the exact recall of every search after the run. A row that was live throughout a search belongs to its ground truth. A row that
/// was being written or deleted belongs to it only if the search returned it.
/// <code>
///                  insert: sent   acknowledged       delete: sent   acknowledged
///   ── forbidden ────────────┼─ optional ─┼─── required ───────┼─ optional ─┼── forbidden ──► time
/// </code>
/// </summary>
internal static class Scorer
{
    public const int K = 10;

    /// <summary>Each vector is read from memory once for this many queries.</summary>
    private const int QueriesPerBlock = 16;

    /// <summary>Distances that differ by less than this fraction are ties: a server may sum in another order.</summary>
    private const float Tie = 1e-6f;

    public static List<Score> ScoreAll(History history, VectorSet data, CancellationToken ct)
    {
        var versions = Versions([.. history.Writes]);
        var rows = Math.Min(data.Rows.Length, versions.Select(v => v.Row + 1).DefaultIfEmpty().Max());
        var byKey = versions.ToLookup(version => (long)version.Key);
        var blocks = history.Searches.GroupBy(search => search.Query).Chunk(QueriesPerBlock).ToList();
        return [.. blocks.AsParallel().WithCancellation(ct).SelectMany(block =>
        {
            var distances = Array.ConvertAll(block, _ => new float[rows]);
            for (var row = 0; row < rows; row++)
            {
                for (var i = 0; i < block.Length; i++)
                {
                    distances[i][row] = data.Distance(data.Queries[block[i].Key], data.Rows[row]);
                }
            }

            return block.SelectMany((searches, i) =>
            {
                var ranking = new Ranking(versions, distances[i]);
                return searches.Select(search => ScoreOne(search, byKey, ranking));
            });
        }).OrderBy(score => score.Search.Due)];
    }

    private static Score ScoreOne(Search search, ILookup<long, RowVersion> byKey, Ranking ranking)
    {
        var nearest = ranking.NearestFirst().Where(IsRequired).Take(K).Select(ranking.Distance).ToList();
        var returned = new List<float>(K);
        long? resurrected = null;
        foreach (var key in search.Keys.Take(K).Distinct())
        {
            var own = byKey[key].Where(v => v.Created.Sent <= search.Answered && v.Removed.Acknowledged >= search.Sent).ToList();
            if (own.Count == 0)
            {
                resurrected = key;
                continue;
            }

            returned.Add(own.Min(ranking.Distance));
            if (!own.Exists(IsRequired))
            {
                nearest.Add(returned[^1]);
            }
        }

        nearest = [.. nearest.Order().Take(K)];
        var hits = returned.Count(distance => distance <= nearest[^1] + (Tie * Math.Abs(nearest[^1])));
        return new(search, nearest.Count == 0 ? 1 : (double)hits / nearest.Count, resurrected);

        bool IsRequired(RowVersion v) => v.Created.Acknowledged <= search.Sent && v.Removed.Sent >= search.Answered;
    }

    private static List<RowVersion> Versions(Write[] writes)
    {
        var latest = new Write?[writes.Select(write => write.End).DefaultIfEmpty().Max()];
        var versions = new List<RowVersion>();
        foreach (var write in writes.Append(new(0, latest.Length, null, double.PositiveInfinity, double.PositiveInfinity)))
        {
            for (var key = write.Start; key < write.End; key++)
            {
                if (latest[key] is { FirstRow: { } firstRow } previous)
                {
                    versions.Add(new(key, firstRow + key - previous.Start, previous, write));
                }

                latest[key] = write;
            }
        }

        return versions;
    }

    /// <summary>A row that one write created and another deleted or replaced.</summary>
    private sealed record RowVersion(int Key, int Row, Write Created, Write Removed);

    /// <summary>All row versions by their distance from one query. They are sorted only as far as its searches read them.</summary>
    private sealed class Ranking(List<RowVersion> versions, float[] distances)
    {
        private readonly List<RowVersion> _sorted = [];
        private PriorityQueue<int, float>? _unsorted;

        public float Distance(RowVersion version) => distances[version.Row % distances.Length];

        public IEnumerable<RowVersion> NearestFirst()
        {
            _unsorted ??= new(Enumerable.Range(0, versions.Count).Select(i => (i, Distance(versions[i]))).ToArray());
            for (var rank = 0; rank < versions.Count; rank++)
            {
                if (rank == _sorted.Count)
                {
                    _sorted.Add(versions[_unsorted.Dequeue()]);
                }

                yield return _sorted[rank];
            }
        }
    }
}
