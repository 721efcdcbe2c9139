using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag;

/// <summary>A few sentences of a document, short enough for an embedding model.</summary>
/// <param name="Text">The text without markup. Each table row repeats its column names, and hidden text reads "[hidden: …]".</param>
/// <param name="Heading">The document's name and the enclosing headings: "Manual › Cleaning › Filter".</param>
/// <param name="FirstPage">1-based, or null if the format has no pages.</param>
/// <param name="LastPage">Differs from <paramref name="FirstPage"/> if the passage crosses a page break.</param>
/// <param name="Warning">Why the text may differ from what the author wrote, or null.</param>
public sealed record DocumentPassage(string Text, string Heading, int? FirstPage, int? LastPage, string? Warning)
{
    /// <inheritdoc cref="DocumentView.DetectedEncoding"/>
    public string? DetectedEncoding { get; init; }

    /// <summary>Splits a file into one or more passages, in reading order. The extension of the name selects the format.</summary>
    /// <exception cref="UnreadableFileException">The file is damaged, encrypted or has no text.</exception>
    public static IReadOnlyList<DocumentPassage> ReadAll(string fileName, byte[] content)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(fileName);
        ArgumentNullException.ThrowIfNull(content);
        var passages = Chunker.Cut(fileName, DocumentReader.Read(fileName, content)).Where(p => !string.IsNullOrWhiteSpace(p.CleanText))
            .Select(p => new DocumentPassage(
                p.LabelledText().Trim(), p.Heading, p.Units.Min(u => u.Page), p.Units.Max(u => u.Page), p.Warning)
            {
                DetectedEncoding = p.DetectedEncoding,
            })
            .ToList();
        return passages.Count > 0 ? passages : throw new UnreadableFileException(DocumentReader.WithoutText);
    }
}
