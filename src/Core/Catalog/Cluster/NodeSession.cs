using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Catalog;

/// <summary>A node's session; it lives as long as its lease.</summary>
public sealed record NodeSession(long NodeId, string Role, string Address)
{
    /// <summary>The role of a query node.</summary>
    public const string QueryNode = "querynode";

    /// <summary>The role of a streaming node.</summary>
    public const string StreamingNode = "streamingnode";

    /// <summary>The role of a data node.</summary>
    public const string DataNode = "datanode";

    /// <summary>What its process says of itself, for resource groups that take certain nodes; null = nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableSortedDictionary<string, string>? Labels { get; init; }

    /// <summary>It is about to stop, and others take its work over.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsLeaving { get; init; }

    /// <summary>Why the coordinator has given its work to other nodes; null if it has not.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Exclusion { get; init; }

    /// <summary>Whether it is neither leaving nor excluded.</summary>
    [JsonIgnore]
    public bool AcceptsWork => !IsLeaving && Exclusion is null;

    /// <summary>The stored form of <see cref="Version"/>. Records of version 1 lack it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public int? Protocol { get; init; }

    /// <summary>The node's <see cref="ProtocolVersion"/>.</summary>
    [JsonIgnore]
    public int Version => Protocol ?? ProtocolVersion.First;
}
