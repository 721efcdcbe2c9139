using System.Globalization;
using System.Text.RegularExpressions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Removes tables of contents and indexes, which match a question as well as its section does but never answer it. A price list looks the
/// same, so an entry is removed only if its text is found on the page that its number refers to, or as a heading.
/// </summary>
internal static partial class PdfContents
{
    private const int EntriesMin = 3;
    private const int EntriesSampled = 24;

    /// <summary>Lines without a page number between two entries: wrapped titles and the names of parts.</summary>
    private const int LinesBetweenMax = 3;

    /// <summary>Page 1 follows the table of contents within this many pages.</summary>
    private const int FrontMatterPagesMax = 40;

    private sealed record Entry(int Index, string Title, int Number, bool HasLeader);

    public static List<PdfLine> Without(List<PdfLine> lines, Func<PdfLine, bool> isHeading)
    {
        var entries = lines.Select(Parse).ToList();
        var pages = lines.Where((_, i) => entries[i] is null).GroupBy(l => l.Page)
            .ToDictionary(page => page.Key, page => LettersOf(string.Concat(page.Select(l => l.Text))));
        var headings = lines.Where((line, i) => entries[i] is null && isHeading(line)).Select(l => LettersOf(l.Text)).ToHashSet();
        var removed = new HashSet<int>();
        var runs = entries.OfType<Entry>().GroupWhile((run, next) => next.Index - run[^1].Index <= LinesBetweenMax + 1);
        foreach (var run in runs.Where(r => r.Count >= EntriesMin))
        {
            // Printed page numbers differ from positions in the file by the length of the front matter.
            var sample = run.Where((_, i) => i % ((run.Count / EntriesSampled) + 1) == 0).ToList();
            var offset = Enumerable.Range(0, lines[run[^1].Index].Page + FrontMatterPagesMax).MaxBy(o => sample.Count(e => IsFound(e, o)));
            var isAscending = run.Zip(run.Skip(1)).Count(pair => pair.First.Number > pair.Second.Number) * 10 <= run.Count;
            // A word processor leaves stale page numbers behind when the text changes, but they still ascend.
            var mayBeStale = isAscending && run[^1].Number <= lines[^1].Page;
            var found = run.FindAll(e => IsFound(e, offset) || (mayBeStale && e.HasLeader && headings.Contains(e.Title)));
            // The names in a table of small counts may happen to be listed on some other page. A real index refers to many pages.
            var mostOnOnePage = found.CountBy(e => e.Number).Select(c => c.Value).DefaultIfEmpty().Max();
            if (found.Count >= EntriesMin && found.Count * 2 >= run.Count && mostOnOnePage < (isAscending ? 1 : 0.25) * found.Count)
            {
                removed.UnionWith(found.Select(e => e.Index));
            }
        }
        return [.. lines.Where((_, i) => !removed.Contains(i))];

        bool IsFound(Entry entry, int offset) => entry.Title.Length > 2
            && pages.GetValueOrDefault(entry.Number + offset, "").Contains(entry.Title, StringComparison.Ordinal);
    }

    private static Entry? Parse(PdfLine line, int index)
    {
        if (PageReference().Match(string.Join('\t', line.Cells.Select(c => c.Text))) is not { Success: true } match)
        {
            return null;
        }
        var title = LettersOf(match.Groups["title"].Value);
        var number = int.Parse(match.Groups["page"].ValueSpan, CultureInfo.InvariantCulture);
        return new Entry(index, title, number, match.Groups["leader"].Success);
    }

    private static string LettersOf(string text) => string.Concat(TidyText.Clean(text).Where(char.IsLetter).Select(Letters.Fold));

    // "Title . . . . 12", "Title <tab> 12" or "term, 12, 15". A tab separates cells.
    [GeneratedRegex(
        @"(?<title>[^\t]*)((?<leader>(\s*[.·…_]){2,})\s*|\t|, (?=[0-9]))(?<page>[0-9]{1,4})((, |[–-])[0-9]{1,4})*$",
        RegexOptions.RightToLeft)]
    private static partial Regex PageReference();
}
