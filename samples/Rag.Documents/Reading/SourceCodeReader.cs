using System.Collections.Frozen;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Reads code, configuration and any other text line by line. In the clean text, comments that consist of sentences become paragraphs, so
/// that an answer can quote them. Generated, minified and large files get no clean text: they are only searched by keyword.
/// </summary>
internal static partial class SourceCodeReader
{
    private const int CharsMax = 10 << 20;
    private const int HandwrittenCharsMax = 1 << 20;
    private const int MinifiedLineChars = 1000;
    private const int HeaderLines = 20;

    /// <summary>The line comment marker of each language, by file extension.</summary>
    private static readonly FrozenDictionary<string, string> CommentMarkers = new (string Marker, string Extensions)[]
    {
        ("//", ".cs .fs .fsx .c .h .cc .cpp .cxx .hpp .java .kt .kts .scala .go .rs .swift .dart .php .proto .js .jsx .mjs .cjs .ts .tsx"),
        ("#", ".py .rb .pl .pm .r .jl .ex .exs .sh .bash .ps1"),
        ("--", ".sql .lua .hs"),
        ("'", ".vb"),
    }.SelectMany(l => l.Extensions.Split(' ').Select(e => KeyValuePair.Create(e, l.Marker)))
        .ToFrozenDictionary(StringComparer.OrdinalIgnoreCase);

    public static DocumentView Read(string name, SourceText source)
    {
        if (source.Verbatim.Length > CharsMax)
        {
            throw new UnreadableFileException($"code or data larger than {CharsMax >> 20} MB");
        }
        var (document, lines) = (new DocumentBuilder(name, source), source.Normalized.Split('\n'));
        if (source.Verbatim.Length > HandwrittenCharsMax || IsGenerated(name, lines))
        {
            return document.Build();
        }
        var comments = CommentMarkers.TryGetValue(Path.GetExtension(name), out var marker)
            ? Comments(lines, marker)
            : new string?[lines.Length];
        var texts = lines.Zip(comments, (line, comment) => comment ?? line).ToArray();
        for (int first = 0, end; first < lines.Length; first = end)
        {
            var kind = KindOf(first);
            end = first + 1;
            while (end < lines.Length && KindOf(end) == kind)
            {
                end++;
            }
            if (kind is not null)
            {
                // Commented-out code keeps its markers, or a quote would present it as live code.
                var isProse = kind == TextBlockKind.Paragraph && IsProse(texts[first..end]);
                var text = string.Join('\n', (isProse ? texts : lines)[first..end]);
                document.Add(isProse ? TextBlockKind.Paragraph : TextBlockKind.Code, text, line: first + 1);
            }
        }
        return document.Build();

        TextBlockKind? KindOf(int i) =>
            string.IsNullOrWhiteSpace(texts[i]) ? null : comments[i] is null ? TextBlockKind.Code : TextBlockKind.Paragraph;
    }

    private static bool IsProse(string[] comment) =>
        comment[^1].TrimEnd() is [.., not (' ' or '.'), '.' or '!' or '?' or '。'] && !comment.Any(line => Statement().IsMatch(line));

    private static bool IsGenerated(string name, string[] lines) =>
        GeneratedName().IsMatch(name) || lines.Take(HeaderLines).Any(IsGeneratedNotice)
        || lines.Where(l => l.Length > MinifiedLineChars).Sum(l => l.Length) * 2 > lines.Sum(l => l.Length);

    private static bool IsGeneratedNotice(string line) => line.Length <= MinifiedLineChars && GeneratedNotice().IsMatch(line);

    /// <returns>For each line, the text of its comment, or null if the line has code.</returns>
    private static string?[] Comments(string[] lines, string marker)
    {
        var comments = new string?[lines.Length];
        var isInBlock = false;
        for (var i = 0; i < lines.Length; i++)
        {
            var line = lines[i].Trim();
            if (isInBlock || (marker != "#" && line.StartsWith("/*", StringComparison.Ordinal)))
            {
                var close = line.IndexOf("*/", StringComparison.Ordinal);
                isInBlock = close < 0;
                comments[i] = isInBlock || close == line.Length - 2 ? Prose(BlockMarkers().Replace(line, "")) : null;
            }
            else if (line.StartsWith(marker, StringComparison.Ordinal) && !line.StartsWith("#!", StringComparison.Ordinal))
            {
                comments[i] = Prose(line.TrimStart(marker[0], '!'));
            }
        }
        return comments;
    }

    /// <summary>Removes the tags of XML documentation comments, keeping the names that they refer to, and drops separator lines.</summary>
    private static string Prose(string comment) =>
        DocumentationTag().Replace(comment, m => m.Groups["parameter"].Success ? $"{m.Groups["name"]}: " : m.Groups["name"].Value)
            is var text && text.Any(char.IsLetterOrDigit) ? text : "";

    [GeneratedRegex(@"=|\w\(|[;{}]\s*$|\s(#|//|--)\s")]
    private static partial Regex Statement();

    [GeneratedRegex(@"\*+/$|^/\*+!?|^\*+")]
    private static partial Regex BlockMarkers();

    [GeneratedRegex(
        @"</?((?<parameter>param|typeparam|exception)|summary|remarks|returns|para|see|seealso|paramref|typeparamref|inheritdoc|c|code|p)"
        + """( \w+="(?<name>[^"]*)")? ?/?>""")]
    private static partial Regex DocumentationTag();

    [GeneratedRegex(
        @"(\.(g|g\.i|designer|generated|pb|min)|_pb2(_grpc)?)\.\w+$|[.-]lock(\.json|\.yaml)?$|\.(svg|map|sum|eps|ps)$",
        RegexOptions.IgnoreCase)]
    private static partial Regex GeneratedName();

    // The conventions of .NET, Go, Meta's tools and most other generators, in a comment at the top of the file.
    [GeneratedRegex(
        @"^\s*(//|/?\*|#|--|').*(<auto-?generated|@generated\b|generated\b.*\bdo not (edit|modify)|do not (edit|modify)\b.*generated\b"
        + @"|\bthis (file|code) (is|was|has been) (auto-?|automatically |machine )?generated\b)",
        RegexOptions.IgnoreCase)]
    private static partial Regex GeneratedNotice();
}
