using System.Collections.Concurrent;
using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.QueryNode.Channels;
using MiniMilvus.QueryNode.Sealed;
using MiniMilvus.QueryNode.Search;
using MiniMilvus.QueryNode.Segments;
using MiniMilvus.Segments;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>A segment of a read that is not entirely in memory.</summary>
/// <param name="Buffered">The shard's buffered deletes when the read began (Q10).</param>
/// <param name="Resident">Its resident copy, which lacks some fields, or null if it is cold.</param>
internal sealed record ColdPart(StoredSegment Stored, ReadOnlyMemory<LoggedDelete> Buffered, SealedSegment? Resident)
{
    public bool Lacks(ImmutableArray<FieldId> fields) => Resident?.Residency?.Skipped.Any(fields.Contains) ?? true;

    /// <summary>False if the segment's key range excludes all of the keys.</summary>
    public bool MayHave(IEnumerable<PrimaryKey>? keys) =>
        keys is null || Stored.Record.Keys is not { } range || keys.Any(k => k.Number >= range.First && k.Number <= range.Last);
}

/// <summary>
/// The I/O of one read over cold segments. It loads private copies of the needed columns, a few segments at a time, and reads the output
/// fields of the final rows by range. Any failure fails the whole read (Q6). Disposing it asks for the segments it used to become resident.
/// </summary>
internal sealed class ColdRead : IDisposable
{
    /// <summary>Hides the bucket's latency. Memory is bounded separately, by the quotas of <see cref="ColdFiles"/>.</summary>
    public const int SegmentsAtOnce = 64;

    private readonly ImmutableArray<FieldId> _output;
    private readonly MessageRoom _room;
    private readonly AnswerSize _size;
    private readonly ConcurrentQueue<StoredSegment> _used = [];
    private readonly Quota _queue;

    private ColdRead(
        ReadView view, ImmutableArray<FieldId> fields, ImmutableArray<FieldId> output, ColdFiles files, MessageRoom room, AnswerSize size)
    {
        (Fields, _output, Files, _room, _size, _queue) = (fields, output, files, room, size, files.Columns.NewQueue());
        var lacking = view.Cold.Where(p => p.Lacks(fields)).ToList();
        Resident = view.Over([.. view.Segments.Except(lacking.Select(p => p.Resident).OfType<Segment>())]);
        Parts = [.. lacking.Where(p => p.Stored.Record.MinTick <= view.At && p.Stored.Record.MaxTick > view.Expired)];
    }

    public ColdFiles Files { get; }

    /// <summary>The searched field and those of the filter.</summary>
    public ImmutableArray<FieldId> Fields { get; }

    /// <summary>The segments that have <see cref="Fields"/> in memory.</summary>
    public ReadView Resident { get; }

    /// <summary>The other segments.</summary>
    public ImmutableArray<ColdPart> Parts { get; }

    /// <returns>Null if everything that the read needs is in memory.</returns>
    public static ColdRead? Of(ReadView view, ReadOnlySpan<FieldId> searched, ImmutableArray<FieldId> output, ColdFiles files,
        MessageRoom room, QueryNodeOptions options)
    {
        if (view.Cold.IsEmpty)
        {
            return null;
        }

        var fields = FilterFields.Of(view.Filter).AddRange(searched);
        return view.Cold.Any(p => p.Lacks(fields) || p.Lacks(output))
            ? new ColdRead(view, fields, output, files, room, new AnswerSize(output, view.Schema, options))
            : null;
    }

    /// <summary>Whether the catalog alone shows that every row of the segment is visible and passes the filter.</summary>
    public bool SeesAllOf(ColdPart part) => part.Stored.Files is { Record: var record } files
        && Resident.Filter is null && part.Buffered.IsEmpty && !files.Deletes.Any()
        && record.MaxTick <= Resident.At && record.MaxTick < record.RowsUntil && record.MinTick > Resident.Expired;

    public Task<SegmentReader> OpenAsync(StoredSegment stored, CancellationToken ct)
    {
        _used.Enqueue(stored);
        return Files.ReadAsync(stored, () => Files.OpenAsync(stored.Record, ct));
    }

    /// <summary>A view of one segment with the given fields. It occupies memory until it is disposed.</summary>
    public async Task<ReadView> LoadAsync(ColdPart part, ImmutableArray<FieldId> fields, CancellationToken ct)
    {
        _used.Enqueue(part.Stored);
        var segment = await Files.ReadAsync(
            part.Stored, () => Files.LoadAsync(part.Stored.Files, part.Buffered, fields.Contains, _queue, ct));
        var view = Resident.Over([segment]);
        segment.Release();
        return view;
    }

    /// <summary>Visits the resident segments together, with a null segment, and then each of the parts. Visits run concurrently.</summary>
    public Task StreamAsync(
        IEnumerable<ColdPart?> parts, Func<ReadView, StoredSegment?, CancellationToken, Task> visit, CancellationToken ct) =>
        Concurrently.ForEachAsync(parts.Prepend(null), SegmentsAtOnce, async (part, token) =>
        {
            using var loaded = part is null ? null : await LoadAsync(part, Fields, token);
            await visit(loaded ?? Resident, part?.Stored, token);
        }, ct);

    /// <summary>Replaces each source that lacks an output field with an excerpt that has them all.</summary>
    public async Task AddOutputAsync(IList<(SegmentRows Segment, int Row)> rows, CancellationToken ct)
    {
        _size.Check(rows.Count);
        var lacking = Enumerable.Range(0, rows.Count).GroupBy(i => rows[i].Segment)
            .Where(g => LackingOutput(g.Key) is not null).Select(g => (Stored: LackingOutput(g.Key)!, Places: g)).ToList();
        var excerpts = await FetchAsync([.. lacking.Select(g => (g.Stored, (SegmentReader?)null, g.Places.Select(i => rows[i].Row)))], ct);
        foreach (var (group, excerpt) in lacking.Zip(excerpts))
        {
            foreach (var place in group.Places)
            {
                rows[place] = (excerpt, rows[place].Row);
            }
        }
    }

    /// <summary>Reads the keys, ticks and output fields of some rows of each segment, in one round trip if its reader is open.</summary>
    public async Task<Excerpt[]> FetchAsync(
        IReadOnlyList<(StoredSegment Stored, SegmentReader? Reader, IEnumerable<int> Rows)> wanted, CancellationToken ct)
    {
        ImmutableArray<FieldId> fields = [.. _output.Prepend(FieldId.Timestamp).Prepend(Resident.Schema.PrimaryKey.Id).Distinct()];
        var excerpts = new Excerpt[wanted.Count];
        var (allRows, allBytes) = (0L, 0L);
        await Concurrently.ForEachAsync(Enumerable.Range(0, wanted.Count), SegmentsAtOnce, async (i, token) =>
        {
            var (stored, reader) = (wanted[i].Stored, wanted[i].Reader ?? await OpenAsync(wanted[i].Stored, token));
            int[] rows = [.. wanted[i].Rows.Distinct().Order()];
            // Estimated from the average row, so that an oversized result is rejected before it fills the memory.
            var bytes = reader.Manifest.Files.Where(f => _output.Contains(f.Field)).Sum(f => f.Bytes * rows.Length / reader.Manifest.Rows);
            AnswerSize.CheckMessage(Interlocked.Add(ref allRows, rows.Length), Interlocked.Add(ref allBytes, bytes));
            await _room.EnterAsync(bytes, token);
            var columns = await Files.ReadAsync(stored, () => Files.ReadRowsAsync(reader, fields, rows, token));
            excerpts[i] = new Excerpt(stored, rows, [.. columns]) { HasOutput = true };
        }, ct);
        return excerpts;
    }

    public void Dispose()
    {
        Resident.Dispose();
        foreach (var stored in _used)
        {
            stored.RequestLoad(); // Only now, so that the downloads do not compete with this read.
        }
    }

    private StoredSegment? LackingOutput(SegmentRows source) => source switch
    {
        Excerpt { HasOutput: false } excerpt when _output.Any(f => f != FieldId.Timestamp && f != Resident.Schema.PrimaryKey.Id) =>
            excerpt.Stored,
        SealedSegment { Residency: { } residency } when residency.Skipped.Any(_output.Contains) => residency.Stored,
        _ => null,
    };
}
