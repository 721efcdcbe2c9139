namespace MiniMilvus.Host.Tests.RouteReference;

/// <param name="Name">As the page shows it.</param>
/// <param name="Examples">Valid values in JSON. An enumeration has all of its values, because each may enable other members.</param>
internal sealed record MemberType(string Name, params string[] Examples)
{
    /// <summary>The example of a string. It names a collection and its vector field, because some routes look these up.</summary>
    public const string ExistingName = "vector";

    private const string OneOf = "one of ";

    public static MemberType Text { get; } = new("string", $"\"{ExistingName}\"");

    public static MemberType Number { get; } = new("integer", "1");

    public static MemberType Flag { get; } = new("boolean", "true");

    public static MemberType Map { get; } = new("object", "{}");

    public bool IsArray { get; init; }

    public bool HasMembers => Name == Map.Name;

    /// <summary>The type that an error describes with "expected …". Null if the words are unknown.</summary>
    public static MemberType? Expected(string words) => words switch
    {
        "a string" or "a JSON string" => Text,
        "an integer" => Number,
        "true or false" => Flag,
        "a JSON object" => Map,
        _ when words.StartsWith("a string of digits", StringComparison.Ordinal) => new(Text.Name, "\"1\""),
        _ when words.StartsWith(OneOf, StringComparison.Ordinal) =>
            new(Text.Name, [.. words[OneOf.Length..].Split(", ").Select(value => $"\"{value}\"")]),
        _ => null,
    };

    public MemberType InArray() => new(Name, $"[{Examples[0]}]") { IsArray = true };
}
