using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Reading;
using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Core;
using UglyToad.PdfPig.Fonts.Standard14Fonts;
using UglyToad.PdfPig.Writer;
using Text = (double Left, double Top, double Size, string Value);

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>Typeset books and papers. The samples use Courier, whose glyphs are 0.6 em wide, so that positions can be computed.</summary>
public sealed class PdfBookTests
{
    private static readonly string[] Topics = ["Anchors", "Buoys", "Charts", "Docking", "Engines", "Flags"];

    [Fact]
    public void Words_without_space_characters_are_split_at_narrow_gaps() =>
        Assert.Equal(["As stated in the contract"], Texts(Spaced("As stated in the contract", tracking: 0, space: 0.15)));

    [Fact]
    public void Letter_spaced_words_are_not_split() =>
        Assert.Equal(["HARBOR RULES"], Texts(Spaced("HARBOR RULES", tracking: 0.15, space: 0.4)));

    [Theory]
    [InlineData("{0} . . . . . . . . {1}")]
    [InlineData("{0}............{1}")]
    [InlineData("{0}\t{1}")]
    [InlineData("{0}, {1}")]
    public void Table_of_contents_is_removed(string entry) =>
        Assert.Equal(["Contents", .. Texts(Chapters())], Texts([List("Contents", entry, [1, 2, 3, 4, 5, 6]), .. Chapters()]));

    [Fact]
    public void Table_of_contents_with_stale_page_numbers_is_removed() => Assert.Equal(
        ["Contents", .. Texts(Chapters())], Texts([List("Contents", "{0} ...... {1}", [1, 1, 1, 4, 7, 7]), .. Chapters()]));

    [Fact]
    public void List_with_leaders_is_kept_if_its_numbers_are_not_pages() => Assert.Contains(
        "Charts ...... 6", Read([List("Contents", "{0} ...... {1}", [4, 2, 6, 1, 1, 3]), .. Chapters()]).Text, StringComparison.Ordinal);

    [Fact]
    public void Table_of_counts_is_kept_although_its_names_recur_on_one_page() => Assert.Contains(
        "Charts: 2", Texts(List("Stock", "{0}\t{1}", [1, 1, 2, 1, 1, 1]), Lines("We sell", string.Join(", ", Topics))));

    [Fact]
    public void Line_between_the_entries_of_a_table_of_contents_is_kept() => Assert.Contains(
        "Closed in May", Texts([[.. List("Contents", "{0} ...... {1}", [1, 2, 3, 4, 5, 6]), (60, 54, 4, "Closed in May")], .. Chapters()]));

    [Theory, InlineData(10), InlineData(18)]
    public void Letterhead_is_kept_once(int size) => Assert.Equal(
        ["Harbor Bank", "Account 55120934", .. Texts(Chapters())],
        Texts(Chapters(_ => [(60, -60, size, "Harbor Bank"), (60, -30, 10, "Account 55120934")])));

    [Fact]
    public void Running_feet_that_change_with_the_chapter_are_kept_once() => Assert.Equal(
        ["1 Part A", "Part B 4"],
        Texts(Chapters(i => [(60, 710, 10, i % 2 == 0 ? $"{i + 1} Part {"AAABBB"[i]}" : $"Part {"AAABBB"[i]} {i + 1}")]))
            .Where(text => text.Contains("Part", StringComparison.Ordinal)));

    [Fact]
    public void Kept_footer_does_not_interrupt_a_sentence() => Assert.Equal(
        ["Boats are lifted by the crane, which is booked at the office.", "Harbor Ltd, page 1 of 3"],
        Texts([.. "Boats are lifted by the|crane, which is booked at|the office.".Split('|')
            .Select((line, i) => (Text[])[.. Lines(line), (60, 710, 10, $"Harbor Ltd, page {i + 1} of 3")])]));

    [Theory, InlineData("Invoice 100{0}", 10), InlineData("Day {0}", 18), InlineData("${0}{0}", 10), InlineData("{0}{0}50", 10)]
    public void Numbers_at_the_edge_of_a_page_are_kept_unless_they_are_page_numbers(string format, int size)
    {
        var lines = Topics.Select((_, i) => string.Format(null, format, i + 1)).ToList();
        Assert.Empty(lines.Except(Texts(Chapters(i => [(60, -40, size, lines[i])]))));
    }

    [Theory, InlineData(3.5, 7, "10⁻⁵"), InlineData(0, 7, "10-5")]
    public void Only_raised_digits_become_superscripts(double rise, double size, string expected) => Assert.Equal(
        [$"Limit {expected} per gram"],
        Texts([(60, 0, 10, "Limit 10"), (108, -rise, size, "-5"), (122, 0, 10, "per gram")]).Select(t => t.Replace("10 ", "10")));

    [Fact]
    public void Roman_page_numbers_are_removed() =>
        Assert.Equal(Texts(Chapters()), Texts(Chapters(i => i < 2 ? [(280, 710, 10, i == 0 ? "iii" : "iv")] : [])));

    [Fact]
    public void Form_field_at_the_top_of_every_page_is_kept() => Assert.Contains(
        "Course Docking", Texts(Chapters(i => [(60, -30, 10, "Course"), (300, -30, 10, Topics[i])])));

    [Fact]
    public void Repeated_slide_titles_are_kept() =>
        Assert.Equal(2, Texts(Chapters(i => [(60, -40, 24, $"Part {"AABBCC"[i]} results")])).Count(t => t == "Part B results"));

    [Fact]
    public void Sentence_continues_across_a_page_break_and_the_next_sentence_cites_the_new_page()
    {
        var document = Read(Lines("Boats are lifted in May. The crane is"), Lines("booked at the office. It costs 40 euros."));
        Assert.Equal(
            [(1, "Boats are lifted in May. The crane is booked at the office."), (2, "It costs 40 euros.")],
            document.Blocks.Select(b => (b.Page ?? 0, document.CleanText.Substring(b.Start, b.Length))));
    }

    [Fact]
    public void Overflowing_line_does_not_break_justified_sentences()
    {
        string[] lines =
            ["After you have read the whole of the", "FAQ, write to the office, which is in", "Kiel, or ask at the harbor, where Anna"];
        // Each line is stretched to the same width, as in justified text.
        var page = lines.SelectMany((line, i) => Spaced(line, 0, (24 - (0.6 * line.Count(c => c != ' '))) / line.Count(c => c == ' '))
            .Select(t => t with { Top = 12 * i }));
        Assert.Equal(
            $"{string.Join(' ', lines)} Berg works.",
            Texts([.. page, (60, 36, 10, "Berg works."), (60, 80, 10, $"https://example.org/{new string('x', 40)}")])[0]);
    }

    [Theory]
    [InlineData("The boat-shed is old. Paint the boat-", "shed in May.", "the boat-shed in May")]
    [InlineData("The shed is old. Paint the boat-", "house in May.", "the boathouse in May")]
    [InlineData("The race is open to all non-", "European crews.", "non-European crews")]
    [InlineData("The rules are at https://www.", "example.org/rules for all.", "https://www.example.org/rules for")]
    [InlineData("The rules are at https://example.org/", "for all to read.", "https://example.org/ for all")]
    public void Wrapped_words_and_urls_are_joined_as_written(string above, string below, string expected) =>
        Assert.Contains(expected, Read(Lines(above, below)).Text, StringComparison.Ordinal);

    [Fact]
    public void Chinese_lines_are_joined_without_a_space() => Assert.Equal("硬链接和符号链接", new PdfLineJoiner([]).Join("硬链接和符", "号链接"));

    [Fact]
    public void Chapter_label_joins_its_title() => Assert.Equal(
        "Chapter 3 Mooring",
        Texts([(60, -90, 20, "Chapter 3"), (60, -40, 24, "Mooring"), .. Lines("Use two lines at the bow and", "one at the stern.")])[0]);

    private static Text[][] Chapters(Func<int, Text[]>? margin = null) =>
    [
        .. Topics.Select((topic, i) => (Text[])
        [
            (60, 0, 14, topic), (60, 24, 10, $"{topic} are inspected in spring by the"),
            (60, 36, 10, $"harbor master, who keeps a list of {topic}."), .. margin?.Invoke(i) ?? [],
        ]),
    ];

    /// <summary>One entry per topic. A tab in the format moves the rest of the entry to the right margin.</summary>
    private static Text[] List(string title, string format, int[] numbers) =>
    [
        (60, 0, 14, title),
        .. Topics.SelectMany((topic, i) => string.Format(null, format, topic, numbers[i]).Split('\t')
            .Select((cell, column) => (60.0 + (400 * column), 24.0 + (12 * i), 10.0, cell))),
    ];

    private static Text[] Lines(params string[] lines) => [.. lines.Select((line, i) => (60.0, 12.0 * i, 10.0, line))];

    /// <summary>Positions each glyph and writes no space characters, as TeX does. Gaps are in em.</summary>
    private static Text[] Spaced(string line, double tracking, double space)
    {
        var (glyphs, left) = (new List<Text>(), 60.0);
        foreach (var c in line)
        {
            glyphs.AddRange(c == ' ' ? [] : [(left, 0, 10, $"{c}")]);
            left += 10 * (c == ' ' ? space : 0.6 + tracking);
        }
        return [.. glyphs];
    }

    private static List<string> Texts(params Text[][] pages)
    {
        var document = Read(pages);
        return [.. document.Blocks.Select(b => document.CleanText.Substring(b.Start, b.Length))];
    }

    private static DocumentView Read(params Text[][] pages)
    {
        using var pdf = new PdfDocumentBuilder();
        var font = pdf.AddStandard14Font(Standard14Font.Courier);
        foreach (var texts in pages)
        {
            var page = pdf.AddPage(PageSize.A4);
            foreach (var (left, top, size, value) in texts)
            {
                page.AddText(value, size, new PdfPoint(left, 750 - top), font);
            }
        }
        return DocumentReader.Read("book.pdf", pdf.Build());
    }
}
