using System.Text;
using System.Text.RegularExpressions;

namespace MiniMilvus.Course.Sentences;

/// <summary>Finds the sentences of text and Markdown files.</summary>
internal static partial class Prose
{
    public const int CharactersMax = 1_000;
    private const int WordsMin = 5, FileBytesMax = 10 << 20;

    /// <param name="path">A file, or a folder whose .md and .txt files are read.</param>
    /// <exception cref="InvalidDataException">A file is too large, or is not UTF-8 or UTF-16 text.</exception>
    public static List<string> Read(string path)
    {
        string[] files = !Directory.Exists(path) ? [path] : Array.FindAll(
            Directory.GetFiles(path), file => Path.GetExtension(file).ToUpperInvariant() is ".MD" or ".TXT");
        return [.. files.Order(StringComparer.Ordinal).Select(ReadText).SelectMany(Split).Distinct()];
    }

    /// <summary>One line without control characters, so that printing it cannot command the terminal.</summary>
    public static string Clean(string text) => Blank().Replace(text, " ").Trim();

    private static string ReadText(string file)
    {
        if (new FileInfo(file).Length > FileBytesMax)
        {
            throw new InvalidDataException($"{file} is larger than {FileBytesMax >> 20} MiB");
        }

        var text = File.ReadAllText(file, Encoding.UTF8);
        return text.AsSpan().ContainsAny('\0', '\uFFFD') ? throw new InvalidDataException($"{file} is not UTF-8 text") : text;
    }

    private static IEnumerable<string> Split(string text) =>
        from piece in Boundary().Split(Markup().Replace(text.ReplaceLineEndings("\n"), "$1"))
        from part in Clean(piece).EnumerateRunes().Chunk(CharactersMax / 2)
        let sentence = string.Concat(part).Trim()
        where sentence.AsSpan().Count(' ') + 1 >= WordsMin
        select sentence;

    /// <summary>Code blocks, headings, tables, images, tags and emphasis. A link leaves its text.</summary>
    [GeneratedRegex(@"^```(?s:.*?)^```|^[#|!<].*|\[([^\]\n]*)\]\([^)\n]*\)|(?!^\* )[*`]", RegexOptions.Multiline)]
    private static partial Regex Markup();

    /// <summary>The end of a sentence or a paragraph, or the start of a list item.</summary>
    [GeneratedRegex(@"(?<=[.!?])\s+|\n\s*\n|^ *(?:[-*]|\d+\.) ", RegexOptions.Multiline)]
    private static partial Regex Boundary();

    [GeneratedRegex(@"[\s\p{Cc}]+")]
    private static partial Regex Blank();
}
