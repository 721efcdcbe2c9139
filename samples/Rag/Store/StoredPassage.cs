using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Store;

/// <summary>A passage as the database returned it.</summary>
/// <param name="Source">Id of its source; empty for a typed sentence.</param>
/// <param name="Score">The inner product of the question's vector and the passage's; 0 unless <paramref name="HasVector"/>.</param>
/// <param name="HasVector">False until the passage is embedded. Its vector is then all zeros.</param>
internal sealed record StoredPassage(
    string Id, string Source, string Path, Passage Passage, float Score, ReadOnlyMemory<float> Vector = default, string? Terms = null,
    bool HasVector = true)
{
    /// <summary>The similarity of the question that was asked to the one that heads this passage; 0 if there is none.</summary>
    public float QuestionSimilarity { get; init; }

    /// <summary>Equal in the copies of a file, whatever their names: the headings below the file name, and the text.</summary>
    public (string Headings, string Text) Content =>
        (Passage.Heading.Split(Passage.HeadingSeparator, 2).ElementAtOrDefault(1) ?? "", Passage.Text.Trim());
}

/// <summary>A passage to be written.</summary>
/// <param name="Terms">The BM25 terms, if they are known. Deriving them costs more than writing the row.</param>
internal sealed record EmbeddedPassage(Passage Passage, ReadOnlyMemory<float> Vector, string? Terms = null, bool HasVector = true);

/// <summary>
/// A version of a file to be written. If the stored version has this hash, only its date changes. Otherwise, a version without passages
/// removes the file.
/// </summary>
/// <param name="Modified">In Unix seconds.</param>
/// <param name="Properties">From <see cref="PassageRow.EncodeProperties"/>.</param>
internal sealed record FileVersion(
    string Path, string Hash, IReadOnlyList<EmbeddedPassage> Passages, long Modified = 0, string Properties = PassageRow.NoProperties);

/// <summary>A version of a file in the store.</summary>
internal readonly record struct StoredFile(string Path, string Hash, int Passages, long Modified = 0);
