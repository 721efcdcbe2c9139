using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Catalog;

/// <summary>Who may do what: one record, so that each change is one compare-and-set.</summary>
public sealed record AccessRecord
{
    public const string Root = "root";
    public const string AdminRole = "admin";
    /// <summary>Every user has it.</summary>
    public const string PublicRole = "public";

    /// <summary>Rises by one with each change.</summary>
    public required long Version { get; init; }
    public required ImmutableSortedDictionary<string, UserRecord> Users { get; init; }
    /// <summary>Each with its description.</summary>
    public required ImmutableSortedDictionary<string, string> Roles { get; init; }
    public required ImmutableArray<GrantRecord> Grants { get; init; }
    public required ImmutableSortedDictionary<string, ImmutableSortedSet<string>> PrivilegeGroups { get; init; }

    /// <summary>The timestamp from which each custom group has included Query or Search. An earlier release stored none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableSortedDictionary<string, ulong>? GroupReadsSince { get; init; }
}
