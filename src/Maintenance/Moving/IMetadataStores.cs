using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Progress;

namespace MiniMilvus.Maintenance.Moving;

/// <summary>The metadata stores that the settings name.</summary>
internal interface IMetadataStores
{
    string NameOf(MetadataStoreKind kind);

    /// <summary>Opens a store as its only owner. Throws if a server is using it. Its transactions fail after a takeover.</summary>
    Task<IMetaStore> OwnAsync(MetadataStoreKind kind, CancellationToken ct);

    /// <summary>Throws unless a server could start on this copy of the metadata (D2).</summary>
    Task RequireCurrentAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct);

    /// <summary>Makes the nodes that still run on this copy of the metadata harmless (D11).</summary>
    Task TakeOverAsync(MetadataStoreKind kind, IMetaStore meta, CancellationToken ct);
}
