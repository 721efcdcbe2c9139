using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.QueryNode.Tests.Differential;

internal sealed record ScoredRow(Row Row, float Score, int Element);

/// <summary>The reference: what each option means, without any code of the query node or the indexes.</summary>
/// <param name="Growing">The segments that are not flushed.</param>
internal sealed record PlainScan(Row[] Rows, Deletion[] Deletions, int[] Growing)
{
    public int? SecondsToLive { get; init; }

    public List<ScoredRow> Search(SearchRequest request, int query) =>
    [
        .. Rank(request, query).DistinctBy(h => (h.Row.Id, h.Element))
            .Where(h => request.Options.After is not { } after || Sign(request) * h.Score > Sign(request) * after.Score
                || (h.Score == after.Score && after.Key is { } key
                    && h.Row.Id.CompareTo((key.Number, after.Partition?.Value ?? long.MaxValue)) > 0))
            .Take(request.TopK),
    ];

    /// <summary>Every row in range, best first. Ties go to the smaller key and partition, and then to the newer row (Q5).</summary>
    public IEnumerable<ScoredRow> Rank(SearchRequest request, int query)
    {
        var (field, sign) = (request.VectorField, Sign(request));
        var live = Live(request.Channels, request.Partitions, request.Options.IgnoreGrowing, request.Point)
            .Where(r => r.Vectors.GetValueOrDefault(field) is { Length: > 0 }).ToList();
        var vector = Cases.QueryOf(request, query);
        var score = request.Metric == MetricType.BM25
            ? Bm25(vector, live.ConvertAll(r => r.Vectors[field]))
            : row => Score(request.Metric, vector, row);
        return live.Where(Cases.MeaningOf(request.Where))
            .SelectMany(r => request.Options.IsByElement
                ? r.Vectors[field].Chunk(Dataset.ListDim).Select((element, i) => new ScoredRow(r, score(element), i))
                : [new ScoredRow(r, score(r.Vectors[field]), 0)])
            .Where(h => h.Score > 0 || (field != Dataset.Sparse && field != Dataset.Terms))
            .Where(h => request.Options.Radius is null || sign * h.Score < sign * request.Options.Radius)
            .Where(h => request.Options.RangeFilter is null || sign * h.Score >= sign * request.Options.RangeFilter)
            .OrderBy(h => sign * h.Score).ThenBy(h => h.Row.Id).ThenByDescending(h => h.Row.Serial);
    }

    /// <summary>The rows that are returned or counted.</summary>
    public List<Row> Retrieve(RetrieveRequest request)
    {
        const int rowBytes = 12; // The size that a node assumes for a row without vectors or texts.
        var rows = Live(request.Channels, request.Partitions, request.IgnoreGrowing, request.Point)
            .Where(Cases.MeaningOf(request.Where));
        var sorted = rows.GroupBy(r => request.PageBytes == 0 ? r.Id : (r.Key, 0)).OrderBy(_ => 0);
        foreach (var (field, isDescending, nullsFirst) in request.Order?.Terms ?? [])
        {
            sorted = sorted.ThenBy(key => (RankOf(key.Last(), field) is null) != nullsFirst)
                .ThenBy(key => RankOf(key.Last(), field) * (isDescending ? -1 : 1));
        }

        var keys = sorted.ThenBy(key => key.Key).Skip((int)request.Offset).Take((int?)request.Limit ?? int.MaxValue);
        if (request.PageBytes == 0)
        {
            return [.. request.CountOnly ? rows : keys.Select(key => key.Last())];
        }

        var page = new List<Row>();
        foreach (var key in keys.TakeWhile(_ => page.Count * rowBytes < request.PageBytes))
        {
            page.AddRange(key);
        }

        return page;
    }

    private IEnumerable<Row> Live(
        ImmutableArray<VChannel> channels, ImmutableArray<PartitionId> partitions, bool ignoreGrowing, ReadPoint point)
    {
        var now = point.IsExact ? point.Timestamp.UnixMilliseconds / 1000 : Dataset.LastSecond;
        var segments = Dataset.Segments.Where(s => channels.Contains(Cases.Channels[Dataset.ShardOf(s)])
            && (partitions.IsEmpty || partitions.Contains(Dataset.PartitionOf(s))) && !(ignoreGrowing && Growing.Contains(s))).ToList();
        return Rows.Where(r => segments.Contains(r.Segment) && r.Second <= Until(r)
            && (SecondsToLive is null || now - r.Second < SecondsToLive)
            && !Deletions.Any(d => r.Second < d.Second && d.Second <= Until(r) && d.Keys.Contains(r.Key)
                && (d.Partition == PartitionId.All || d.Partition == Dataset.PartitionOf(r.Segment))));

        long Until(Row row) => point.Cut.Confirmed.TryGetValue(Cases.Channels[Dataset.ShardOf(row.Segment)], out var tick)
            ? tick.UnixMilliseconds / 1000
            : now;
    }

    /// <summary>The texts differ in their first letter.</summary>
    private static int? RankOf(Row row, FieldId field) => field == World.Age ? row.Age : field == Dataset.Text ? row.Text[0] : row.Serial;

    private static int Sign(SearchRequest request) =>
        request.Metric is MetricType.L2 or MetricType.Hamming or MetricType.Jaccard or MetricType.MaxSimL2 ? 1 : -1;

    private static float Score(MetricType metric, float[] query, float[] row) => metric switch
    {
        MetricType.IP => Dot(query, row),
        MetricType.L2 or MetricType.Hamming => Dot(query, query) + Dot(row, row) - (2 * Dot(query, row)),
        MetricType.Cosine => Dot(query, row) / MathF.Sqrt(Dot(query, query) * Dot(row, row)),
        MetricType.Jaccard => 1 - (Dot(query, row) / (query.Sum() + row.Sum() - Dot(query, row))),
        MetricType.MaxSimIP => SumOfBest(MetricType.IP, query, row, Enumerable.Max),
        MetricType.MaxSimCosine => SumOfBest(MetricType.Cosine, query, row, Enumerable.Max),
        MetricType.MaxSimL2 => SumOfBest(MetricType.L2, query, row, Enumerable.Min),
        _ => throw new ArgumentOutOfRangeException(nameof(metric)),
    };

    private static float SumOfBest(MetricType metric, float[] query, float[] row, Func<IEnumerable<float>, float> best) =>
        query.Chunk(Dataset.ListDim).Sum(q => best(row.Chunk(Dataset.ListDim).Select(element => Score(metric, q, element))));

    private static float Dot(float[] a, float[] b)
    {
        var sum = 0f;
        for (var i = 0; i < a.Length; i++)
        {
            sum += a[i] * b[i];
        }

        return sum;
    }

    private static Func<float[], float> Bm25(float[] query, List<float[]> documents)
    {
        const double k1 = 1.2, b = 0.75;
        var average = documents.Sum(d => (double)d.Sum()) / documents.Count;
        var idf = query.Select((_, term) => Math.Log((documents.Count + 1) / (documents.Count(d => d[term] > 0) + 0.5))).ToList();
        return document =>
        {
            var norm = k1 * (1 - b + (b * document.Sum() / average));
            return (float)document.Select((count, term) => query[term] * idf[term] * count * (k1 + 1) / (count + norm)).Sum();
        };
    }
}
