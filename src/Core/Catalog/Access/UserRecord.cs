using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace MiniMilvus.Core.Catalog;

/// <param name="PasswordHash">Slow and salted; the password itself is kept nowhere.</param>
public sealed record UserRecord(string PasswordHash, ImmutableSortedSet<string> Roles, string Description)
{
    /// <summary>The timestamp at which the user joined each role, including public. An earlier release stored none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableSortedDictionary<string, ulong>? MemberSince { get; init; }
}
