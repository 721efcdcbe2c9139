namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Numbers the stored and wire formats that a process understands. All processes of a cluster have the same one, which the metadata records
/// as the <i>cluster version</i> (docs/operating/upgrading.md).
/// </summary>
public static class ProtocolVersion
{
    /// <summary>The version of a process or record that states none.</summary>
    public const int First = 1;

    /// <summary>
    /// The version of this release. Raise it, at most once per release, if a process of the last release would misread a new message or
    /// file, or bypass a new rule.
    /// </summary>
    public const int Current = 9;
}
