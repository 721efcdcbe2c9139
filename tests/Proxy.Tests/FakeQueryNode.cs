using System.Collections.Immutable;
using MiniMilvus.Analysis;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Index.Filters;

namespace MiniMilvus.Proxy.Tests;

/// <summary>Answers from what the fake log holds, exactly. Keeps the requests.</summary>
internal sealed class FakeQueryNode(FakeLog log, Func<CollectionId, CollectionRecord> collections) : IQueryNode
{
    public List<SearchRequest> Searches { get; } = [];

    public List<RetrieveRequest> Retrieves { get; } = [];

    /// <summary>Each insert is a segment. Changing this renames them all, as a compaction does.</summary>
    public long FirstSegment { get; set; }

    public CorpusStatistics Statistics { get; set; } = new(0, 0, []) { Weights = default };

    /// <summary>Makes searches approximate: whether a search misses the row with this key.</summary>
    public Func<SearchRequest, PrimaryKey, bool> Misses { get; set; } = (_, _) => false;

    public int Progress { get; set; } = 100;

    public PrewarmProgress? Prewarm { get; set; }

    public Func<CancellationToken, Task> BeforeAnswer { get; set; } = _ => Task.CompletedTask;

    public async ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct)
    {
        Searches.Add(request);
        await BeforeAnswer(ct);
        var rows = Rows(request.Collection, request.Channels, request.Partitions, request.Where.Expression);
        rows.RemoveAll(r => Misses(request, r.Batch.KeyAt(r.Row)));
        var counts = ImmutableArray.CreateBuilder<int>();
        var hits = new List<(RowBatch Batch, int Row, float Score)>();
        var dim = request.Queries.Length / request.QueryCount;
        for (var q = 0; q < request.QueryCount; q++)
        {
            var query = request.Queries.Slice(q * dim, dim).ToArray();
            var scored = rows.Select(
                r => (r.Batch, r.Row, Score: r.Batch.Find(request.VectorField) is SparseVectorColumn sparse
                    ? SparseVector.InnerProduct(request.ByteQueries[q].Span, sparse.Values.Span[r.Row].Span)
                    : Score(query, Floats(r.Batch.Find(request.VectorField)!).Row(r.Row), request.Metric)));
            var ordered = (request.Metric == MetricType.L2 ? scored.OrderBy(s => s.Score) : scored.OrderByDescending(s => s.Score))
                .ThenBy(s => s.Batch.KeyAt(s.Row));
            var best = ordered
                .Where(s => request.Options.After is not { } after || IsBehind(after, s.Score, s.Batch.KeyAt(s.Row), request.Metric))
                .Take(request.TopK).ToList();
            counts.Add(best.Count);
            hits.AddRange(best);
        }

        var schema = collections(request.Collection).Schema;
        var picked = hits.Select(h => (h.Batch, h.Row)).ToList();
        return new SearchResult(counts.ToImmutable(), Column(schema, schema.PrimaryKey.Id, picked), [.. hits.Select(h => h.Score)],
            [.. request.OutputFields.Select(f => Column(schema, f, picked))], Timestamp.Later(request.Point.Timestamp, new Timestamp(7)),
            new SearchCost(rows.Count * request.QueryCount, rows.Count, 1, 0)) { Statistics = request.CountsTerms ? Statistics : null };
    }

    public async ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct)
    {
        Retrieves.Add(request);
        await BeforeAnswer(ct);
        var rows = Rows(
            request.Collection, request.Channels, request.Partitions, request.Where.Expression).OrderBy(r => r.Batch.KeyAt(r.Row)).ToList();
        rows.RemoveAll(r => !request.Addresses.IsEmpty && !request.Addresses.Contains(new(new(SegmentOf(r.Batch)), r.Row)));
        var snapshot = Timestamp.Later(request.Point.Timestamp, new Timestamp(7));
        if (request.CountOnly)
        {
            return new RetrieveResult([], rows.Count, snapshot);
        }

        var schema = collections(request.Collection).Schema;
        var order = request.Order;
        if (order is not null)
        {
            var sorted = order.Sort([.. order.Fields.Select(f => Column(schema, f, rows))], Enumerable.Range(0, rows.Count), ct);
            rows = [.. sorted.Select(position => rows[position])];
        }

        var window = rows.Skip((int)request.Offset).Take((int)(request.Limit ?? int.MaxValue)).ToList();
        return new RetrieveResult([.. request.OutputFields.Select(f => Column(schema, f, window))], window.Count, snapshot);
    }

    /// <summary>Up to where the node has applied the log; a later guarantee is reached at once.</summary>
    public Timestamp SafeTime { get; set; } = new(7);

    public ValueTask<Timestamp> ReachAsync(
        CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) =>
        ValueTask.FromResult(Timestamp.Later(guarantee, SafeTime));

    public MiniMilvusException? LoadFailure { get; set; }

    /// <summary>Awaited before the node says what it has loaded.</summary>
    public Func<CancellationToken, Task> BeforeStatus { get; set; } = _ => Task.CompletedTask;

    public async ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct)
    {
        await BeforeStatus(ct);
        return new LoadStatus(Progress, [new LoadedSegment(new SegmentId(5), new PartitionId(6), true, 10, 400, false)])
        {
            Failure = LoadFailure,
            Prewarm = Prewarm,
        };
    }

    private List<(RowBatch Batch, int Row)> Rows(
        CollectionId collection, ImmutableArray<VChannel> channels, ImmutableArray<PartitionId> partitions, FilterExpression? parsed)
    {
        var known = collections(collection).Partitions.Select(p => p.Id).ToHashSet();
        var passing = new Dictionary<RowBatch, ulong[]>();
        var rows = new List<(RowBatch Batch, int Row)>();
        foreach (var (channel, messages, _) in log.Appends)
        {
            if (!channels.Contains(channel))
            {
                continue;
            }

            foreach (var message in messages)
            {
                switch (message)
                {
                    case InsertBody insert when known.Contains(insert.Partition)
                        && (partitions.IsEmpty || partitions.Contains(PartitionId.All) || partitions.Contains(insert.Partition)):
                        rows.AddRange(Enumerable.Range(0, insert.Rows.Count).Select(i => (insert.Rows, i)));
                        break;
                    case DeleteBody delete:
                        var gone = Enumerable.Range(0, delete.Keys.Count).Select(i => RowBatch.KeyOf(delete.Keys, i)).ToHashSet();
                        rows.RemoveAll(r => gone.Contains(r.Batch.KeyAt(r.Row)));
                        break;
                }
            }
        }

        return parsed is null ? rows : rows.Where(r => Passes(r.Batch, r.Row)).ToList();

        bool Passes(RowBatch batch, int row)
        {
            if (!passing.TryGetValue(batch, out var words))
            {
                passing[batch] = words = new ulong[ColumnPredicate.WordsFor(batch.Count)];
                ColumnPredicate.Compile(TextFilter.WithAnalyzers(parsed!, FieldAnalyzers.DefaultOf))
                    .Evaluate(batch.Columns, batch.Count, words);
            }

            return (words[row >> 6] >> (row & 63) & 1) != 0;
        }
    }

    private static bool IsBehind(SearchPlace after, float score, PrimaryKey key, MetricType metric) => score == after.Score
        ? after.Key is { } last && key.CompareTo(last) > 0
        : metric == MetricType.L2 ? score > after.Score : score < after.Score;

    private long SegmentOf(RowBatch batch) =>
        FirstSegment + log.Appends.SelectMany(a => a.Messages).OfType<InsertBody>().TakeWhile(i => i.Rows != batch).Count();

    private Column Column(CollectionSchema schema, FieldId id, List<(RowBatch Batch, int Row)> rows)
    {
        if (id == RowAddress.SegmentField || id == RowAddress.RowField)
        {
            long[] values = [.. rows.Select(r => id == RowAddress.RowField ? r.Row : SegmentOf(r.Batch))];
            return new ScalarColumn<long>(id, DataType.Int64, values);
        }

        if (id == RowId.PartitionField)
        {
            long[] values = [.. rows.Select(r => log.Bodies.OfType<InsertBody>().First(i => i.Rows == r.Batch).Partition.Whole.Value)];
            return new ScalarColumn<long>(id, DataType.Int64, values);
        }

        var column = ColumnTypes.Of(schema.Find(id)!).NewBuilder(schema.Find(id)!, rows.Count);
        for (var i = 0; i < rows.Count; i++)
        {
            column.Set(i, rows[i].Batch.Find(id), rows[i].Row);
        }

        return column.Build();
    }

    private static FloatVectorColumn Floats(Column vectors) =>
        vectors is NarrowVectorColumn narrow ? narrow.ToFloats() : (FloatVectorColumn)vectors;

    private static float Score(float[] query, ReadOnlySpan<float> row, MetricType metric)
    {
        float dot = 0, l2 = 0, a = 0, b = 0;
        for (var i = 0; i < query.Length; i++)
        {
            dot += query[i] * row[i];
            l2 += (query[i] - row[i]) * (query[i] - row[i]);
            a += query[i] * query[i];
            b += row[i] * row[i];
        }

        return metric switch { MetricType.L2 => l2, MetricType.IP => dot, _ => dot / MathF.Sqrt(a * b) };
    }
}
