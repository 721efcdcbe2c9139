using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Tests.Support;

namespace MiniMilvus.Rag.Tests.Reading;

public sealed class PdfTests
{
    [Fact]
    public void Cells_of_several_lines_are_told_by_the_space_between_rows() => Assert.Equal(
        [
            "What: Cash; We pay up to: 500 euros",
            "What: Things you take on holiday; We pay up to: 2,500 euros; Note: for 60 days a year, worldwide",
            "What: Bicycles; We pay up to: 900 euros; Note: if locked",
            "What: Furniture in the garden; We pay up to: 750 euros",
            "The first 50 euros are yours.",
        ],
        Read(Samples.PdfLines(
            (0, ["What", "We pay up", "Note"]), (14, ["", "to"]),
            (34, ["Cash", "500 euros"]),
            (54, ["Things you take on", "2,500 euros", "for 60 days a year,"]), (68, ["holiday", "", "worldwide"]),
            (88, ["Bicycles", "900 euros", "if locked"]),
            (108, ["Furniture in the", "750 euros"]), (122, ["garden"]),
            (150, ["The first 50 euros are yours."]))));

    [Fact]
    public void Cells_of_several_lines_may_be_centred_in_their_row() => Assert.Equal(
        [
            "What: Cash; We pay up to: 500 euros; Note: at home",
            "What: Things you take on holiday; We pay up to: 2,500 euros; Note: worldwide",
            "What: Bicycles; We pay up to: 900 euros; Note: if locked to something",
        ],
        Read(Samples.PdfLines(
            (0, ["", "We pay up"]), (7, ["What", "", "Note"]), (14, ["", "to"]),
            (34, ["Cash", "500 euros", "at home"]),
            (54, ["Things you take on"]), (61, ["", "2,500 euros", "worldwide"]), (68, ["holiday"]),
            (88, ["", "", "if locked to"]), (95, ["Bicycles", "900 euros"]), (102, ["", "", "something"]))));

    [Fact]
    public void Items_of_a_list_whose_marks_are_drawn_stay_apart() => Assert.Equal(
        [
            "Phones that you drop, unless you have added accidental damage", "Theft through a door or window that was left open",
            "Anything in a flat that has been empty for more than forty-five days in a row or in an Old Shed without a lock",
        ],
        Read(Samples.PdfLines(
            (0, ["Phones that you drop, unless you have added accidental damage"]),
            (14, ["Theft through a door or window that was left open"]),
            (28, ["Anything in a flat that has been empty for more than forty-five days in a row or in an"]),
            (42, ["Old Shed without a lock"]))));

    [Fact]
    public void Two_columns_whose_lines_stand_at_other_heights_are_read_one_after_the_other_and_the_table_below_whole() => Assert.Equal(
        [
            "A small service takes an hour, and you can wait for it in the shop next door.",
            "For a large one we keep your bicycle for two days, so please bring a lock that can stay with us here. "
            + "We also mend bags and lights.",
            "You pay by card or in cash when you collect it. If something breaks again within half a year, we repair it once more "
            + "for nothing, but not if you have had an accident.",
            "Service: Small; Hours: 1; Price: 49 euros", "Service: Large; Hours: 16; Price: 95 euros",
        ],
        Read(Samples.PdfLines(
            (0, ["A small service takes an hour, and you can wait for"]), (7, ["", "", "You pay by card or in cash when you collect it."]),
            (14, ["it in the shop next door."]), (21, ["", "", "If something breaks again within half a"]),
            (28, ["For a large one we keep your bicycle for two days,"]), (35, ["", "", "year, we repair it once more for nothing,"]),
            (42, ["so please bring a lock that can stay with us here."]), (49, ["", "", "but not if you have had"]),
            (56, ["We also mend bags and lights."]), (63, ["", "", "an accident."]),
            (100, ["Service", "Hours", "Price"]), (114, ["Small", "1", "49 euros"]), (128, ["Large", "16", "95 euros"]))));

    [Fact]
    public void A_column_has_its_own_headings_and_tables_beside_the_lines_of_the_other()
    {
        string[] hall =
        [
            "The hall has eighty chairs, ten tables and", "a kitchen. On the day of your party you",
            "may come in from two o'clock to decorate it.", "Please sweep the floor when you leave,",
            "wipe the tables, take your rubbish with", "you, and bring the key back to the office", "on the morning after the party.",
        ];
        string[] cancelling =
        [
            "Up to six weeks before the date you pay", "nothing. After that half of the hire is due,",
            "and in the last week all of it. Tell us in", "writing, please, and do not forget to say",
            "which day you had booked with us, for we", "have two halls of the same name in town,",
            "and neither of them is free very often in", "the months before Christmas.",
        ];
        string[][] prices =
        [
            ["Day", "Monday", "Friday", "Sunday"], ["Hours", "4", "5", "8"], ["Price", "90 euros", "120 euros", "150 euros"],
        ];
        Assert.Equal(
            [
                string.Join(' ', hall), "Day: Monday; Hours: 4; Price: 90 euros", "Day: Friday; Hours: 5; Price: 120 euros",
                "Day: Sunday; Hours: 8; Price: 150 euros", "Calling it off", string.Join(' ', cancelling),
            ],
            Read(Samples.PdfTexts(
            [
                .. Column(60, 0, hall), .. prices.SelectMany((column, i) => Column(60 + (65 * i), 112, column)),
                (290, 31, 16, "Calling it off"), .. Column(290, 56, cancelling),
            ])));

        static IEnumerable<(double, double, double, string)> Column(double left, double top, string[] texts) =>
            texts.Select((text, i) => (left, top + (14 * i), 11.0, text));
    }

    /// <param name="space">The gap between the words of one row, which is wide in justified text.</param>
    [Theory, InlineData(" "), InlineData("      ")]
    public void Three_columns_are_read_one_after_the_other(string space)
    {
        string[] places = ["harbor", "garden", "museum"], gates = ["red", "blue", "old", "new", "north", "south", "east", "west"];
        var lines = places.Index().SelectMany(_ => gates.Index(), (place, gate) =>
            (40.0 + (180 * place.Index), 11.0 * gate.Index, 9.0, Text: gate.Index == 3
                ? string.Join(space, "the", place.Item, "stays", "shut")
                : $"the {place.Item} opens its {gate.Item} gate and then")).ToArray();
        Assert.Equal(string.Join(' ', lines.Select(l => l.Text.Replace(space, " "))), string.Join(' ', Read(Samples.PdfTexts(lines))));
    }

    private static IEnumerable<string> Read(byte[] pdf)
    {
        var document = DocumentReader.Read("a.pdf", pdf);
        return document.Blocks.Select(b => document.CleanText.Substring(b.Start, b.Length));
    }
}
