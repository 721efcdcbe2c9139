using System.Text;
using MiniMilvus.Rag.Reading;

namespace MiniMilvus.Rag.Tests.Reading;

/// <summary>Whether a table's first row names its columns, and what belongs to which row.</summary>
public sealed class TableTests
{
    [Theory]
    [InlineData("Montag\tgeschlossen\nDienstag\t10-17 Uhr\nMittwoch\t10-17 Uhr\n",
        "Montag: geschlossen|Dienstag: 10-17 Uhr|Mittwoch: 10-17 Uhr")]
    [InlineData("Farbe\tblau\nMaterial\tHolz\nHerkunft\tDänemark\n", "Farbe: blau|Material: Holz|Herkunft: Dänemark")]
    [InlineData("Jahr\tPreis\n2023\t40 Euro\n2024\t45 Euro\n", "Jahr: 2023; Preis: 40 Euro|Jahr: 2024; Preis: 45 Euro")]
    [InlineData("1.\tGerät anschließen\n2.\tDeckel öffnen\n3.\tPulver einfüllen\n",
        "1. Gerät anschließen|2. Deckel öffnen|3. Pulver einfüllen")]
    public void Two_columns_of_a_text_have_a_header_only_where_it_is_plain(string text, string expected) =>
        Assert.Equal(expected.Split('|'), Texts("a.txt", text));

    [Theory]
    [InlineData("WLAN:;Hafenblick\nPasswort:;sonne42\n", "WLAN: Hafenblick|Passwort: sonne42")]
    [InlineData("Roggenbrot;4,90 Euro\nDinkelbrot;5,20 Euro\n", "Roggenbrot; 4,90 Euro|Dinkelbrot; 5,20 Euro")]
    [InlineData(
        "Bäckerei Grün, Seeweg 4\nPreisliste gültig ab 3. Mai\n"
        + "Artikel;Gewicht;Preis\nRoggen;1000 g;4,90\nDinkel;750 g;5,20\nWeizen;500 g;3,20\n",
        "Bäckerei Grün, Seeweg 4|Preisliste gültig ab 3. Mai|Artikel: Roggen; Gewicht: 1000 g; Preis: 4,90"
        + "|Artikel: Dinkel; Gewicht: 750 g; Preis: 5,20|Artikel: Weizen; Gewicht: 500 g; Preis: 3,20")]
    [InlineData(
        "Dienstplan Mai;;\nName;Mo;Di\nAnna;früh;frei\nOle;;\nInes;spät;früh\n",
        "Dienstplan Mai|Name: Anna; Mo: früh; Di: frei|Name: Ole|Name: Ines; Mo: spät; Di: früh")]
    [InlineData(
        "Kalte Getränke;;\nArtikel;Größe;Preis\nSaft;0,2 l;3,00\nCola;0,2 l;3,00\n"
        + "Warme Speisen vom Grill;;\nWurst;groß;5,00\nSteak;groß;9,00\n",
        "Kalte Getränke|Artikel: Saft; Größe: 0,2 l; Preis: 3,00|Artikel: Cola; Größe: 0,2 l; Preis: 3,00"
        + "|Warme Speisen vom Grill|Artikel: Wurst; Größe: groß; Preis: 5,00|Artikel: Steak; Größe: groß; Preis: 9,00")]
    [InlineData(
        "Kunde;Muster GmbH;;\nZeitraum;Mai 2024;;\nArtikel;Menge;Einzelpreis;Summe\nM4;100;0,02;2,00\nM5;50;0,04;2,00\nM6;50;0,04;2,00\n",
        "Kunde Muster GmbH|Zeitraum Mai 2024|Artikel: M4; Menge: 100; Einzelpreis: 0,02; Summe: 2,00"
        + "|Artikel: M5; Menge: 50; Einzelpreis: 0,04; Summe: 2,00|Artikel: M6; Menge: 50; Einzelpreis: 0,04; Summe: 2,00")]
    [InlineData(
        "Buchung;Wertstellungsdatum;Auftraggeber/Empfänger;Buchungstext;Verwendungszweck;Saldo;Währung;Betrag;Währung\n"
        + "02.05.2024;02.05.2024;Stadtwerke;Lastschrift;Strom;1.210,50;EUR;-89,50;EUR\n"
        + "01.05.2024;01.05.2024;Marta Holm;Gutschrift;Miete;1.300,00;EUR;650,00;EUR\n",
        "Buchung: 02.05.2024; Wertstellungsdatum: 02.05.2024; Auftraggeber/Empfänger: Stadtwerke; Buchungstext: Lastschrift; "
        + "Verwendungszweck: Strom; Saldo: 1.210,50; Währung: EUR; Betrag: -89,50; Währung: EUR"
        + "|Buchung: 01.05.2024; Wertstellungsdatum: 01.05.2024; Auftraggeber/Empfänger: Marta Holm; Buchungstext: Gutschrift; "
        + "Verwendungszweck: Miete; Saldo: 1.300,00; Währung: EUR; Betrag: 650,00; Währung: EUR")]
    [InlineData("All 1,234 items, by name\nItem,Price\nRye,4.90\n", "All 1,234 items, by name|Item: Rye; Price: 4.90")]
    public void Exported_rows_keep_what_belongs_together(string text, string expected) =>
        Assert.Equal(expected.Split('|'), Texts("a.csv", text));

    [Theory]
    [InlineData("Price list, spring 2027\nBakery Miller, High Street\n")]
    [InlineData("Prices, spring\nMiller, baker\nHigh Street, York\nOpen daily, 7 to 5\nCash, cards\nNo dogs, please\n\n")]
    [InlineData("Price list, spring\n")]
    [InlineData("Miller | Prices; spring\n1,234 items\n")]
    [InlineData("Stocktaking~~As of: 31.12.2026\n~~\n")]
    [InlineData("Stocktaking~31.12.2026\n")]
    [InlineData("Customer:~Miller\nPeriod:~May\nShop:~York\nClerk:~Ida\nTill:~Front\n\n")]
    [InlineData("Stocktaking~North store~Spring\n\n")]
    [InlineData("Prices\n\nStocktaking~Spring\n\n")]
    public void Title_lines_change_neither_the_separator_nor_the_header(string titles)
    {
        string[] tables = ["Item~Price\nRye~4#90\nTart~2#80\n", "Item~Stock~Price\nRye~3~4#90\nTart~12~2#80\nBun~7~0#60\n"];
        foreach (var (separator, decimalMark) in new[] { (';', ','), ('\t', ','), (',', '.'), ('|', '.') })
        {
            foreach (var table in tables.Select(table => table.Replace('~', separator).Replace('#', decimalMark)))
            {
                var expected = Texts("a.csv", table).ToList();
                Assert.EndsWith($"Price: 4{decimalMark}90", expected[0], StringComparison.Ordinal);
                Assert.Equal(expected, Texts("a.csv", titles.Replace('~', separator) + table).TakeLast(expected.Count));
            }
        }
    }

    [Theory]
    [InlineData("Phone list;;As of: May\n;;\nName;Town;Role\nAnn;Kiel;Chair\nBob;Husum;Clerk\n", "Name: Bob; Town: Husum; Role: Clerk")]
    [InlineData("Balance;1.210,50\nLimit;500,00\n\nPayee;Text;Sum\nAnn;Rent;650,00\nBob;Gas;89,50\n", "Payee: Bob; Text: Gas; Sum: 89,50")]
    [InlineData("Item;Weight;Price\n;kg;EUR\nRye;1;4,90\nTart;2;2,80\n", "Item: Tart; Weight: 2; Price: 2,80")]
    [InlineData("Item;Price\n\nWater;free\nRye;4,90\nTart;2,80\n", "Item: Tart; Price: 2,80")]
    [InlineData("Item;Price\n\nRye;4,90\nTart;2,80\n", "Item: Tart; Price: 2,80")]
    [InlineData("Item;Price\nRye;4,90\nBun;0,60\n\nCake;on request\nTart;2,80\n", "Item: Tart; Price: 2,80")]
    [InlineData("Item, Price\nRye, 4.90\nTart, 2.80\n", "Item: Tart; Price: 2.80")]
    [InlineData("id,tags\n1,a;b\n2,c;d\n", "id: 2; tags: c;d")]
    [InlineData("id,text\n1,\"a\nb;c;d\ne;f;g\nh;i;j\"\n2,x\n", "id: 2; text: x")]
    [InlineData("Miller,York\nPrices,spring\nItem;Price\nRye;4,90\nTart;2,80\n", "Item: Tart; Price: 2,80")]
    [InlineData("Prices, spring\nMiller, York\nItem; Price\nRye; 4,90\nTart; 2,80\n", "Item: Tart; Price: 2,80")]
    [InlineData("Name;Note\nAnn;To do: call\nBob;fine\nIda;late\n", "Name: Ida; Note: late")]
    [InlineData("Name,Age\nAnn,unknown\nBob,34\nIda,51\n", "Name: Ida; Age: 51")]
    [InlineData("Name\nAnn\nBob, junior\nIda\n", "Ida")]
    public void Header_is_found_among_rows_that_resemble_it(string text, string lastRow) =>
        Assert.Equal(lastRow, Texts("a.csv", text).Last());

    [Theory]
    [InlineData("Stocktaking;;As of: 31.12.2026\n;;\nRye;3;4,90\nTart;12;2,80\n", "Tart; 12; 2,80")]
    [InlineData("Stocktaking;North store\nItem;Price\nRye;4,90\nTart;2,80\n", "Tart; 2,80")]
    [InlineData("Phone list;Rowing club\n\nName;Town\nAnn;Kiel\nBob;Husum\n", "Bob; Husum")]
    [InlineData("Name, Town\nAnn,Kiel\nBob,York\nIda,Rome\n", "Ida; Rome")]
    public void Uncertain_header_gives_rows_without_column_names(string text, string lastRow)
    {
        Assert.Equal(lastRow, Texts("a.csv", text).Last());
        Assert.Null(DocumentReader.Read("a.csv", Encoding.UTF8.GetBytes(text)).Columns);
    }

    [Fact]
    public void Commas_that_outvote_the_separator_are_reported_with_the_remedy()
    {
        const string Text = "Holm,Marta;4,90\nFalk,Ines;5,20\n";

        Assert.Contains("sep=;", DocumentReader.Read("a.csv", Encoding.UTF8.GetBytes(Text)).Warning, StringComparison.Ordinal);
        Assert.Null(DocumentReader.Read("a.csv", Encoding.UTF8.GetBytes($"sep=;\n{Text}")).Warning);
        Assert.Contains("Holm,Marta; 4,90", Texts("a.csv", $"sep=;\n{Text}"));
    }

    [Theory]
    [InlineData("| | Preis |\n|---|---|\n| Erwachsene | 8 € |\n| Kinder | 4 € |\n")]
    [InlineData("<table><tr><th></th><th>Preis</th></tr>"
        + "<tr><td>Erwachsene</td><td>8 €</td></tr><tr><td>Kinder</td><td>4 €</td></tr></table>")]
    public void An_empty_corner_belongs_to_the_header(string text) => Assert.Equal(
        ["Erwachsene; Preis: 8 €", "Kinder; Preis: 4 €"], Texts(text[0] == '<' ? "a.html" : "a.md", text));

    [Fact]
    public void A_cell_above_several_rows_belongs_to_each_also_without_a_header() => Assert.Equal(
        ["Montag; 9:00; Yoga", "Montag; 10:00; Schach", "Montag; 11:00; Chor"],
        Texts("a.html", """
            <table><tr><td rowspan=3>Montag</td><td>9:00</td><td>Yoga</td></tr><tr><td>10:00</td><td>Schach</td></tr>
            <tr><td>11:00</td><td>Chor</td></tr></table>
            """));

    private static IEnumerable<string> Texts(string name, string text)
    {
        var document = DocumentReader.Read(name, Encoding.UTF8.GetBytes(text));
        return document.Blocks.Select(b => document.CleanText.Substring(b.Start, b.Length));
    }
}
