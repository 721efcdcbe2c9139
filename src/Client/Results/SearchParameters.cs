using System.Globalization;

namespace MiniMilvus.Client;

/// <summary>Options of a search.</summary>
public sealed class SearchParameters
{
    /// <summary>Fields to return with each hit.</summary>
    public IList<string> OutputFields { get; init; } = [];
    /// <summary>Partitions to search. If empty, all partitions are used.</summary>
    public IList<string> PartitionNames { get; init; } = [];
    /// <summary>A filter that the rows must match.</summary>
    public string? Expression { get; set; }
    /// <summary>Values for the placeholders in the filter, such as <c>{ids}</c>: booleans, numbers, strings or lists of them.</summary>
    public IDictionary<string, object> FilterTemplates { get; init; } = new Dictionary<string, object>(StringComparer.Ordinal);
    /// <summary>Hits to skip.</summary>
    public int? Offset { get; set; }
    /// <summary>The consistency level, or null for the collection's default.</summary>
    public ConsistencyLevel? ConsistencyLevel { get; set; }
    /// <summary>The read sees all writes up to this hybrid timestamp. Sets the level to Customized.</summary>
    public ulong? GuaranteeTimestamp { get; set; }
    /// <summary>Whether to skip the rows of growing segments.</summary>
    public bool IgnoreGrowing { get; set; }
    /// <summary>Returns one hit for each value of this field.</summary>
    public string? GroupByField { get; set; }
    /// <summary>Parameters such as ef and nprobe, or radius and range_filter for a range search.</summary>
    public IDictionary<string, string> ExtraParameters { get; init; } = new Dictionary<string, string>(StringComparer.Ordinal);

    // Numbers are sent unquoted: servers expect {"ef": 64}, not {"ef": "64"}.
    internal string ExtraParametersJson() => ClientJson.Serialize(ExtraParameters.ToDictionary(
        p => p.Key,
        p => long.TryParse(p.Value, NumberStyles.Integer, CultureInfo.InvariantCulture, out var whole) ? whole
            : double.TryParse(p.Value, NumberStyles.Float, CultureInfo.InvariantCulture, out var number) ? number
            : (object)p.Value,
        StringComparer.Ordinal));
}
