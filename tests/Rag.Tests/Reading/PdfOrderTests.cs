using MiniMilvus.Rag.Reading;
using UglyToad.PdfPig.Content;
using UglyToad.PdfPig.Core;
using UglyToad.PdfPig.Fonts.Standard14Fonts;
using UglyToad.PdfPig.Graphics.Operations.SpecialGraphicsState;
using UglyToad.PdfPig.Writer;
using Text = (double X, double Y, double Size, int Angle, string Value);

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class PdfOrderTests
{
    // The columns are one em apart.
    private static readonly Text[] Left = Column(60, 100), Right = Column(241.78, 200);
    private static readonly Text Title = (60, 740, 20, 0, "Opening hours of the harbor");

    [Theory, InlineData("in order"), InlineData("title last"), InlineData("right first"), InlineData("backward"), InlineData("scattered")]
    public void Narrowly_spaced_columns_are_read_in_order_however_they_are_drawn(string order)
    {
        Text[] page = [Title, .. Left, .. Right];
        Assert.Equal([$"Heading 1: {Title.Value}", Paragraph([.. Left, .. Right])], Read(order switch
        {
            "title last" => [.. Left, .. Right, Title],
            "right first" => [Title, .. Right, .. Left],
            "backward" => Enumerable.Reverse(page),
            "scattered" => page.Select((_, i) => page[i * 7 % page.Length]),
            _ => page,
        }));
    }

    [Fact]
    public void Columns_of_two_lines_are_not_spliced() =>
        Assert.Equal([Paragraph([.. Left[..2], .. Right[..2]])], Read([.. Left[..2], .. Right[..2]]));

    [Fact]
    public void Sections_with_their_own_columns_follow_each_other()
    {
        Text[] upper = [Title, .. Left, .. Right], lower = [.. upper.Select(t => t with { Y = t.Y - 300 })];
        Assert.Equal([.. Read(upper), .. Read(lower)], Read([.. upper, .. lower]));
    }

    [Theory, InlineData(3), InlineData(12)]
    public void Table_drawn_column_by_column_keeps_its_rows(int rows)
    {
        Text[] cells = [.. Left[..rows], .. Left[..rows].Select((t, i) => t with { X = 300, Value = $"{i} euros" })];
        Assert.Equal(Left[..rows].Select((t, i) => $"TableRow 1: {t.Value}: {i} euros"), Read(cells));
    }

    [Fact]
    public void Table_with_wide_wrapped_cells_is_not_read_as_columns()
    {
        var cells = Enumerable.Range(0, 3).SelectMany(row => Left[..2].Concat(Right[..2]).Select(t => t with { Y = t.Y - (36 * row) }));
        var rows = Read([(60, 724, 10, 0, "Cause"), (Right[0].X, 724, 10, 0, "Remedy"), .. cells]);
        Assert.Equal(3, rows.Count(row => row.StartsWith("TableRow", StringComparison.Ordinal) && row.Contains(Right[1].Value)));
    }

    [Theory, InlineData(90), InlineData(180), InlineData(270)]
    public void Rotated_page_reads_like_an_upright_one(int angle) =>
        Assert.Equal(Read([Title, .. Left, .. Right]), Read(Left.Concat(Right).Prepend(Title).Select(t => t with { Angle = angle })));

    [Fact]
    public void Margin_stamp_is_a_paragraph_after_the_text() =>
        Assert.Equal([Paragraph(Left), "Paragraph 1: Received 3 May"], Read([(600, -30, 20, 90, "Received 3 May"), .. Left]));

    [Fact]
    public void Footnote_does_not_interrupt_a_sentence()
    {
        // Justified lines differ in length but not in width: two "t" are as wide as one "n".
        string[] fillers = ["nnn", "nntt", "ntttt"];
        Text[] left = [.. Left.Select((t, i) => t with { Value = t.Value.Replace($"{100 + i}", fillers[i % 3]) })];
        Assert.Equal([Paragraph([.. left, .. Right]), "Paragraph 1: See below."], Read([.. left, (60, 540, 8, 0, "See below."), .. Right]));
    }

    [Theory, InlineData(0), InlineData(0.9)]
    public void Overprinted_text_is_read_once(double offset) =>
        Assert.Equal(["Paragraph 1: Fill 1100 ml"], Read([(60, 700, 10, 0, "Fill 1100 ml"), (60 + offset, 700, 10, 0, "Fill 1100 ml")]));

    [Theory]
    [InlineData(".והד 1,250 גבא", true, "אבג 1,250 דהו.")]
    [InlineData("והדHarbor Pay גבא", true, "אבג Harbor Pay דהו")]
    [InlineData("(והד) גבא", true, "אבג (דהו)")]
    [InlineData(")והד( גבא", true, "אבג (דהו)")]
    [InlineData("It says והד גבא here.", false, "It says אבג דהו here.")]
    [InlineData("\uFEE1\uFEFC\uFEB3", true, "سلام")]
    public void Right_to_left_glyphs_are_put_in_logical_order(string glyphs, bool isRightToLeftPage, string expected) =>
        Assert.Equal(expected, RightToLeft.Logical(string.Concat(glyphs.Select(g => RightToLeft.Visual($"{g}"))), isRightToLeftPage));

    private static Text[] Column(double x, int gate) =>
        [.. Enumerable.Range(0, 12).Select(i => (x, 700.0 - (12 * i), 10.0, 0, $"the harbor opens its gate {gate + i} and then"))];

    private static string Paragraph(Text[] lines) => $"Paragraph 1: {string.Join(' ', lines.Select(l => l.Value))}";

    private static List<string> Read(IEnumerable<Text> texts)
    {
        using var pdf = new PdfDocumentBuilder();
        var (font, page) = (pdf.AddStandard14Font(Standard14Font.Helvetica), pdf.AddPage(PageSize.A4));
        foreach (var (x, y, size, angle, value) in texts)
        {
            var (sin, cos) = double.SinCosPi(angle / 180.0);
            page.CurrentStream.Operations.Add(Push.Value);
            page.CurrentStream.Operations.Add(new ModifyCurrentTransformationMatrix([cos, sin, -sin, cos, 0, 0]));
            page.AddText(value, size, new PdfPoint(x, y), font);
            page.CurrentStream.Operations.Add(Pop.Value);
        }
        return ZipSamples.Blocks("a.pdf", pdf.Build());
    }
}
