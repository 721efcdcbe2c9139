using System.Text.RegularExpressions;
using MiniMilvus.Rag.Passages;
using UglyToad.PdfPig;
using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Exceptions;

namespace MiniMilvus.Rag.Reading;

/// <summary>
/// Reads PDFs. Positioned glyphs become words and lines, which become headings, paragraphs and tables. Headers and footers are kept
/// once. They and form values follow any paragraph or table that crosses their page break.
/// </summary>
internal static partial class PdfReader
{
    private const double HeadingSize = 1.12;
    private const double ParagraphGap = 1.7;
    private const int StampCharsMax = 100, PagesListed = 10;

    public static DocumentView Read(string name, byte[] bytes)
    {
        var document = new DocumentBuilder(name);
        using var pdf = Open(bytes);
        var layers = new PdfLayers(pdf);
        var (form, pages, pictures, struck) = (new PdfForm(pdf, layers), new List<List<PdfLine>>(), new List<int>(), new List<int>());
        var extras = new List<(int BeforePage, int Page, TextBlockKind Kind, string Text)>();
        foreach (var page in pdf.GetPages())
        {
            var strikes = new PdfStrikes(page, form, layers);
            pages.Add(PdfLine.Of(page, layers, strikes));
            struck.AddRange(strikes.HasFound ? [page.Number] : []);
            extras.AddRange(form.Values(page, pages[^1]).Select(value => (page.Number + 1, page.Number, TextBlockKind.TableRow, value)));
            pictures.AddRange(IsPicture(page) ? [page.Number] : []);
        }
        document.Warn(WithPages($"text in pictures is not read: {pictures.Count} of {pages.Count} pages may be scans", pictures));
        document.Warn(WithPages("struck text is left out", struck));
        var bodySize = pages.Exists(p => p.Count > 0) ? BodySize([.. pages.SelectMany(PdfReadingOrder.Of)]) : 0;
        extras.AddRange(PdfRunningHeads.Extract(pages, HeadingSize * bodySize)
            .Select(head => (head.Line.Page + (head.IsHeader ? 0 : 1), head.Line.Page, TextBlockKind.Paragraph, head.Line.Text)));
        var pending = new Queue<(int BeforePage, int Page, TextBlockKind Kind, string Text)>(extras.OrderBy(e => (e.BeforePage, e.Page)));
        var lines = PdfContents.Without([.. pages.SelectMany(PdfReadingOrder.Of)], isHeading: line => HeadingLevel(line, bodySize) > 0);
        var joiner = new PdfLineJoiner(lines);
        var at = 0;
        while (at < lines.Count)
        {
            AddExtras(lines[at].Page);
            if (PdfTable.Read(lines, at) is { Rows.Count: > 0 } table)
            {
                TableRows.AddTo(document, [.. table.Rows.Where(row => TidyText.Clean(string.Concat(row.Cells)).Length > 0)]);
                at = table.Next;
                continue;
            }
            var next = EndOfParagraph(lines, at, bodySize);
            AddParagraph(document, lines[at..next], joiner, HeadingLevel(lines[at], bodySize));
            at = next;
        }
        AddExtras(int.MaxValue);
        if (pdf.Information.Title is { Length: > 3 } title && !title.Contains('.', StringComparison.Ordinal))
        {
            document.SetTitle(title);
        }
        return document.IsEmpty ? throw new UnreadableFileException("a PDF without text: perhaps scanned pages") : document.Build();

        void AddExtras(int page)
        {
            while (pending.TryPeek(out var extra) && extra.BeforePage <= page)
            {
                document.Add(extra.Kind, pending.Dequeue().Text, page: extra.Page);
            }
        }
    }

    private static string? WithPages(string warning, List<int> pages) => pages.Count == 0 ? null
        : $"{warning} (page {string.Join(", ", pages.Take(PagesListed))}{(pages.Count > PagesListed ? ", …" : "")})";

    /// <summary>A scanned page may still have a few words of text, such as a stamp or a page number.</summary>
    private static bool IsPicture(Page page) => page.NumberOfImages > 0 && page.Letters.Count < StampCharsMax
        && (page.Letters.Count == 0 || page.GetImages().Sum(image => image.BoundingBox.Area) > page.Width * page.Height / 2);

    private static PdfDocument Open(byte[] bytes)
    {
        try
        {
            return PdfDocument.Open(bytes, new ParsingOptions { UseLenientParsing = true });
        }
        catch (PdfDocumentEncryptedException e)
        {
            throw new UnreadableFileException("a password-protected PDF", e);
        }
    }

    /// <summary>
    /// Of the largest letters that much of the text is set in: small print may be longer than the letter above it. Questions that are
    /// larger than their answers stand in single lines.
    /// </summary>
    private static double BodySize(List<PdfLine> lines)
    {
        const double share = 0.3;
        var all = lines.Sum(l => l.Text.Length);
        var sizes = lines.GroupBy(l => Math.Round(l.Size)).Select(g => (Size: g.Key, Chars: g.Sum(l => l.Text.Length))).ToList();
        var most = sizes.MaxBy(s => s.Chars);
        return sizes.Where(s => s.Chars >= share * all && FormsParagraphs(s.Size)).Append(most).Max(s => s.Size);

        bool FormsParagraphs(double size)
        {
            var places = Enumerable.Range(0, lines.Count).Where(i => Math.Round(lines[i].Size) == size).ToList();
            return places.Count(i => i + 1 < lines.Count && Math.Round(lines[i + 1].Size) == size) * 2 > places.Count;
        }
    }

    private static int HeadingLevel(PdfLine line, double bodySize) => (line.Size / bodySize) switch
    {
        _ when line.Angle != 0 => 0,
        > 1.6 => 1,
        > 1.3 => 2,
        > HeadingSize => 3,
        _ when line.IsBold && line.Text.Length <= 100 && !line.Text.EndsWith('.') && line.Text.Any(char.IsLetterOrDigit) => 4,
        _ => 0,
    };

    /// <summary>A paragraph that continues on the next page is split after a sentence, so that each sentence cites its own page.</summary>
    private static void AddParagraph(DocumentBuilder document, List<PdfLine> lines, PdfLineJoiner joiner, int level)
    {
        var (text, page) = (Lines.WithoutBullet(lines[0].Text), lines[0].Page);
        var kind = level > 0 ? TextBlockKind.Heading
            : Lines.Bullet(lines[0].Text) is null ? TextBlockKind.Paragraph : TextBlockKind.ListItem;
        foreach (var part in lines.Skip(1).GroupBy(l => l.Page))
        {
            var pageStart = text.Length;
            text = part.Select(l => l.Text).Aggregate(text, joiner.Join);
            var cut = part.Key == page ? 0 : Sentences.Split(text, 0, text.Length).FirstOrDefault(s => s.Start >= pageStart).Start;
            if (cut > 0)
            {
                document.Add(kind, text[..cut], level, page);
                (text, page) = (text[cut..], part.Key);
            }
        }
        document.Add(kind, text, level, page);
    }

    /// <summary>Footnotes, figures and stamps that interrupt a sentence at the end of a column are moved behind the paragraph.</summary>
    private static int EndOfParagraph(List<PdfLine> lines, int first, double bodySize)
    {
        var (next, asides) = (first + 1, new List<PdfLine>());
        for (; next < lines.Count; next++)
        {
            var above = lines[next - 1];
            var aside = lines.Skip(next).TakeWhile(l => l.Page <= above.Page + 1 && Math.Abs(above.Size - bodySize) <= 0.5
                && (l.Angle != 0 || l.Size < above.Size - 0.5 || (l.Cells is [{ Words: 1 }] && !l.Text.Any(char.IsLetter)))).ToList();
            if (aside.Count > 0 && lines.ElementAtOrDefault(next + aside.Count) is { Cells.Count: 1 } rest && IsJustified(lines, next - 1)
                && (aside[0].Angle != 0 || Math.Abs(above.Baseline - aside[0].Baseline) > 1.4 * above.Size)
                && (rest.Page > above.Page || rest.Baseline > above.Baseline) && IsUnfinished(above)
                && (char.IsLower(rest.Text[0]) || aside.TrueForAll(l => l.Angle != 0)))
            {
                asides.AddRange(aside);
                lines.RemoveRange(next, aside.Count);
            }
            if (lines[next].Angle != above.Angle || !GoesOn(lines, next, bodySize) || PdfTable.LengthAt(lines, next) > 0)
            {
                break;
            }
        }
        lines.InsertRange(next, asides);
        return next;
    }

    private static bool IsUnfinished(PdfLine line) => !".!?:。".Contains(line.Text[^1], StringComparison.Ordinal);

    private static bool GoesOn(List<PdfLine> lines, int at, double bodySize)
    {
        var (above, below) = (lines[at - 1], lines[at]);
        var isLarge = Math.Min(above.Size, below.Size) > HeadingSize * bodySize;
        if (isLarge && above.Page == below.Page && ChapterLabel().IsMatch(above.Text))
        {
            return true;
        }
        if (Math.Abs(above.Size - below.Size) > 0.5 || above.IsBold != below.IsBold || Lines.BeginsItem(below.Text, above.Text))
        {
            return false;
        }
        if (above.Page != below.Page || below.Baseline > above.Baseline)
        {
            // Only an unfinished sentence continues on the next page or column.
            return IsUnfinished(above) && (char.IsLower(below.Text[0]) || IsJustified(lines, at - 1));
        }
        var end = above.ColumnRight;
        var isShort = !IsJustified(lines, at - 1) && (above.Right < end - (0.25 * (end - above.Left)) || (!isLarge && HadRoom(lines, at)));
        return above.Baseline - below.Baseline < ParagraphGap * above.Size && !(isShort && !char.IsLower(below.Text[0]));
    }

    /// <summary>Whether a line ends at the margin of justified text. The longest line is no guide, because a URL may overflow.</summary>
    private static bool IsJustified(List<PdfLine> lines, int at)
    {
        const int around = 12;
        var line = lines[at];
        var near = lines.Skip(at - around).Take(2 * around)
            .Where(l => l.Page == line.Page && l.Left < line.Right && l.Right > line.Left).ToList();
        return line.Cells.Count == 1 && line.Right - line.Left > 0.6 * near.Select(l => l.Right - l.Left).DefaultIfEmpty().Max()
            && near.Where(l => Math.Abs(l.Right - line.Right) < 1).DistinctBy(l => l.Text.Length).Count() >= 3;
    }

    /// <summary>
    /// A line's first word would have stood on the line above if that had not ended there on purpose, as the items of a list do whose marks
    /// are drawn.
    /// </summary>
    private static bool HadRoom(List<PdfLine> lines, int at)
    {
        const int around = 12;
        const double indent = 3;
        var (above, below) = (lines[at - 1], lines[at]);
        var margin = lines.Skip(at - around).Take(2 * around)
            .Where(l => l.Page == below.Page && Math.Abs(l.Left - below.Left) < indent * below.Size).Max(l => l.Cells[0].Right);
        var first = below.Cells[0];
        var word = (first.Right - first.Left) * first.Text.Split(' ')[0].Length / first.Text.Length;
        return above.Right + word + below.Size < margin;
    }

    [GeneratedRegex(@"^(Chapter|Appendix|Part|Kapitel|Anhang|Teil|Capítulo|Chapitre) ([0-9]+|[A-Z]|[IVX]+)$", RegexOptions.IgnoreCase)]
    private static partial Regex ChapterLabel();
}
