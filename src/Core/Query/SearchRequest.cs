using System.Collections.Immutable;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Query;

/// <summary>A vector search over some shards of a collection, at a guaranteed timestamp (Q1).</summary>
public sealed record SearchRequest : IReadRequest
{
    public required CollectionId Collection { get; init; }
    public required ImmutableArray<VChannel> Channels { get; init; }
    /// <summary>Empty = every partition.</summary>
    public ImmutableArray<PartitionId> Partitions { get; init; } = [];
    public required FieldId VectorField { get; init; }
    public required MetricType Metric { get; init; }
    public required int TopK { get; init; }
    /// <summary><c>QueryCount × dim</c> floats.</summary>
    public required ReadOnlyMemory<float> Queries { get; init; }
    public required int QueryCount { get; init; }
    /// <summary>
    /// On a field of sparse or binary vectors or of lists of vectors: the queries as the column has them, instead of floats.
    /// </summary>
    public ImmutableArray<ReadOnlyMemory<byte>> ByteQueries { get; init; } = [];
    internal ReadFilter Where { get; init; } = ReadFilter.None;
    /// <summary>Fields to return, in this order.</summary>
    public ImmutableArray<FieldId> OutputFields { get; init; } = [];
    /// <summary>Of the schema that the filter and the fields are from: a node that knows an older one asks for the newest first.</summary>
    public int SchemaVersion { get; init; }
    /// <summary>If it has a cut, the result has the lowest timestamp of any shard.</summary>
    public required ReadPoint Point { get; init; }
    public SearchOptions Options { get; init; }

    /// <summary>Asks for the BM25 statistics of these shards, instead of hits.</summary>
    internal bool CountsTerms { get; init; }

    /// <summary>The BM25 statistics of all shards. If null, the node scores with those of its own.</summary>
    internal CorpusStatistics? Statistics { get; init; }

    ReadFilter IReadRequest.Where => Where;

    bool IReadRequest.IgnoreGrowing => Options.IgnoreGrowing;
}
