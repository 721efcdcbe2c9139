using System.Text.Json.Serialization;

namespace MiniMilvus.Core;

/// <summary>A physical channel: one Woodpecker log. Its name is the log's name.</summary>
[method: JsonConstructor]
public readonly record struct PChannel(string Name)
{
    public override string ToString() => Name;

    /// <inheritdoc/>
    public override int GetHashCode() => HashOf(Name);

    /// <summary>Unlike a string's hash, it is the same in every process, so a simulation visits channels in a repeatable order.</summary>
    internal static int HashOf(ReadOnlySpan<char> name)
    {
        var hash = 0;
        foreach (var c in name)
        {
            hash = (hash * 31) + c;
        }

        return hash;
    }
}
