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
        var rows = Math.Min(data.Rows.Length, versions.Select(v => v.RowOf(v.End)).DefaultIfEmpty().Max());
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

            return block.SelectMany((searches, i) => searches.Select(search => ScoreOne(search, versions, distances[i])));
        }).OrderBy(score => score.Search.Due)];
    }

    private static Score ScoreOne(Search search, List<RowVersion> versions, float[] distances)
    {
        var possible = versions.FindAll(v => v.Created.Sent <= search.Answered && v.Removed.Acknowledged >= search.Sent);
        var (nearest, returned) = (new List<float>(K + 1), new List<float>(K));
        foreach (var version in possible.Where(IsRequired))
        {
            for (int row = version.RowOf(version.Start), end = version.RowOf(version.End); row < end; row++)
            {
                Offer(distances[row % distances.Length]);
            }
        }

        long? resurrected = null;
        foreach (var key in search.Keys.Take(K).Distinct())
        {
            var own = possible.FindAll(v => v.Start <= key && key < v.End);
            if (own.Count == 0)
            {
                resurrected = key;
                continue;
            }

            returned.Add(own.Min(v => distances[v.RowOf((int)key) % distances.Length]));
            if (!own.Exists(IsRequired))
            {
                Offer(returned[^1]);
            }
        }

        var hits = returned.Count(distance => distance <= nearest[^1] + (Tie * Math.Abs(nearest[^1])));
        return new(search, nearest.Count == 0 ? 1 : (double)hits / nearest.Count, resurrected);

        bool IsRequired(RowVersion v) => v.Created.Acknowledged <= search.Sent && v.Removed.Sent >= search.Answered;

        void Offer(float distance)
        {
            if (nearest.Count < K || distance < nearest[^1])
            {
                var at = nearest.BinarySearch(distance);
                nearest.Insert(at < 0 ? ~at : at, distance);
                if (nearest.Count > K)
                {
                    nearest.RemoveAt(K);
                }
            }
        }
    }

    private static List<RowVersion> Versions(Write[] writes)
    {
        var latest = new Write?[writes.Select(write => write.End).DefaultIfEmpty().Max()];
        var versions = new List<RowVersion>();
        foreach (var write in writes.Append(new(0, latest.Length, null, double.PositiveInfinity, double.PositiveInfinity)))
        {
            for (var key = write.Start; key < write.End;)
            {
                var (start, previous) = (key, latest[key]);
                while (key < write.End && ReferenceEquals(latest[key], previous))
                {
                    latest[key++] = write;
                }

                if (previous?.FirstRow is not null)
                {
                    versions.Add(new(start, key, previous, write));
                }
            }
        }

        return versions;
    }

    /// <summary>Consecutive keys that one write created and another deleted or replaced.</summary>
    private sealed record RowVersion(int Start, int End, Write Created, Write Removed)
    {
        public int RowOf(int key) => Created.FirstRow!.Value + key - Created.Start;
    }
}
