namespace MiniMilvus.Storage.Progress;

internal enum MetadataStoreKind
{
    Folder,
    Etcd,
    Bucket,
}

/// <summary>The state of one copy of the metadata. Only an active copy may be served.</summary>
internal enum CopyState
{
    Incoming,
    Active,
    Retired,
}

/// <summary>The part of the <see cref="DeploymentMark"/> that tells which copy of the metadata is current after a move (D2).</summary>
/// <param name="Number">Rises with each move.</param>
/// <param name="Id">Random and positive. Distinguishes attempts with the same number.</param>
/// <param name="Place">The target, as messages name it.</param>
internal sealed record MetadataMove(long Number, long Id, MetadataStoreKind To, string Place, CopyState State)
{
    private string Name => To.ToString().ToLowerInvariant();

    /// <summary>Returns why a copy of the metadata must not be used, or null.</summary>
    /// <param name="stored">The move that the storage records.</param>
    /// <param name="own">The move that the copy records.</param>
    public static string? FindProblem(MetadataMove? stored, MetadataMove? own) => own switch
    {
        { State: CopyState.Active } when own.Number >= (stored?.Number ?? 0) => null,
        { State: CopyState.Incoming } when own.Id == stored?.Id => own.DescribeInterruption(),
        not null when own.Number > (stored?.Number ?? 0) => own.DescribeInterruption(),
        _ => stored?.Describe(),
    };

    /// <summary>Describes the move that a storage records.</summary>
    public string Describe() => State switch
    {
        CopyState.Incoming => DescribeInterruption(),
        CopyState.Retired => $"the database was moved to {Place} (--storageType remote)",
        _ => $"the metadata was moved to {Place} (--metaType {(To == MetadataStoreKind.Folder ? "embedded" : Name)})",
    };

    public string DescribeInterruption() => $"the move to {Place} is unfinished: repeat `minimilvus move --to {Name}`";
}
