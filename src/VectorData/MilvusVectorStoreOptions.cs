using Microsoft.Extensions.AI;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData;

/// <summary>Options for all collections of a <see cref="MilvusVectorStore"/>.</summary>
public sealed class MilvusVectorStoreOptions
{
    /// <summary>Generates embeddings, unless a collection definition or a vector property has its own generator.</summary>
    public IEmbeddingGenerator? EmbeddingGenerator { get; set; }

    /// <inheritdoc cref="MilvusCollectionOptions.ConsistencyLevel"/>
    public ConsistencyLevel ConsistencyLevel { get; set; } = ConsistencyLevel.Strong;

    /// <inheritdoc cref="MilvusCollectionOptions.Shards"/>
    public int Shards { get; set => field = value >= 1 ? value : throw new ArgumentOutOfRangeException(nameof(value)); } = 1;

    /// <inheritdoc cref="MilvusCollectionOptions.AnalyzerParams"/>
    public IReadOnlyDictionary<string, object>? AnalyzerParams { get; set; }

    internal MilvusVectorStoreOptions Copy() => (MilvusVectorStoreOptions)MemberwiseClone();
}
