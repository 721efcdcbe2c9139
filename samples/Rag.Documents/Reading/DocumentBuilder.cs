using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Rag.Passages;

namespace MiniMilvus.Rag.Reading;

/// <summary>Builds a document's clean text from blocks, each on its own lines.</summary>
/// <param name="source">The file, if it is plain text.</param>
internal sealed class DocumentBuilder(string name, SourceText? source = null)
{
    /// <summary>A longer heading is treated as a paragraph in large type.</summary>
    private const int HeadingCharsMax = 150;

    /// <summary>A small workbook can repeat one long string in millions of cells.</summary>
    private const int CharsMax = 200_000_000;

    private const string WarningSeparator = "; ";

    private readonly List<string> _warnings = source?.Warning is { } warning ? [warning] : [];
    private readonly StringBuilder _text = new();
    private readonly ImmutableArray<TextBlock>.Builder _blocks = ImmutableArray.CreateBuilder<TextBlock>();
    private readonly List<Anchor> _anchors = [];
    private string? _title;
    private int? _origin;

    public bool IsEmpty => _blocks.Count == 0;

    /// <summary>The first encoding that was detected, if the document has several parts.</summary>
    public string? DetectedEncoding { get; set; } = source?.DetectedEncoding;

    /// <summary>Adds to the document's warning. Null and repeats have no effect.</summary>
    public void Warn(string? warning) => _warnings.AddRange(warning?.Split(WarningSeparator).Except(_warnings).ToList() ?? []);

    /// <summary>Sets the source offset of the next block, which defaults to the start of its line. Null has no effect.</summary>
    public void StartAt(int? offset) => _origin = offset ?? _origin;

    public void StartAtLine(int line) => StartAt(source?.StartOf(line));

    /// <summary>Text with <see cref="HiddenText"/> becomes two blocks: what is displayed, then the sentences with hidden parts.</summary>
    /// <param name="line">The 1-based line of the file, or row of the table.</param>
    public void Add(TextBlockKind kind, string text, int level = 0, int? page = null, int? line = null)
    {
        var origin = _origin ?? (line is null ? null : source?.StartOf(line.Value));
        _origin = null;
        var block = new TextBlock(kind, Start: 0, Length: 0, level, page, line);
        var displayed = Clean(kind, HiddenText.Displayed(text));
        AddBlock(block, displayed, origin);
        if (!HiddenText.IsIn(text))
        {
            return;
        }
        var revealed = Clean(kind, HiddenText.Revealed(text));
        if (displayed.Length == 0)
        {
            AddBlock(block with { IsHidden = true }, revealed, origin);
        }
        else if (revealed.Count(char.IsLetterOrDigit) > displayed.Count(char.IsLetterOrDigit))
        {
            // The visible heading remains the heading of its section.
            var rest = kind == TextBlockKind.Heading ? block with { Kind = TextBlockKind.Paragraph, Level = 0 } : block;
            var added = kind == TextBlockKind.Code ? revealed : string.Join(' ', SentencesOf(revealed).Except(SentencesOf(displayed)));
            AddBlock(rest with { IsHidden = true }, added, origin);
        }
    }

    private static string Clean(TextBlockKind kind, string text) =>
        kind == TextBlockKind.Code ? TidyText.CleanCode(text) : TidyText.Clean(text);

    private static IEnumerable<string> SentencesOf(string text) =>
        Sentences.Split(text, 0, text.Length).Select(sentence => text.Substring(sentence.Start, sentence.Length));

    private void AddBlock(TextBlock block, string clean, int? origin)
    {
        if (clean.Length == 0)
        {
            return;
        }
        if (_text.Length + clean.Length > CharsMax)
        {
            throw new UnreadableFileException($"more than {CharsMax:N0} characters of text");
        }
        if (block.Kind == TextBlockKind.Heading && clean.Length > HeadingCharsMax)
        {
            block = block with { Kind = TextBlockKind.Paragraph, Level = 0 };
        }
        if (_text.Length > 0)
        {
            _text.Append('\n');
        }
        if (origin < source?.Verbatim.Length && origin > (_anchors is [.., var last] ? last.Source : -1))
        {
            _anchors.Add(new Anchor(_text.Length, origin.Value));
        }
        _blocks.Add(block with { Start = _text.Length, Length = clean.Length });
        _text.Append(clean);
        if (block is { Kind: TextBlockKind.Heading, Level: 1, IsHidden: false })
        {
            _title ??= clean.Replace('\n', ' ');
        }
    }

    public void AddHeading(string text, int level, int? page = null, int? line = null) =>
        Add(TextBlockKind.Heading, text, Math.Clamp(level, 1, 6), page, line);

    /// <summary>Adds an embedded document, without its line and page numbers.</summary>
    public void Append(DocumentView inner, int levelsDown)
    {
        Warn(inner.Warning);
        DetectedEncoding ??= inner.DetectedEncoding;
        foreach (var block in inner.Blocks)
        {
            var level = block.Kind == TextBlockKind.Heading ? Math.Min(block.Level + levelsDown, 6) : block.Level;
            var text = inner.CleanText.Substring(block.Start, block.Length);
            Add(block.Kind, block.IsHidden ? HiddenText.Mark(text) : text, level);
        }
    }

    public void SetTitle(string? title)
    {
        if (title is not null && TidyText.Clean(title) is { Length: > 0 } clean)
        {
            _title = clean.Replace('\n', ' ');
        }
    }

    public DocumentView Build()
    {
        var clean = _text.ToString();
        return new(_title ?? Path.GetFileName(name), source?.Verbatim ?? clean, _blocks.ToImmutable())
        {
            CleanText = clean, IsVerbatim = source is not null, Anchors = [.. _anchors], DetectedEncoding = DetectedEncoding,
            Warning = _warnings.Count > 0 ? string.Join(WarningSeparator, _warnings) : null,
        };
    }
}
