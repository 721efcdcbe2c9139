using System.Text.Json.Serialization;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Core.Catalog;

/// <summary>A value that the property <see cref="TimeToLive.Property"/> had before a change.</summary>
/// <param name="Value">Null if the property was not set.</param>
/// <param name="Until">The timestamp of the change.</param>
public sealed record FormerTimeToLive(string? Value, Timestamp Until)
{
    /// <summary>Whether the rows that had expired by then stay so. False for a change before 0.10.0, which revived them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool IsFinal { get; init; }
}
