using System.Collections.Immutable;
using System.Runtime.InteropServices;
using MiniMilvus.Analysis;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Values;
using MiniMilvus.QueryNode.Segments;

namespace MiniMilvus.QueryNode.Postings;

/// <summary>
/// A segment's inverted indexes for sparse vectors, text matching and scalar filters. They are only an optimization: unindexed rows are
/// scanned. Their memory is charged until the segment releases them.
/// </summary>
internal sealed class SegmentPostings(ImmutableArray<FieldIndex> fields)
{
    public static readonly SegmentPostings None = new([]);

    private readonly Lock _memoryGate = new();
    private FieldIndex[] _fields = [.. fields];
    private Reservation? _memory;
    private bool _isReleased;

    /// <summary>1 while the segment waits in the builder's queue.</summary>
    internal int IsQueued;

    public ImmutableArray<FieldIndex> Fields => ImmutableCollectionsMarshal.AsImmutableArray(Volatile.Read(ref _fields));

    /// <param name="values">The fields and JSON paths that have a scalar index.</param>
    public static SegmentPostings Of(CollectionSchema schema, params ImmutableArray<ValueIndex> values) =>
        new([.. schema.Fields.Select(TryCreate).OfType<FieldIndex>(), .. values.Select(v => new FieldValues(v))]);

    /// <summary>Replaces the set of scalar indexes. Existing indexes of these values are kept, and new ones start empty.</summary>
    public void IndexValues(ImmutableArray<ValueIndex> values)
    {
        var known = Fields.OfType<FieldValues>().ToList();
        Volatile.Write(ref _fields, [.. Fields.Except(known),
            .. values.Select(v => known.Find(f => f.Index == v) ?? new FieldValues(v))]);
    }

    /// <summary>The index of a field's sparse vectors or tokens.</summary>
    public FieldIndex? Find(FieldId field) => Fields.FirstOrDefault(f => f.Field == field && f is not FieldValues);

    public FieldValues? Find(IndexedValue key) =>
        Array.Find(Volatile.Read(ref _fields), f => f is FieldValues values && values.Index.Key.Equals(key)) as FieldValues;

    public bool HasWork(Segment segment) => Fields.Any(f => f.HasWork(segment));

    /// <summary>Shares the indexes with another form of the segment, which must have the same rows and is charged for them.</summary>
    public SegmentPostings HandOver() => new(Fields);

    /// <summary>Charges the quota for the current size of the indexes, unless they have been released.</summary>
    public void Charge(MemoryQuota quota)
    {
        lock (_memoryGate)
        {
            _memory ??= _isReleased ? null : quota.Charge();
            _memory?.Resize(Fields.Sum(f => f.Bytes));
        }
    }

    public void Release()
    {
        lock (_memoryGate)
        {
            _isReleased = true;
            _memory?.Dispose();
        }
    }

    /// <summary>Frees the indexes. They can be built again.</summary>
    public void Clear()
    {
        Array.ForEach(_fields, f => f.Clear());
        _memory?.Resize(Fields.Sum(f => f.Bytes));
    }

    private static FieldIndex? TryCreate(FieldSchema field)
    {
        if (field.Type == DataType.SparseFloatVector)
        {
            return new SparsePostings(field.Id);
        }

        try
        {
            return field.IsMatched ? new FieldPostings(field.Id, FieldAnalyzers.DefaultOf(field)) : null;
        }
        catch (MiniMilvusException)
        {
            return null; // The analyzer parameters are unsupported. Text filters on the field are rejected, so no index is needed.
        }
    }
}
