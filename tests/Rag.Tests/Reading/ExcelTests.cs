using MiniMilvus.Rag.Reading;
using static MiniMilvus.Rag.Tests.Reading.ZipSamples;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class ExcelTests
{
    private const string Namespaces = $"xmlns='{Schemas}/spreadsheetml/2006/main' xmlns:r='{RelationshipNamespace}'";

    // Cell styles: 1 bold, 2 date, 3 percent, 4 currency, 5 time, 6 duration, 7 struck.
    private const string Styles = """
        <numFmts><numFmt numFmtId='164' formatCode='#,##0.00\ "€"'/></numFmts><fonts><font/><font><b/></font><font><strike/></font></fonts>
        <cellXfs><xf/><xf fontId='1'/><xf numFmtId='14'/><xf numFmtId='9'/><xf numFmtId='164'/><xf numFmtId='20'/><xf numFmtId='46'/>
        <xf fontId='2'/></cellXfs>
        """;

    [Theory]
    [InlineData("<c t='s'><v>0</v></c>", "Boat shed")]
    [InlineData("<c s='2'><v>45292</v></c>", "2024-01-01")]
    [InlineData("<c s='2' t='d'><v>2024-01-01T00:00:00Z</v></c>", "2024-01-01")]
    [InlineData("<c s='3'><v>0.19</v></c>", "19%")]
    [InlineData("<c s='4'><f>A9*2</f><v>1234.5</v></c>", "1,234.50 €")]
    [InlineData("<c s='5'><v>0.60416666666666663</v></c>", "14:30")]
    [InlineData("<c s='6'><v>1.5</v></c>", "36:00:00")]
    [InlineData("<c><v>0.30000000000000004</v></c>", "0.3")]
    [InlineData("<c t='inlineStr'><is><r><t>10</t></r><r><rPr><vertAlign val='superscript'/></rPr><t>5</t></r></is></c>", "10⁵")]
    [InlineData("<c s='7'><v>59</v></c><c s='7' t='s'><v>0</v></c><c><v>49</v></c>", "49")]
    [InlineData("<c t='inlineStr'><is><r><rPr><strike/></rPr><t>59</t></r><r><t>49</t></r></is></c>", "49")]
    [InlineData("<c s='7' t='inlineStr'><is><r><t>59</t></r><r><rPr><b/></rPr><t>49</t></r></is></c>", "49")]
    [InlineData("<c t='b'><v>1</v></c>", "TRUE")]
    [InlineData("<c t='str'><f>A9</f><v>two_x000D_lines</v></c>", "two lines")]
    [InlineData("<c t='e'><f>1/0</f><v>#DIV/0!</v></c>", "#DIV/0!")]
    public void Cell_is_read_as_displayed(string cell, string expected) =>
        Assert.Equal($"Paragraph 1: {expected}", Blocks("a.xlsx", Workbook($"<row>{cell}</row>"))[1]);

    [Fact]
    public void Dates_follow_the_1904_system_of_the_workbook() => Assert.Equal(
        "Paragraph 1: 2024-01-01",
        Blocks("a.xlsx", Workbook("<row><c s='2'><v>43830</v></c></row>", properties: "<workbookPr date1904='1'/>"))[1]);

    [Fact]
    public void Rows_have_their_column_names_and_row_numbers_despite_gaps_and_merged_cells() => Assert.Equal(
        ["Heading : Fees", "TableRow 4: Pier: North; Berth: A1; Boat: Ida", "TableRow 5: Pier: North; Boat: Ole"],
        Blocks("a.xlsx", Workbook(
            Row(3, "Pier", "Berth", "Boat") + Row(4, "North", "A1", "Ida") + Row(5, "", "", "Ole"),
            after: "<mergeCells><mergeCell ref='A4:A5'/></mergeCells>")));

    [Fact]
    public void Second_table_of_a_sheet_has_its_own_column_names() => Assert.Equal(
        ["TableRow 2: Berth: A1; Boat: Ida", "TableRow 5: Task: Paint", "TableRow 6: Task: Sweep", "TableRow 7: Task: Mow; Who: Ole"],
        Blocks("a.xlsx", Workbook(
            Bold(Row(1, "Berth", "Boat")) + Row(2, "A1", "Ida")
            + Bold(Row(4, "Task", "Who")) + Row(5, "Paint") + Row(6, "Sweep") + Row(7, "Mow", "Ole")
            + Row(8, "Rake")))[1..^1]);

    [Theory]
    [InlineData("visible", new[] { "Heading : Fees", "Paragraph 1: first", "Heading : Other", "Paragraph 1: second" })]
    [InlineData("hidden", new[] { "Heading : Fees", "Paragraph 1: first" })]
    public void Visible_sheets_are_read_in_tab_order(string state, string[] expected) => Assert.Equal(
        expected, Blocks("a.xlsx", Workbook(Row(1, "first"), sheet: $"<sheet name='Other' sheetId='1' state='{state}' r:id='r0'/>")));

    [Fact]
    public void Missing_content_is_reported_as_damage()
    {
        Assert.Equal(
            "damaged: sheet Lost is missing", Reason("a.xlsx", Workbook(Row(1, "x"), sheet: "<sheet name='Lost' sheetId='3' r:id='r4'/>")));
        Assert.Equal(
            "damaged: cell A1 refers to a missing string", Reason("a.xlsx", Workbook("<row><c r='A1' t='s'><v>7</v></c></row>")));
        Assert.Equal("without text", Reason("a.xlsx", Workbook("")));
    }

    [Theory]
    [InlineData("hidden='1'", "", "")]
    [InlineData("hidden='1' outlineLevel='1'", "", "")]
    [InlineData("hidden='1'", "", "<autoFilter ref='A1:B2'><filterColumn colId='0'/></autoFilter>")]
    [InlineData("", "<cols><col min='1' max='1' hidden='1'/></cols>", "")]
    [InlineData("", "<cols><col min='3' max='16384' hidden='1'/></cols>", "")]
    public void Hidden_rows_and_columns_are_kept(string attributes, string before, string after)
    {
        var rows = Row(1, "59").Replace("<row", $"<row {attributes}", StringComparison.Ordinal) + Row(2, "", "49");
        var sheet = DocumentReader.Read("a.xlsx", Workbook(rows, after, before: before));
        Assert.Equal("Fees 59 49", sheet.CleanText.Replace('\n', ' '));
        Assert.Null(sheet.Warning);
    }

    [Theory, InlineData(true), InlineData(false)]
    public void Title_of_several_cells_is_not_the_header(bool isBold)
    {
        var title = Row(1, "Stocktaking", "", "As of: May");
        var rows = (isBold ? Bold(title) : title) + Row(3, "Item", "Stock", "Price") + Row(4, "Rye", "3", "49") + Row(5, "Bun", "7", "6");
        Assert.EndsWith("Item: Bun; Stock: 7; Price: 6", DocumentReader.Read("a.xlsx", Workbook(rows)).CleanText, StringComparison.Ordinal);
    }

    [Fact]
    public void Conditional_strike_gives_a_warning() => Assert.Equal(
        "cells that a conditional format strikes are read like any other",
        DocumentReader.Read("a.xlsx", Workbook(Row(1, "x"), styles: "<dxfs><dxf><font><strike/></font></dxf></dxfs>")).Warning);

    private static string Row(int number, params string[] cells) => $"<row r='{number}'>"
        + string.Concat(cells.Select((c, i) => c.Length == 0 ? "" : $"<c r='{"ABC"[i]}{number}' t='inlineStr'><is><t>{c}</t></is></c>"))
        + "</row>";

    private static string Bold(string row) => row.Replace("<c ", "<c s='1' ", StringComparison.Ordinal);

    /// <summary>Its last relationship refers to a part that does not exist, as in files written by R's openxlsx.</summary>
    private static byte[] Workbook(
        string rows, string after = "", string properties = "", string sheet = "", string before = "", string styles = "") => Office(
        ("xl/book.xml", "spreadsheetml.sheet.main",
            $"<workbook {Namespaces}>{properties}<sheets><sheet name='Fees' sheetId='2' r:id='r1'/>{sheet}</sheets></workbook>"),
        ("xl/_rels/book.xml.rels", null, Relationships(
            ("worksheet", "1.xml"), ("worksheet", "2.xml"), ("styles", "styles.xml"), ("sharedStrings", "/xl/strings.xml"),
            ("worksheet", "missing.xml"))),
        ("xl/1.xml", "spreadsheetml.worksheet", $"<worksheet {Namespaces}><sheetData>{Row(1, "second")}</sheetData></worksheet>"),
        ("xl/2.xml", "spreadsheetml.worksheet", $"<worksheet {Namespaces}>{before}<sheetData>{rows}</sheetData>{after}</worksheet>"),
        ("xl/styles.xml", "spreadsheetml.styles", $"<styleSheet {Namespaces}>{Styles}{styles}</styleSheet>"),
        ("xl/strings.xml", "spreadsheetml.sharedStrings",
            $"<sst {Namespaces}><si><r><t>Boat s</t></r><r><t>hed</t></r><rPh sb='0' eb='1'><t>ボート</t></rPh></si></sst>"));
}
