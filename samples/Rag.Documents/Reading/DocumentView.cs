using System.Collections.Immutable;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Reading;

/// <summary>A document as it was written, and as clean text for models and quotes.</summary>
/// <param name="Text">Exactly the decoded file if that is plain text; otherwise the extracted text.</param>
/// <param name="Blocks">The structure of <see cref="CleanText"/>.</param>
public sealed record DocumentView(string Title, string Text, ImmutableArray<TextBlock> Blocks)
{
    /// <summary>The text without markup, and with column names in every table row. It is empty for machine-generated files.</summary>
    public string CleanText { get => field ?? Text; init; }

    /// <summary>Whether <see cref="Text"/> is the file itself, with the same line numbers.</summary>
    public bool IsVerbatim { get; init; }

    /// <summary>The YAML front matter and inline #tags. Nested keys are joined by dots, and a list has one value per item.</summary>
    public IReadOnlyDictionary<string, ImmutableArray<string>> Properties { get; init; } =
        ImmutableDictionary<string, ImmutableArray<string>>.Empty;

    /// <summary>Why the text may differ from what the author wrote, or null.</summary>
    public string? Warning { get; init; }

    /// <summary>The encoding that was detected, such as "windows-1252". Null if the text is UTF-8 or declares its encoding.</summary>
    public string? DetectedEncoding { get; init; }

    /// <summary>The column names of a CSV or TSV file, if it has a header.</summary>
    public IReadOnlyList<string>? Columns { get; init; }

    /// <summary>The stored passages, if the view was assembled from them.</summary>
    internal IReadOnlyList<Passage> Passages { get; init; } = [];

    /// <summary>Ascending in both offsets. Source text after an anchor at the end of the clean text gets its own passages.</summary>
    internal ImmutableArray<Anchor> Anchors { get; init; } = [];
}

/// <summary>The same position in a document's clean text and in its source text.</summary>
internal readonly record struct Anchor(int Clean, int Source);

public enum TextBlockKind
{
    Paragraph,
    Heading,
    ListItem,
    TableRow,
    Code,
}

/// <summary>A range of a document's clean text.</summary>
/// <param name="Level">1 to 6 for a heading.</param>
/// <param name="Page">1-based, if the document has pages.</param>
/// <param name="Line">The 1-based line or table row at which the block starts. Line breaks within a block are those of the file.</param>
public readonly record struct TextBlock(TextBlockKind Kind, int Start, int Length, int Level = 0, int? Page = null, int? Line = null)
{
    /// <summary>An attribute of an HTML element hides the text, or a part of it, until a script reveals it.</summary>
    public bool IsHidden { get; init; }
}
