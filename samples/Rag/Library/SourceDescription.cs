using System.Collections.Immutable;
using System.Text.Json;

namespace MiniMilvus.Rag.Library;

/// <summary>What the database keeps of a source beside its passages.</summary>
/// <param name="Added">The order in which sources were added.</param>
internal sealed record SourceDescription(
    string Id, string Name, string? Folder, bool IsTicked, long Added, ImmutableArray<SourceFile> Skipped)
{
    private const int CharsMax = 20_000;

    /// <summary>When the source was first scanned.</summary>
    public DateTime? Since { get; init; }

    /// <summary>
    /// The user has unticked this source, so a source that contains it leaves out its files too. A source that a later start merely
    /// did not name is unticked, but not excluded.
    /// </summary>
    public bool IsExcluded { get; init; }

    /// <summary>Shortened where a folder has very many files that are not read.</summary>
    public string Encode()
    {
        var kept = Skipped;
        var json = JsonSerializer.Serialize(this);
        while (json.Length > CharsMax && kept.Length > 0)
        {
            kept = kept[..(kept.Length / 2)];
            json = JsonSerializer.Serialize(this with { Skipped = kept });
        }
        return json;
    }

    public static SourceDescription Decode(string text) =>
        JsonSerializer.Deserialize<SourceDescription>(text) ?? throw new InvalidDataException("A source without a description.");
}
