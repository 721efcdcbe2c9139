namespace MiniMilvus.Client;

/// <summary>Options of a query.</summary>
public sealed class QueryParameters
{
    /// <summary>Fields to return. The primary key is always included.</summary>
    public IList<string> OutputFields { get; init; } = [];
    /// <summary>Partitions to read. If empty, all partitions are used.</summary>
    public IList<string> PartitionNames { get; init; } = [];
    /// <summary>Values for the placeholders in the filter, such as <c>{ids}</c>: booleans, numbers, strings or lists of them.</summary>
    public IDictionary<string, object> FilterTemplates { get; init; } = new Dictionary<string, object>(StringComparer.Ordinal);
    /// <summary>
    /// Scalar fields to sort by, such as <c>price:desc</c> or <c>name:asc:nulls_first</c>. The primary key breaks ties. An iterator rejects
    /// this option, and Milvus 2.6 ignores it.
    /// </summary>
    public IList<string> OrderByFields { get; init; } = [];
    /// <summary>The maximum number of rows to return.</summary>
    public int? Limit { get; set; }
    /// <summary>Rows to skip.</summary>
    public int? Offset { get; set; }
    /// <summary>The consistency level, or null for the collection's default.</summary>
    public ConsistencyLevel? ConsistencyLevel { get; set; }
    /// <summary>The read sees all writes up to this hybrid timestamp. Sets the level to Customized.</summary>
    public ulong? GuaranteeTimestamp { get; set; }
}
