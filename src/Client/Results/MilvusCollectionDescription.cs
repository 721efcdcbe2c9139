using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.Client;

/// <summary>A collection as the server describes it.</summary>
public sealed class MilvusCollectionDescription
{
    internal MilvusCollectionDescription(DescribeCollectionResponse wire)
    {
        Schema = CollectionSchema.FromWire(wire.Schema);
        (CollectionId, CollectionName, CreationTimestamp) = (wire.CollectionID, wire.CollectionName, wire.CreatedTimestamp);
        (ShardsNum, ConsistencyLevel) = (wire.ShardsNum, (ConsistencyLevel)wire.ConsistencyLevel);
        Aliases = wire.Aliases;
        Properties = wire.Properties.ToDictionary(p => p.Key, p => p.Value, StringComparer.Ordinal);
        Schema.VersionField = Properties.GetValueOrDefault(DocumentVersions.VersionProperty);
        Schema.DocumentField = Properties.GetValueOrDefault(DocumentVersions.DocumentProperty);
    }

    /// <summary>The real name, also when described by an alias.</summary>
    public string CollectionName { get; }
    /// <summary>The server's number.</summary>
    public long CollectionId { get; }
    /// <summary>The fields.</summary>
    public CollectionSchema Schema { get; }
    /// <summary>Other names of the collection.</summary>
    public IReadOnlyList<string> Aliases { get; }
    /// <summary>Shards.</summary>
    public int ShardsNum { get; }
    /// <summary>The level of reads that name none.</summary>
    public ConsistencyLevel ConsistencyLevel { get; }
    /// <summary>When it was created, as a hybrid timestamp.</summary>
    public ulong CreationTimestamp { get; }
    /// <summary>Properties set by AlterCollection.</summary>
    public IReadOnlyDictionary<string, string> Properties { get; }
}
