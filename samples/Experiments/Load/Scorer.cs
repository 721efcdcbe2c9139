namespace MiniMilvus.Experiments;

/// <param name="Due">Latency counts from here.</param>
/// <param name="Sent">When the successful attempt began.</param>
internal sealed record Search(int Step, int Query, double Due, double Sent, double Answered, IReadOnlyList<long> Keys);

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

    /// <summary>A summary gives recall a third digit, because two cannot tell 0.995 from 1.</summary>
    public const int RecallDigits = 3;

    /// <summary>Each vector is read from memory once for this many queries.</summary>
    private const int QueriesPerBlock = 16;

    /// <summary>Distances that differ by less than this fraction are ties: a server may sum in another order.</summary>
    private const float Tie = 1e-6f;

    public static List<Score> ScoreAll(Ledger ledger, IEnumerable<Search> all, IVectors data, CancellationToken ct)
    {
        var (versions, vectors) = Lifetimes(ledger, data);
        var byKey = versions.ToLookup(version => version.Key);
        var blocks = all.GroupBy(search => search.Query).Chunk(QueriesPerBlock).ToList();
        return [.. blocks.AsParallel().WithCancellation(ct).SelectMany(block =>
        {
            var distances = Array.ConvertAll(block, _ => new float[vectors.Length]);
            var queries = Array.ConvertAll(block, searches => data.Query(searches.Key));
            for (var row = 0; row < vectors.Length; row++)
            {
                for (var i = 0; i < block.Length; i++)
                {
                    distances[i][row] = data.Distance(queries[i], vectors[row]);
                }
            }

            return block.SelectMany((searches, i) =>
            {
                var ranking = new Ranking(versions, distances[i]);
                return searches.Select(search => ScoreOne(search, byKey, ranking));
            });
        }).OrderBy(score => score.Search.Due)];
    }

    private static Score ScoreOne(Search search, ILookup<long, Lifetime> byKey, Ranking ranking)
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

        bool IsRequired(Lifetime v) => v.Created.Acknowledged <= search.Sent && v.Removed.Sent >= search.Answered;
    }

    /// <summary>The writes of a key must not overlap in time.</summary>
    private static (List<Lifetime>, float[][] Vectors) Lifetimes(Ledger ledger, IVectors data)
    {
        var (lifetimes, rows, never) = (new List<Lifetime>(), new OrderedDictionary<long, int>(), new Write(double.PositiveInfinity));
        foreach (var (key, latest) in ledger.Latest)
        {
            var next = never;
            for (var version = latest; version is not null; next = version.Write, version = version.Previous)
            {
                if (version.Row is { } row)
                {
                    rows.TryAdd(row, rows.Count);
                    lifetimes.Add(new(key, rows[row], version.Write, next));
                }
            }
        }

        return (lifetimes, [.. rows.Keys.Select(row => data.Of(row))]);
    }

    /// <summary>A row that one write created and another deleted or replaced.</summary>
    private sealed record Lifetime(long Key, int Vector, Write Created, Write Removed);

    /// <summary>All row versions by their distance from one query. They are sorted only as far as its searches read them.</summary>
    private sealed class Ranking(List<Lifetime> versions, float[] distances)
    {
        private readonly List<Lifetime> _sorted = [];
        private PriorityQueue<int, float>? _unsorted;

        public float Distance(Lifetime version) => distances[version.Vector];

        public IEnumerable<Lifetime> NearestFirst()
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
