using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Index.Hnsw;
using MiniMilvus.Index.Ivf;

namespace MiniMilvus.DataNode.Indexing;

/// <summary>
/// What an <see cref="IndexRecord"/> asks to be built for a segment. FLAT and scalar indexes need no file: sealed columns are scanned.
/// </summary>
internal abstract record IndexPlan
{
    private IndexPlan()
    {
    }

    /// <summary>Whether a vector or text field lacks its index file. A segment that is older than the field gets none.</summary>
    public static bool IsMissing(CollectionSchema schema, SegmentRecord segment, IndexRecord index) =>
        segment.Indexes.All(i => i.IndexId != index.Id)
        && schema.Find(index.Field) is { } field && field.Since <= segment.SchemaVersion
        && (field.Type == DataType.SparseFloatVector || MatchIndexes.IsMatchIndex(index.Id)
            || (field.Type == DataType.FloatVector && IndexKind.Of(field, index).Structure != IndexStructure.Scan));

    /// <summary>With the parameters as given, directly or inside <c>params</c>, else the defaults.</summary>
    public static IndexPlan Of(CollectionSchema schema, IndexRecord index)
    {
        var field = schema.Find(index.Field)
            ?? throw MiniMilvusException.Internal($"index {index.Id} on field {index.Field}, which is not in the schema");
        var kind = IndexKind.Of(field, index);
        return kind.Structure == IndexStructure.Lists
            ? new Lists(IvfOptions.Of(kind))
            : new Graph(HnswOptions.Of(kind), kind.Structure == IndexStructure.CodedGraph);
    }

    /// <summary>An HNSW graph; of int8 codes where a scalar quantiser is asked for.</summary>
    public sealed record Graph(HnswOptions Options, bool IsQuantized) : IndexPlan;

    /// <summary>Inverted lists.</summary>
    public sealed record Lists(IvfOptions Options) : IndexPlan;
}
