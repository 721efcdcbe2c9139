namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Numbers the stored and wire formats that a process understands. The <i>cluster version</i> is the protocol version that every process
/// of a cluster must have; formats of a later version are not written (docs/operating/upgrading.md).
/// </summary>
public static class ProtocolVersion
{
    /// <summary>The version of a process that states none.</summary>
    public const int First = 1;

    /// <summary>The oldest version that may run beside this release: that of release 0.8.0. Its formats are always written.</summary>
    public const int Oldest = 7;

    /// <summary>
    /// Adds upserts with a replace filter, and analyzer version 4. It also excludes the proxies whose inserts do not replace rows.
    /// </summary>
    public const int Eighth = 8;

    /// <summary>The version of this release.</summary>
    public const int Current = Eighth;
}
