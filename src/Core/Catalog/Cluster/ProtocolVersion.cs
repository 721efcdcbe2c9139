namespace MiniMilvus.Core.Catalog;

/// <summary>
/// Numbers the stored and wire formats that a process understands. The <i>cluster version</i> is the protocol version that every process
/// of a cluster must have; formats of a later version are not written (docs/operating/upgrading.md).
/// </summary>
public static class ProtocolVersion
{
    /// <summary>The version of a process that states none.</summary>
    public const int First = 1;

    /// <summary>
    /// Adds Geometry and Timestamptz fields, analyzer version 2, the index types NGRAM, HNSW_PRQ and IVF_RABITQ, idempotency keys,
    /// snapshots, forks, retention periods of collections, and columns of 16-bit and 8-bit vectors.
    /// </summary>
    public const int Second = 2;

    /// <summary>Adds analyzer version 3, fingerprints by value, and the history of dropped partitions and times to live.</summary>
    public const int Third = 3;

    /// <summary>Adds progress marks, the bucket lease, link reports and exclusions, and version 3 of the quantized graph.</summary>
    public const int Fourth = 4;

    /// <summary>Adds the checkpoints of logs, and small segments that are one object and have no index.</summary>
    public const int Fifth = 5;

    /// <summary>Adds BM25 statistics that are summed over query nodes, and the iterator tokens that depend on them.</summary>
    public const int Sixth = 6;

    /// <summary>Adds iterator tokens that keep the metric and the BM25 statistics of their first page.</summary>
    internal const int Seventh = 7;

    /// <summary>The oldest version that may run beside this release: that of release 0.8.0. Its formats are always written.</summary>
    public const int Oldest = 7;

    /// <summary>
    /// Adds upserts with a replace filter, and analyzer version 4. It also excludes the proxies whose inserts do not replace rows.
    /// </summary>
    public const int Eighth = 8;

    /// <summary>The version of this release.</summary>
    public const int Current = Eighth;
}
