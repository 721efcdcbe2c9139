using System.Collections.Immutable;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.QueryNode.Growing;
using MiniMilvus.QueryNode.Loading;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Sealed;

/// <summary>
/// The graphs of a segment's growing form, which continue to serve its flushed rows until their index is loaded (Milvus: interim index).
/// Without them, every search between the flush and the end of the index build would scan the segment.
/// </summary>
/// <param name="fields">The fields whose index is not loaded yet.</param>
/// <param name="memory">
/// The reservation for rows and graphs. When <see cref="MoveRowsTo"/> frees the rows, it keeps only what the graphs may still need.
/// </param>
internal sealed class InterimIndex(GrowingSegment growing, ImmutableArray<FieldId> fields, QueryNodeMetrics metrics, Reservation memory)
{
    /// <summary>A generous estimate of a row's links and keys. Its codes take less than 1.5 bytes per dimension.</summary>
    private const int OverheadBytesPerRow = 512;

    private readonly Lock _gate = new();
    private volatile bool _hasMovedRows;

    /// <summary>Null after <see cref="End"/>, or if the growing form had already been freed.</summary>
    private ReferenceCount? _pin = growing.TryPin();

    public GrowingSegment Growing => growing;

    /// <summary>
    /// Returns null if the segment needs no interim index, or if memory is insufficient. Both forms must have the same rows.
    /// </summary>
    public static InterimIndex? TryCreate(
        SealedSegment segment, GrowingSegment growing, CollectionRecord collection, SealedBudget budget, QueryNodeMetrics metrics)
    {
        var fields = collection.Indexes.Where(i => !segment.HasIndex(i.Field, i.Id)).Select(i => i.Field)
            .Where(f => segment.HasField(f) && growing.Vectors.Any(v => v.Field == f && v.IndexBytes > 0)).ToImmutableArray();
        if (fields.IsEmpty || IsMostlyDeleted(growing) || budget.TryReserveInterim(growing.Bytes + growing.GraphBytes) is not { } memory)
        {
            return null;
        }

        if (new InterimIndex(growing, fields, metrics, memory) is { _pin: not null } interim)
        {
            return growing.Interim = interim;
        }

        memory.Dispose();
        return null;
    }

    /// <summary>Whether scanning the remaining rows costs less than keeping an interim graph.</summary>
    public static bool IsMostlyDeleted(Segment segment) => segment.Rows - segment.Deletes.Count <= segment.Rows / 8;

    public bool Has(FieldId field) => fields.Contains(field);

    public bool IsReplacedBy(IEnumerable<FieldId> indexed) => !fields.Except(indexed).Any();

    public bool TryAddVectors(FieldId field, MetricType metric, int rows, List<VectorPart> to)
    {
        if (!Has(field) || !growing.Vectors.Any(v => v.Field == field && v.Space.Metric == metric))
        {
            return false;
        }

        growing.AddVectors(field, metric, rows, to);
        return true;
    }

    /// <inheritdoc cref="GrowingSegment.MoveTo"/>
    public void MoveRowsTo(RowBatch flushed, Action release)
    {
        lock (_gate)
        {
            // Searches assume that a row's element type never changes, so floats that were flushed as narrow vectors stay in their blocks.
            if (_pin is null || growing.Runs(growing.Rows).Any(r => r.Columns.Any(c => flushed.Find(c.Field)?.Type != c.Type)))
            {
                release();
                return;
            }

            growing.MoveTo(flushed, release);
            _pin = growing.Renew(_pin);
            _hasMovedRows = true;
            var completeBytes = growing.Rows * growing.Vectors.Sum(v => OverheadBytesPerRow + (3L * v.Space.Dimension / 2));
            memory.Resize(Math.Min(memory.Bytes, Math.Max(completeBytes, growing.GraphBytes)));
        }
    }

    /// <summary>Charges for graph growth: rows that were unindexed at the flush are still being inserted.</summary>
    public void ChargeGraphs() => memory.Resize(Math.Max(memory.Bytes, (_hasMovedRows ? 0 : growing.Bytes) + growing.GraphBytes));

    /// <summary>Retires the interim index. New searches no longer use it.</summary>
    public void End()
    {
        growing.Interim = null;
        memory.Dispose();
        if (growing.IsRetired)
        {
            metrics.AddWaitingRows(-growing.SubtractUnindexed(int.MaxValue));
        }

        lock (_gate)
        {
            _pin?.Release();
            _pin = null;
        }
    }
}
