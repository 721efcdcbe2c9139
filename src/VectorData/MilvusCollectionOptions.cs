using Microsoft.Extensions.VectorData;
using MiniMilvus.Client;

namespace MiniMilvus.VectorData;

/// <summary>Options of a <see cref="MilvusCollection{TKey, TRecord}"/>.</summary>
public sealed class MilvusCollectionOptions : VectorStoreCollectionOptions
{
    /// <summary>The consistency of reads. With the default, Strong, a read sees every acknowledged write of every client.</summary>
    public ConsistencyLevel ConsistencyLevel { get; set; } = ConsistencyLevel.Strong;

    /// <summary>The number of shards of a new collection, which limits how many nodes of a cluster can share its work.</summary>
    public int Shards { get; set => field = value >= 1 ? value : throw new ArgumentOutOfRangeException(nameof(value)); } = 1;

    /// <summary>
    /// Milvus's <c>analyzer_params</c> for full-text properties, such as <c>["type"] = "english"</c>. They apply when the collection is
    /// created. The default analyzer splits text into words and converts them to lower case.
    /// </summary>
    public IReadOnlyDictionary<string, object>? AnalyzerParams { get; set; }

    /// <summary>Generates the key of a record whose auto-generated key is <see cref="Guid.Empty"/>.</summary>
    public Func<Guid> KeyGenerator { get; set; } = Guid.CreateVersion7;

    internal MilvusCollectionOptions Copy() => (MilvusCollectionOptions)MemberwiseClone();
}
