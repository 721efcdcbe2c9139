using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Catalog;

/// <summary>One privilege of one role.</summary>
/// <param name="Privilege">Its name or that of a group; "*" = all of the object's.</param>
/// <param name="Object">Collection, Global or User.</param>
/// <param name="ObjectName">"*" = all.</param>
/// <param name="Database">"*" = all.</param>
/// <param name="Grantor">The user who gave it.</param>
public sealed record GrantRecord(string Role, string Privilege, string Object, string ObjectName, string Database, string Grantor)
{
    /// <summary>The timestamp from which it applies; 0 if an earlier release stored it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public ulong Since { get; init; }

    /// <summary>The same grant without its history, for comparisons.</summary>
    public GrantRecord Identity() => this with { Grantor = "", Since = 0 };
}
