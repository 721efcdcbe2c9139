using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Passages;

/// <summary>The smallest part that an answer quotes: a sentence, a list item, a table row or a line of code.</summary>
/// <param name="Start">The offset in the passage's clean text.</param>
public readonly record struct Unit(int Start, int Length, TextBlockKind Kind, int? Page, int? Line)
{
    /// <inheritdoc cref="TextBlock.IsHidden"/>
    public bool IsHidden { get; init; }

    /// <summary>Neighboring units are not its context.</summary>
    public bool StandsAlone => Kind is TextBlockKind.TableRow or TextBlockKind.Code;
}

/// <summary>The unit of retrieval. Concatenated, a document's passages give its text and its clean text.</summary>
/// <param name="Heading">The enclosing headings: "Manual › Cleaning › Filter".</param>
/// <param name="Start">The offset of <paramref name="Text"/> in <see cref="DocumentView.Text"/>.</param>
/// <param name="Blocks">The blocks that start in this passage, with offsets into the document's clean text.</param>
public sealed record Passage(
    int Ordinal, string Heading, int Start, string Text, ImmutableArray<Unit> Units, ImmutableArray<TextBlock> Blocks)
{
    public const string HeadingSeparator = " › ";

    private readonly int? _cleanStart;

    /// <summary>The text for models and quotes. It is empty if the passage has only markup or machine-generated text.</summary>
    public string CleanText { get => field ?? Text; init; }

    /// <summary>The offset of <see cref="CleanText"/> in <see cref="DocumentView.CleanText"/>.</summary>
    public int CleanStart { get => _cleanStart ?? Start; init => _cleanStart = value; }

    /// <summary>The 1-based line on which <see cref="Text"/> starts, counting LF as grep does. Null unless the text is verbatim.</summary>
    public int? Line { get; init; }

    /// <inheritdoc cref="DocumentView.Warning"/>
    public string? Warning { get; init; }

    /// <inheritdoc cref="DocumentView.DetectedEncoding"/>
    public string? DetectedEncoding { get; init; }

    /// <inheritdoc cref="DocumentView.Columns"/>
    public IReadOnlyList<string>? Columns { get; init; }

    /// <summary>For a keyword index: the clean text, and the words that cleaning changed or removed, such as link targets.</summary>
    public string KeywordText() => Text == CleanText ? Text
        : $"{CleanText}\n{string.Join(' ', Words(Text).Except(Words(CleanText), StringComparer.Ordinal))}";

    /// <summary>The sentences of the heading, if it is a question and this passage starts its answer. Otherwise empty.</summary>
    public IReadOnlyList<string> Questions()
    {
        var first = FirstTextUnit();
        var isBelowHeading = first < Units.Length
            && Blocks.Any(block => block.Kind == TextBlockKind.Heading && block.Start < CleanStart + Units[first].Start);
        return isBelowHeading && Heading.Split(HeadingSeparator) is [_, .., [.., '?' or '？' or '؟'] question]
            ? [.. Sentences.Split(question, 0, question.Length).Select(sentence => question.Substring(sentence.Start, sentence.Length))]
            : [];
    }

    /// <summary>The index of the first unit that is not a heading, or the number of units if all are.</summary>
    public int FirstTextUnit() => Units.TakeWhile(unit => unit.Kind == TextBlockKind.Heading).Count();

    public string TextOf(Unit unit) => CleanText.Substring(unit.Start, unit.Length).Replace('\n', ' ');

    /// <summary>The hidden units, or null if there are none.</summary>
    public IReadOnlyList<string>? HiddenSentences() =>
        Units.Any(unit => unit.IsHidden) ? [.. Units.Where(unit => unit.IsHidden).Select(TextOf)] : null;

    /// <summary>The clean text with each hidden unit as "[hidden: …]", for a reader that gets nothing but the text.</summary>
    public string LabelledText()
    {
        var text = new StringBuilder(CleanText);
        foreach (var unit in Units.Where(unit => unit.IsHidden).Reverse())
        {
            text.Insert(unit.Start + unit.Length, ']').Insert(unit.Start, "[hidden: ");
        }
        return text.ToString();
    }

    private static string[] Words(string text) =>
        text.Split([' ', '\t', '\r', '\n', ';', '|', '*', '`', '"', '<', '>', '[', ']', '(', ')'], StringSplitOptions.RemoveEmptyEntries);
}
