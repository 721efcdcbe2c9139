using System.Threading.Channels;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Time;
using MiniMilvus.Index;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// Builds the inverted indexes of segments incrementally in the background. Searches scan the rows that are not indexed yet. Indexing runs
/// at the same priority as searches, because those scans could otherwise starve it. It is skipped under memory pressure.
/// </summary>
internal sealed class PostingBuilder(IComputePool pool, MemoryBudget memory, MemoryQuota growing, SealedBudget flushed, TimeProvider time,
    QueryNodeOptions options, ILogger logger)
{
    private const int QueueMax = 4096;

    /// <summary>If more rows than this are unindexed, a text filter waits for the index instead of scanning them.</summary>
    private const int UnindexedRowsMax = 32_768;

    /// <summary>How long a search waits for an index to catch up.</summary>
    private static readonly TimeSpan s_indexWaitMax = TimeSpan.FromSeconds(2);

    private readonly AsyncSignal _stepDone = new();
    private readonly Channel<Segment> _queue = Channel.CreateBounded<Segment>(new BoundedChannelOptions(QueueMax));

    /// <summary>
    /// Queues a segment for indexing without blocking. If the queue is full, the segment is offered again at its next insert or search.
    /// </summary>
    public void Offer(Segment segment)
    {
        var postings = segment.Postings;
        if (postings.HasWork(segment) && ShouldIndex(segment) && Interlocked.Exchange(ref postings.IsQueued, 1) == 0
            && !_queue.Writer.TryWrite(segment))
        {
            Volatile.Write(ref postings.IsQueued, 0);
        }
    }

    /// <summary>Keeps the tokens of an insert until its rows are indexed. Call this before the segment gets the rows.</summary>
    public void KeepTokens(GrowingSegment segment, InsertBody insert)
    {
        foreach (var texts in insert.Texts)
        {
            if (segment.Postings.Find(texts.Field) is FieldPostings { IsAbandoned: false } postings && ShouldIndex(segment))
            {
                postings.Pending.Add(segment.Rows, texts);
                Charge(segment);
            }
        }
    }

    /// <summary>Completes the text index of a flushed segment, and hands it to the data node (see <see cref="IGrowingGraphs"/>).</summary>
    public async ValueTask<GrowingGraph?> ExportAsync(Segment segment, FieldId field, CancellationToken ct)
    {
        if (segment.Postings.Find(field) is not FieldPostings postings || segment is SealedSegment { HasAllFields: false }
            || !segment.TryAcquire())
        {
            return null;
        }

        try
        {
            await CatchUpAsync(segment, postings, ct);
            using var copies = memory.Charge(2 * postings.Bytes); // The merged blocks and the file.
            return memory.Pressure == 0 ? await postings.ExportAsync(segment, pool, ct) : null;
        }
        finally
        {
            segment.Release();
        }
    }

    /// <summary>
    /// Indexes a compaction output before it is published, as far as memory allows. Its inputs serve searches in the meantime.
    /// </summary>
    public async ValueTask CompleteAsync(SealedSegment segment, SegmentPostings postings, CancellationToken ct)
    {
        segment.Postings = postings;
        while (segment.Postings.HasWork(segment) && ShouldIndex(segment))
        {
            await ExtendAsync(segment, ct);
        }
    }

    /// <summary>Whether so many rows still await indexing that searches are slow.</summary>
    public bool HasBacklog(Segment segment) => ShouldIndex(segment)
        && segment.Postings.Fields.Where(f => f is not FieldValues { IsDeclared: false })
            .Any(f => !f.IsAbandoned && !f.IsStored(segment) && segment.Rows - f.Rows > UnindexedRowsMax);

    /// <summary>Charges the segment's memory budget for its inverted indexes, including those taken over from its growing form.</summary>
    public void Charge(Segment segment) => segment.Postings.Charge(segment.IsGrowing ? growing : flushed.Postings);

    public Task RunAsync(CancellationToken ct) =>
        Task.WhenAll(Enumerable.Range(0, Math.Max(1, options.SearchThreads / 2)).Select(_ => WorkAsync(ct)));

    /// <summary>
    /// Waits briefly until the text fields in the filter are mostly indexed. Without this wait, concurrent searches after a restart would
    /// each scan the text and occupy every thread. Rows that remain unindexed are scanned.
    /// </summary>
    public async ValueTask WhenIndexedAsync(ReadView view, CancellationToken ct)
    {
        if (TextFilter.FieldsOf(view.Filter) is not { Length: > 0 } fields)
        {
            return;
        }

        using var filtering = ReadProfile.Enter(ReadPhase.Filtering);
        var (began, stepDone) = (time.GetTimestamp(), _stepDone.Next);
        while (view.Segments.Any(MustWaitFor) && await stepDone.TryWaitAsync(s_indexWaitMax - time.GetElapsedTime(began), time, ct))
        {
            stepDone = _stepDone.Next;
        }

        foreach (var segment in view.Segments)
        {
            foreach (var field in fields)
            {
                // Indexing tokens that are at hand costs less than analyzing their texts even once.
                if (segment.Postings.Find(field) is FieldPostings { Pending.IsUsed: true } postings
                    && segment.Rows - postings.Rows <= UnindexedRowsMax)
                {
                    await CatchUpAsync(segment, postings, ct);
                }
            }
        }

        bool MustWaitFor(Segment segment)
        {
            Offer(segment);
            return ShouldIndex(segment) && segment.Postings.Fields.OfType<FieldPostings>().Any(
                f => fields.Contains(f.Field) && !f.IsAbandoned && segment.Rows - f.Rows > UnindexedRowsMax
                    && segment.StoredText(f.Field) is null);
        }
    }

    /// <summary>Indexes the rows that a segment has now, as far as memory allows. The caller holds a reference to the segment.</summary>
    private async ValueTask CatchUpAsync(Segment segment, FieldPostings postings, CancellationToken ct)
    {
        var rows = segment.Rows;
        while (postings.Rows < rows && !postings.IsAbandoned && !postings.IsStored(segment) && MayIndex(segment))
        {
            var stepDone = _stepDone.Next;
            if (!await ExtendAsync(segment, postings, ct))
            {
                await stepDone.TryWaitAsync(s_indexWaitMax, time, ct);
                continue;
            }

            Charge(segment);
            Offer(segment); // An offer during the step found no work.
            _stepDone.Pulse();
        }
    }

    private async Task WorkAsync(CancellationToken ct)
    {
        while (await _queue.Reader.WaitToReadAsync(ct))
        {
            await ExtendNextAsync(ct);
        }
    }

    /// <summary>Runs one indexing step. It is a separate method so that an idle worker holds no reference to its last segment.</summary>
    private async Task ExtendNextAsync(CancellationToken ct)
    {
        if (!_queue.Reader.TryRead(out var segment))
        {
            return; // Another worker took it.
        }

        Volatile.Write(ref segment.Postings.IsQueued, 0);
        if (!ShouldIndex(segment) || !segment.TryAcquire())
        {
            _stepDone.Pulse();
            return;
        }

        try
        {
            await ExtendAsync(segment, ct);
            Offer(segment);
        }
        finally
        {
            segment.Release();
            _stepDone.Pulse();
        }
    }

    private async Task ExtendAsync(Segment segment, CancellationToken ct)
    {
        foreach (var field in segment.Postings.Fields.Where(f => f.HasWork(segment)))
        {
            await ExtendAsync(segment, field, ct);
        }

        Charge(segment);
    }

    /// <summary>Returns false if another thread is running a step of the field.</summary>
    private async Task<bool> ExtendAsync(Segment segment, FieldIndex field, CancellationToken ct)
    {
        try
        {
            return await pool.RunAsync(() => field.Extend(segment, ct), ct);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            Log.PostingsFailed(logger, e, segment.Id);
            foreach (var index in segment.Postings.Fields)
            {
                index.Abandon(); // A retry would fail in the same way.
            }

            return true;
        }
    }

    private bool ShouldIndex(Segment segment) => segment is not GrowingSegment { IsRetired: true } && MayIndex(segment);

    private bool MayIndex(Segment segment) =>
        options.SearchPath != SearchPath.Scan && memory.Pressure == 0
        && (segment.IsGrowing ? growing.Used < growing.BytesMax : flushed.Used < flushed.BytesMax);
}
