using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.QueryNode.Cold;
using MiniMilvus.QueryNode.Search;

namespace MiniMilvus.QueryNode.Recall;

/// <summary>
/// Measures the recall of real searches by repeating one query at a time as an exact scan. After a scan, the node pauses for 100 times
/// its duration, so a larger collection gets fewer samples instead of more CPU. The sampled field pauses longer, which gives rarely
/// searched fields a chance.
/// <code>
/// a scan of 30 ms → no sample on this node for 3 s → none of this field for 6 s, or 9 s if another field is pausing
/// </code>
/// </summary>
/// <param name="pool">Runs a whole scan as one job, so searches must not depend on it.</param>
/// <param name="findServed">Returns a collection's current record, or null if this node no longer serves it.</param>
/// <param name="scanBytesMax">Larger fields are not sampled, because a scan would displace the indexes from the page cache.</param>
internal sealed class RecallSampler(IComputePool pool, Func<CollectionId, CollectionRecord?> findServed, long scanBytesMax,
    TimeProvider time, Random random, ILogger logger) : IDisposable
{
    private const int PauseFactor = 100;
    private const int SamplesMax = 100;

    /// <summary>About what a scan reads in 1 / <see cref="PauseFactor"/> of a second.</summary>
    private const long ScanBytesPerSecondOfUptime = 16 << 20;

    /// <summary>Charged for each sample in addition to its scan: copying the query and waking a thread.</summary>
    private static readonly TimeSpan s_overhead = TimeSpan.FromMilliseconds(0.5);

    /// <summary>Bounds how long a scan keeps replaced or evicted segments in memory (Q4).</summary>
    private static readonly TimeSpan s_scanTimeMax = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan s_sampleAgeMax = TimeSpan.FromHours(24);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<(CollectionId, long Index), History> _byIndex = [];

    /// <summary>Not disposed: it has no timer, and a scan may still use it.</summary>
    private readonly CancellationTokenSource _stop = new();

    private readonly long _started = time.GetTimestamp();

    /// <summary>The end of the node's pause. The maximum value while a scan runs.</summary>
    private long _dueTicks;

    private TimeSpan Now => time.GetElapsedTime(_started);

    /// <summary>Called after every search, while its segments are still held. Allocates nothing unless it takes a sample.</summary>
    public void Offer(SearchRequest request, CollectionRecord collection, ISegmentSource segments, SearchResult result)
    {
        // Iterators and searches of sparse vectors, binary vectors and vector lists are always exact.
        var now = Now.Ticks;
        if (now < Volatile.Read(ref _dueTicks) || request.Options.IsPage || !request.ByteQueries.IsEmpty
            || ApproximateIndexOf(collection, request.VectorField) is not { } index
            || (_byIndex.TryGetValue((collection.Id, index.Id), out var history) && now < history.Due.Ticks)
            || ResidentViewOf(segments) is not { } view || BytesOf(view, request) > ScanBytesMaxAt(now) || !_gate.TryEnter())
        {
            return;
        }

        try
        {
            // Without the coin toss, only the first search of a recurring sequence would ever be sampled.
            if (now >= _dueTicks && !_stop.IsCancellationRequested && (history is null || random.Next(2) == 0))
            {
                Start(new SampledQuery(request, random.Next(request.QueryCount), result, view),
                    history ?? (_byIndex[(collection.Id, index.Id)] = new History(collection.Id, collection.CreatedAt, index)));
            }
        }
        finally
        {
            _gate.Exit();
        }
    }

    public FieldRecall[] Report()
    {
        lock (_gate)
        {
            RemoveObsolete();
            return [.. _byIndex.Values.Where(h => h.Samples.Count > 0).Select(h => new FieldRecall(
                h.Collection.Value, h.CreatedAt.Value, h.Index.Field.Value, h.Samples.Count, h.Samples.Average(s => s.Recall)))];
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _stop.Cancel();
        }
    }

    /// <summary>Null if an exact scan would have to download cold segments.</summary>
    private static ReadView? ResidentViewOf(ISegmentSource segments) =>
        segments is ColdRead { Parts.IsEmpty: true } cold ? cold.Resident : segments as ReadView;

    /// <summary>The first scan is preceded by a pause too. Right after a restart, it would take the disk from the first searches.</summary>
    private long ScanBytesMaxAt(long now) => Math.Min(scanBytesMax, (1 + (now / TimeSpan.TicksPerSecond)) * ScanBytesPerSecondOfUptime);

    private static long BytesOf(ReadView view, SearchRequest request)
    {
        var rows = 0L;
        foreach (var segment in view.Segments)
        {
            rows += segment.Rows;
        }

        return rows * (request.Queries.Length / request.QueryCount) * sizeof(float);
    }

    private static IndexRecord? ApproximateIndexOf(CollectionRecord? collection, FieldId field)
    {
        foreach (var index in collection?.Indexes ?? [])
        {
            if (index.Field == field && index.IndexType != "FLAT")
            {
                return index;
            }
        }

        return null;
    }

    private void Start(SampledQuery query, History history)
    {
        Volatile.Write(ref _dueTicks, long.MaxValue);
        _ = pool.RunAsync(() => Measure(query, history), CancellationToken.None); // Never cancelled, because it releases the segments.
    }

    private double? Measure(SampledQuery query, History history)
    {
        var (began, recall) = (Now, (double?)null);
        try
        {
            using (query)
            {
                recall = query.MeasureRecall(() => Now - began > s_scanTimeMax || IsObsolete(history), _stop.Token);
            }
        }
        catch (Exception e) when (!_stop.IsCancellationRequested)
        {
            Log.RecallNotMeasured(logger, e, history.Collection);
        }

        lock (_gate)
        {
            if (recall is not null)
            {
                history.Samples.Enqueue((began, recall.Value));
            }

            RemoveObsolete();
            var now = Now;
            var pause = (now - began + s_overhead) * PauseFactor;
            history.Due = now + (pause * (2 + _byIndex.Values.Count(other => other.Due > now)));
            Volatile.Write(ref _dueTicks, (now + pause).Ticks);
            return recall;
        }
    }

    private bool IsObsolete(History history) =>
        ApproximateIndexOf(findServed(history.Collection), history.Index.Field)?.Id != history.Index.Id;

    private void RemoveObsolete()
    {
        foreach (var (key, history) in _byIndex)
        {
            while (history.Samples.TryPeek(out var oldest) && (history.Samples.Count > SamplesMax || Now - oldest.At > s_sampleAgeMax))
            {
                history.Samples.Dequeue();
            }

            if (IsObsolete(history))
            {
                _byIndex.TryRemove(key, out _);
            }
        }
    }

    private sealed record History(CollectionId Collection, Timestamp CreatedAt, IndexRecord Index)
    {
        public Queue<(TimeSpan At, double Recall)> Samples { get; } = [];

        /// <summary>The end of the field's pause.</summary>
        public TimeSpan Due { get; set; }
    }
}
