using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Catalog;

/// <summary>What an import reads together: one file with all fields, or several with one field each.</summary>
/// <param name="Paths">Below the place of imports.</param>
public sealed record ImportFile(ImmutableArray<string> Paths)
{
    /// <summary>Of all its files; 0 = nobody has looked yet.</summary>
    public long Bytes { get; init; }

    /// <summary>How far it has been read.</summary>
    public long BytesRead { get; init; }

    /// <summary>Rows that were read and written.</summary>
    public long Rows { get; init; }

    /// <summary>Its columns that are not stored, except those that an earlier file of the import lists. Null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? SkippedColumns { get; init; }

    /// <summary>The fields for which it has no column, except those that an earlier file lists. Null if there are none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<string>? UnfilledFields { get; init; }

    /// <summary>Why its next rows cannot be written at the moment. Null if they can.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? WaitsFor { get; init; }
}
