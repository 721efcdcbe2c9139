using System.Text;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>Each format becomes the same kind of document: headings, paragraphs, and table rows that name their columns.</summary>
public sealed class DocumentReaderTests
{
    [Fact]
    public void Markdown_loses_its_markup_and_keeps_its_lines()
    {
        var blocks = Read(
            "heater.md",
            "# Heater\n\nHold the knob for **ten** [seconds](x.md).\n\n8. November: sweeping day\n\n"
            + "| Light | Meaning |\n|---|---|\n| off | no gas |\n");
        Assert.Equal(
            [
                "Heading 1: Heater", "Paragraph 3: Hold the knob for ten seconds.", "ListItem 5: 8. November: sweeping day",
                "TableRow 9: Light: off; Meaning: no gas",
            ],
            blocks);
    }

    [Fact]
    public void Plain_text_is_read_by_how_its_lines_stand()
    {
        var blocks = Read("rental.txt", """
            Fuel
            You get the car with a full tank. If you return it less than full,
            we fill it up.

            - Seats cost 6 euros.

            Hours      Price
            2          30 euros
            4          50 euros
            """);
        Assert.Equal(
            [
                "Heading 1: Fuel", "Paragraph 2: You get the car with a full tank. If you return it less than full,/we fill it up.",
                "ListItem 5: Seats cost 6 euros.", "TableRow 8: Hours: 2; Price: 30 euros", "TableRow 9: Hours: 4; Price: 50 euros",
            ],
            blocks);
    }

    [Fact]
    public void Numbered_headings_labels_and_empty_cells_of_plain_text_are_told()
    {
        var blocks = Read("airfield.txt", """
            1. Hangar

            The hangar is locked at night, and only members have a key to it.

            § 2 Guests
            Guests come with a member, and they sign the book at the gate first.

            1. Open the gate
            2. Switch on the lights

            Pilot:        Ines Falk
            Glider:       Ka 8
            Phone:        0555 040 700

            Day           Pilot         Glider
            Monday        Ines          Ka 8
            Tuesday                     Ka 6
            Wednesday     Ole           Ka 8
            """);
        Assert.Equal(
            [
                "Heading 1: 1. Hangar", "Paragraph 3: The hangar is locked at night, and only members have a key to it.",
                "Heading 5: § 2 Guests", "Paragraph 6: Guests come with a member, and they sign the book at the gate first.",
                "ListItem 8: 1. Open the gate", "ListItem 9: 2. Switch on the lights",
                "TableRow 11: Pilot: Ines Falk", "TableRow 12: Glider: Ka 8", "TableRow 13: Phone: 0555 040 700",
                "TableRow 16: Day: Monday; Pilot: Ines; Glider: Ka 8", "TableRow 17: Day: Tuesday; Glider: Ka 6",
                "TableRow 18: Day: Wednesday; Pilot: Ole; Glider: Ka 8",
            ],
            blocks);
    }

    [Theory]
    [InlineData("Day\tPilot\tGlider\nMonday\tInes\tKa 8\nTuesday\tOle\tKa 6\n")]
    [InlineData("Day     Pilot   Glider\nMonday  Ines    Ka 8\nTuesday Ole     Ka 6\n")]
    public void Columns_are_held_apart_by_tabs_or_spaces(string text)
    {
        var blocks = Read("rota.txt", $"Rota\n\n{text}");
        Assert.Contains("TableRow 4: Day: Monday; Pilot: Ines; Glider: Ka 8", blocks);
    }

    [Fact]
    public void Two_spaces_after_a_sentence_hold_no_columns_apart()
    {
        Assert.Equal(
            [
                "Paragraph 1: The deposit is due in May. The rent for the rowing boat/is 200 euros a month. "
                + "Members who are late with it pay/5 euros more each week. Ask Marta about it whenever/you are not sure.",
            ],
            Read("boat.txt", """
                The deposit is due in May.  The rent for the rowing boat
                is 200 euros a month.  Members who are late with it pay
                5 euros more each week.  Ask Marta about it whenever
                you are not sure.
                """));
        Assert.Equal(
            ["TableRow 2: Nr.: 1.; Name: Anna P.; Open: Mo.; From: 9-12", "TableRow 3: Nr.: 2.; Name: Ole B.; Open: Di.; From: 9-14"],
            Read("rota.txt", "Nr.  Name     Open  From\n1.   Anna P.  Mo.  9-12\n2.   Ole B.   Di.  9-14\n"));
    }

    [Fact]
    public void Web_pages_lose_their_menus_and_scripts()
    {
        var blocks = Read("pool.html", """
            <html><head><title>Pool</title><style>p{}</style></head><body><nav>Home</nav><h2>Prices</h2><script>x()</script>
            <table><tr><th></th><th>Adults</th><th>Children</th></tr>
            <tr><td>Day</td><td>5 €</td><td>closed</td></tr><tr><td>Year</td><td>95 €</td><td>closed</td></tr></table>
            <table><tr><th>Depth</th><td>2 m</td></tr><tr><th>Built</th><td>1974</td></tr></table>
            <p>Ask <a href="mailto:marit@pool.example">Marit</a>.</p></body></html>
            """);
        Assert.Equal(
            [
                "Heading : Prices", "TableRow : Day; Adults: 5 €; Children: closed", "TableRow : Year; Adults: 95 €; Children: closed",
                "TableRow : Depth: 2 m", "TableRow : Built: 1974", "Paragraph : Ask Marit (marit@pool.example).",
            ],
            blocks);
    }

    [Fact]
    public void Navigation_is_recognized_by_name_and_adjacent_links_are_separate_words() => Assert.Equal(
        ["Paragraph : Soup 5 €", "Paragraph : Prices Hours"],
        Read("cafe.html", """
            <div class="top-nav"><a href="a">Home</a><a href="b">Food</a> | <a href="c">Contact</a></div>
            <div class="menu"><a href="d">Soup 5 €</a></div>
            <p><a href="e">Prices</a><a href="f">Hours</a></p>
            """));

    [Theory]
    [InlineData("Artikel;Preis\nHandtuch;7,90\nSaunatuch;22,00\n")]
    [InlineData("\"Artikel\"\t\"Preis\"\n\"Handtuch\"\t\"7,90\"\n\"Saunatuch\"\t\"22,00\"\n")]
    [InlineData("sep=|\nArtikel|Preis\nHandtuch|7,90\nSaunatuch|22,00\n")]
    [InlineData("Artikel,Preis\nHandtuch,\"7,90\"\nSaunatuch,\"22,00\"\n")]
    public void Tables_are_read_whatever_separates_their_columns(string text) =>
        Assert.Equal(
            ["Artikel: Handtuch; Preis: 7,90", "Artikel: Saunatuch; Preis: 22,00"],
            Read("a.csv", text).Select(b => b[(b.IndexOf(": ", StringComparison.Ordinal) + 2)..]));

    [Theory]
    [InlineData("Name;Adresse\n", ";")]
    [InlineData("Ort;Lage\n", ";")]
    public void Commas_in_the_cells_do_not_separate_them(string header, string separator)
    {
        var rows = Enumerable.Range(1, 6).Select(i => $"Holm, Marta {i}{separator}Seeweg {i}, Nordhafen\n");
        var blocks = Read("a.csv", header + string.Concat(rows)).ToList();
        Assert.Equal(6, blocks.Count);
        var names = header.Trim().Split(separator);
        Assert.Equal($"TableRow 2: {names[0]}: Holm, Marta 1; {names[1]}: Seeweg 1, Nordhafen", blocks[0]);
    }

    [Fact]
    public void Days_and_times_head_the_columns_of_a_rota_and_incomplete_rows_name_nobody_else()
    {
        Assert.Equal(
            [
                "TableRow 2: Name: Anna; 03.05.: früh; 04.05.: frei", "TableRow 3: Name: Ole",
                "TableRow 4: Name: Ines; 03.05.: spät; 04.05.: früh",
            ],
            Read("rota.csv", "Name;03.05.;04.05.\nAnna;früh;frei\nOle;;\nInes;spät;früh\n"));
        Assert.Equal(
            [
                "Heading 2: Tools", "TableRow 3: Thing: saw; Shelf: A1; Note: sharp",
                "Heading 4: Paint", "TableRow 5: Thing: blue; Shelf: B2; Note: old",
            ],
            Read("shed.csv", "Thing;Shelf;Note\nTools;;\nsaw;A1;sharp\nPaint;;\nblue;B2;old\n"));
    }

    [Fact]
    public void Each_part_of_a_long_row_begins_with_its_name()
    {
        var text = string.Concat(Enumerable.Repeat("very light ", 60)).Trim();
        var blocks = Read("shop.csv", $"Article;Text;Price\nLamp;{text};19 €\nVase;short;7 €\n").ToList();
        Assert.Equal("TableRow 2: Article: Lamp; Price: 19 €", blocks[1]);
        Assert.Equal("TableRow 3: Article: Vase; Text: short; Price: 7 €", blocks[2]);
    }

    [Fact]
    public void A_fact_sheet_has_labels_and_no_header()
    {
        Assert.Equal(
            ["TableRow : Name: Marta Holm", "TableRow : Address: Seeweg 4", "TableRow : Parking: behind the house"],
            Read("flat.docx", Samples.Word(["Name", "Marta Holm"], ["Address", "Seeweg 4"], ["Parking", "behind the house"])));
        Assert.Equal(
            ["Heading : Technical data", "TableRow : Colour: black", "TableRow : Weight: 410 g", "TableRow : Length: 12 cm"],
            Read("data.html", """
                <table><tr><th colspan=2>Technical data</th></tr>
                <tr><th>Colour</th><td>black</td></tr><tr><th>Weight</th><td>410 g</td></tr><tr><th>Length</th><td>12 cm</td></tr></table>
                """));
    }

    [Fact]
    public void Merged_cells_belong_to_every_row_and_column_that_they_cover()
    {
        Assert.Equal(
            ["TableRow : Who: Adults; Ticket: Day; Price: 5 €", "TableRow : Who: Adults; Ticket: Year; Price: 95 €"],
            Read("pool.html", """
                <table><tr><th>Who</th><th>Ticket</th><th>Price</th></tr>
                <tr><td rowspan=2>Adults</td><td>Day</td><td>5 €</td></tr><tr><td>Year</td><td>95 €</td></tr></table>
                """));
    }

    [Fact]
    public void Breaks_hold_words_apart_and_what_is_struck_out_does_not_count()
    {
        Assert.Equal(
            ["TableRow : Day: Mon; Open: 9–12 14–18", "TableRow : Day: Tue; Open: 10–12", "Paragraph : We meet on Tuesday."],
            Read("a.html", """
                <table><tr><th>Day</th><th>Open</th></tr>
                <tr><td>Mon</td><td>9–12<br>14–18</td></tr><tr><td>Tue</td><td>10–12</td></tr></table>
                <p>We meet on <s>Monday</s> Tuesday.</p>
                """));
        Assert.Equal(
            ["TableRow 3: Day: Mon; Open: 9–12 14–18", "Paragraph 5: We meet on Tuesday.", "TableRow 7: Adults: 5 €"],
            Read("a.md", """
                | Day | Open |
                |---|---|
                | Mon | 9–12<br>14–18 |

                We meet on ~~Monday~~ Tuesday.

                <table><tr><th>Adults</th><td>5 €</td></tr></table>
                """));
    }

    [Fact]
    public void Answers_that_a_click_opens_are_read() => Assert.Equal(
        ["Heading : How do I cancel?", "Paragraph : Write to us."],
        Read("faq.html", """
            <h3><button>How do I cancel?</button></h3><div hidden>Write to us.</div>
            """));

    [Fact]
    public void Titles_between_the_rows_of_a_table_group_them_also_where_the_first_stands_above_the_header() => Assert.Equal(
        [
            "Heading 1: Friday", "TableRow 3: Time: 9:00; What: Yoga; Where: hall", "Heading 4: Saturday",
            "TableRow 5: Time: 10:00; What: Chess; Where: attic", "Paragraph 6: Bring a mat.",
        ],
        Read("fair.csv", "Friday;;\nTime;What;Where\n9:00;Yoga;hall\nSaturday;;\n10:00;Chess;attic\nBring a mat.;;\n"));

    [Fact]
    public void Two_columns_of_words_have_a_header_and_a_list_of_people_has_none()
    {
        Assert.Equal(
            ["TableRow : Task: Bake the cake; Responsible: Anna", "TableRow : Task: Bring the music; Responsible: Ben"],
            Read("party.docx", Samples.Word(["Task", "Responsible"], ["Bake the cake", "Anna"], ["Bring the music", "Ben"])));
        Assert.Equal(
            ["TableRow 1: Anna Holm; 0461 55512; Kiel", "TableRow 2: Ben Ott; Flensburg", "TableRow 3: Dora Lund; 0431 999; Husum"],
            Read("people.csv", "Anna Holm;0461 55512;Kiel\nBen Ott;;Flensburg\nDora Lund;0431 999;Husum\n"));
    }

    [Fact]
    public void A_label_with_its_value_above_a_table_is_a_text_and_no_title() => Assert.Equal(
        ["Paragraph 1: Girokonto DE02120300000000202051", "TableRow 4: Datum: 02.05.2024; Name: Stadtwerke; Zweck: Strom; Betrag: -89,50"],
        Read("konto.csv", """
            "Girokonto";"DE02120300000000202051"
            ""
            "Datum";"Name";"Zweck";"Betrag"
            "02.05.2024";"Stadtwerke";"Strom";"-89,50"
            "01.05.2024";"Marta Holm";"Miete";"650,00"
            """).Take(2));

    [Fact]
    public void A_title_with_a_comma_does_not_make_the_comma_a_separator() => Assert.Contains(
        "TableRow 3: Artikel: Roggenbrot; Gewicht: 1000 g; Preis: 4,90",
        Read("a.csv", "Preisliste Grün, Stand Mai\nArtikel;Gewicht;Preis\nRoggenbrot;1000 g;4,90\nDinkelbrot;750 g;5,20\n"));

    [Fact]
    public void Dates_in_a_row_are_a_list() => Assert.Equal(
        [
            "ListItem 1: 3. Mai, 18 Uhr: Mitgliederversammlung im Vereinsheim",
            "ListItem 2: 14. Juni, 10 Uhr: Sommerfest auf der Wiese am See",
        ],
        Read("a.txt", "3. Mai, 18 Uhr: Mitgliederversammlung im Vereinsheim\n14. Juni, 10 Uhr: Sommerfest auf der Wiese am See\n"));

    [Fact]
    public void A_tabbed_table_keeps_its_columns_where_a_cell_is_empty() => Assert.Equal(
        ["TableRow 2: Name: Marta Holm-Petersen; Fach: Mathe", "TableRow 3: Name: Ole Berg; Raum: Aula; Fach: Musik"],
        Read("staff.txt", "Name\tRaum\tFach\nMarta Holm-Petersen\t\tMathe\nOle Berg\tAula\tMusik\n"));

    [Fact]
    public void Lines_that_were_wrapped_at_a_date_or_inside_a_word_are_one_text() => Assert.Equal(
        [
            "Paragraph 1: Der Vertrag läuft bis Ende April, und die lange Kündi-/"
            + "gungsfrist endet, wie im letzten Jahr auch schon, erst am/3. Mai um 18 Uhr.",
        ],
        Read("a.txt", """
            Der Vertrag läuft bis Ende April, und die lange Kündi-
            gungsfrist endet, wie im letzten Jahr auch schon, erst am
            3. Mai um 18 Uhr.
            """));

    [Fact]
    public void A_pdf_table_over_several_pages_keeps_all_rows_and_its_header()
    {
        var blocks = DocumentReader.Read("bolts.pdf", Samples.PriceList(pages: 3, rows: 30));
        var rows = blocks.Blocks.Where(b => b.Kind == TextBlockKind.TableRow)
            .Select(b => (b.Page, blocks.CleanText.Substring(b.Start, b.Length))).ToList();
        Assert.Equal(90, rows.Count);
        Assert.Equal((1, "Article: Bolt 1; Size: M4; Price: 1.30"), rows[0]);
        Assert.Equal((3, "Article: Bolt 90; Size: M4; Price: 90.30"), rows[^1]);
    }

    [Fact]
    public void A_word_documents_footnotes_stand_below_their_text_and_its_contents_are_left_out() => Assert.Equal(
        ["Paragraph : You can cancel.", "Paragraph : Refunded only before 1 May.", "Paragraph : See you there."],
        Read("contract.docx", Samples.WordWithNote()));

    [Fact]
    public void A_pdf_has_headings_whole_paragraphs_tables_and_pages()
    {
        var document = DocumentReader.Read("camera.pdf", Samples.Pdf());
        Assert.Equal(
            [
                (TextBlockKind.Heading, 1, "Lumo trail camera"),
                (TextBlockKind.Paragraph, 1,
                    "The camera takes eight AA cells. With lithium cells it runs for about nine months, in hard frost for less than that."),
                (TextBlockKind.Heading, 1, "Technical data"), (TextBlockKind.TableRow, 1, "Property: Weight; Lumo: 410 g; Lumo Pro: 455 g"),
                (TextBlockKind.TableRow, 1, "Property: Delay; Lumo: 0.4 s; Lumo Pro: 0.2 s"), (TextBlockKind.Heading, 2, "Warranty"),
                (TextBlockKind.Paragraph, 2, "The warranty lasts 24 months."),
            ],
            document.Blocks.Select(b => (b.Kind, b.Page!.Value, document.CleanText.Substring(b.Start, b.Length))));
    }

    [Fact]
    public void A_word_document_has_headings_in_any_language_and_tables() =>
        Assert.Equal(
            [
                "Heading : Boat shed", "Paragraph : The deposit is 450 euros.",
                "TableRow : Berth: A1; Length: 6 m; Fee: 42 €", "TableRow : Berth: A2; Length: 8 m; Fee: 55 €",
            ],
            Read("shed.docx", Samples.Word()));

    [Fact]
    public void A_bold_label_before_a_link_in_a_word_document_is_no_heading() => Assert.Equal(
        ["Heading : Contact", "Paragraph : E-Mail: info@club.example", "Paragraph : Or come on Tuesday."],
        Read("club.docx", Samples.WordWithLink()));

    [Fact]
    public void Content_controls_around_cells_and_rows_of_a_word_table_lose_nothing() => Assert.Equal(
        ["TableRow : Berth: A1; Length: 6 m; Fee: 42 €", "TableRow : Berth: A2; Length: 8 m; Fee: 55 € paid"],
        Read("shed.docx", Samples.WordWithControls()));

    [Fact]
    public void Lines_hold_the_columns_of_a_pdf_table_apart_where_its_words_stand_near() => Assert.Equal(
        ["TableRow : Display: E1; Meaning: Tank empty; Help: Fill it", "TableRow : Display: E2; Meaning: Unit missing; Help: Insert it"],
        Read("errors.pdf", Samples.PdfWithRules()));

    [Fact]
    public void A_pdf_table_may_have_a_header_that_is_turned() => Assert.Equal(
        [
            "TableRow : Berth: A1; Length: 6 m; Fee: 42.00", "TableRow : Berth: A2; Length: 8 m; Fee: 55.00",
            "TableRow : Berth: A3; Length: 9 m; Fee: 61.00",
        ],
        Read("shed.pdf", Samples.PdfWithTurnedHeader()));

    /// <summary>Page numbers in Arabic or Hindi documents.</summary>
    [Fact]
    public void Digits_of_other_scripts_at_the_edge_of_pdf_pages_are_text()
    {
        var pages = Enumerable.Range(1, 3).Select(page => new List<PdfLine> { Line(page, "Rent ١٢٣") }).ToList();
        PdfRunningHeads.Extract(pages, headingSize: 11);
        Assert.Equal("Rent ١٢٣", Assert.Single(pages.SelectMany(page => page)).Text);

        static PdfLine Line(int page, string text) => new(page, 0, 10, false, [new PdfCell(0, 100, 0, text, 1, 10, false)]);
    }

    [Theory]
    [InlineData("\tHe said {0}.\n")]
    [InlineData("- \tStep {0}\n")]
    public void A_line_with_a_tab_takes_as_much_work_in_a_long_text_as_in_a_short_one(string line)
    {
        Work(10); // what is made once
        var (few, many) = (Work(200) / 200, Work(6_400) / 6_400);
        Assert.True(many < few * 3, $"{many} bytes for each of many lines, {few} for each of few");

        // Told by the memory that it takes, which is the same on every machine.
        long Work(int lines)
        {
            var text = string.Concat(Enumerable.Range(0, lines).Select(i => line.Replace("{0}", $"{i}", StringComparison.Ordinal)));
            var before = GC.GetAllocatedBytesForCurrentThread();
            DocumentReader.Read("a.txt", Encoding.UTF8.GetBytes(text));
            return GC.GetAllocatedBytesForCurrentThread() - before;
        }
    }

    [Fact]
    public void What_cannot_be_read_says_why()
    {
        Assert.Equal("empty", Refusal("a.txt", []));
        Assert.Equal("without text", Refusal("a.txt", " \n "u8.ToArray()));
        Assert.StartsWith("damaged: ", Refusal("a.pdf", Samples.Pdf()[..400]), StringComparison.Ordinal);
        Assert.StartsWith("damaged: ", Refusal("a.docx", Samples.Word()[..400]), StringComparison.Ordinal);
        Assert.Equal("an old Office file: save it as .docx", Refusal("a.doc", [0xD0, 0xCF, 0x11, 0xE0, 0, 0]));
        Assert.Equal("an Outlook message: save it as .eml", Refusal("a.msg", [0xD0, 0xCF, 0x11, 0xE0, 0, 0]));
        Assert.Equal("an RTF file: save it as .docx", Refusal("a.doc", @"{\rtf1 Rent}"u8.ToArray()));
        Assert.Equal("an OpenDocument file: save it as .docx", Refusal("a.odt", "PK\u0003\u0004zip"u8.ToArray()));
        Assert.Equal("an archive, not a text file", Refusal("a.txt", "PK\u0003\u0004zip"u8.ToArray()));
    }

    private static string Refusal(string name, byte[] bytes) =>
        Assert.Throws<UnreadableFileException>(() => DocumentReader.Read(name, bytes)).Message;

    private static IEnumerable<string> Read(string name, string text) => Read(name, Encoding.UTF8.GetBytes(text));

    private static IEnumerable<string> Read(string name, byte[] bytes)
    {
        var document = DocumentReader.Read(name, bytes);
        return document.Blocks.Select(b => $"{b.Kind} {b.Line}: {document.CleanText.Substring(b.Start, b.Length).Replace('\n', '/')}");
    }
}
