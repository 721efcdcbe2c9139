using MiniMilvus.Core.Errors;

namespace MiniMilvus.Proxy.Tests.Import;

public sealed class TextNumbersTests
{
    private const string Fields = "n:Int64? x:Double? y:Float? b:Int8? ns:Array/Int64? xs:Array/Double? v:FloatVector? $meta";

    [Theory]
    [InlineData("Int16")]
    [InlineData("Int32")]
    [InlineData("Int64")]
    [InlineData("Float")]
    [InlineData("Double")]
    public async Task Thousands_are_rejected_in_every_format_until_the_option_decides(string type)
    {
        foreach (var (cell, mark, otherMark) in new[] { ("12.000", ".", ","), ("12,000", ",", ".") })
        {
            var files = ",;\t|".Select(s => ("a.csv", $"c{s}d\n\"{cell}\"{s}")).Append(("a.json", $$"""{"c": "{{cell}}"}"""));
            foreach (var (name, text) in files)
            {
                var fields = $"c:{type} d:Bool?";
                await AssertRejectedAsync(new ImportReader(fields).ReadAsync(name, text), $"'c': the number '{cell}' is ambiguous");
                Assert.Equal(["c=12"], await WithMark(fields, mark).ReadAsync(name, text));
                Assert.Equal(["c=12000"], await WithMark(fields, otherMark).ReadAsync(name, text));
            }
        }
    }

    [Theory]
    [InlineData("n;x\n12.000;0.5", "'12.000' is ambiguous")]
    [InlineData("n;x\n1;1.234", "'1.234' is ambiguous")]
    [InlineData("x,y\n1.250,0.5\n980,1", "'1.250' is ambiguous")]
    [InlineData("x;xs\n1.234;[0.5]", "'1.234' is ambiguous")]
    [InlineData("x,n\n\"1,234.5\",\"1,200\"", "'1,200' is ambiguous")]
    [InlineData("n\n\u221212.000", "'\u221212.000' is ambiguous")]
    [InlineData("n;x\n1.200,5;1", "found '1.200,5'")]
    [InlineData("b\n1 200", "found '1 200'")]
    [InlineData("n;ns\n1;[12.000]", "'12.000' is ambiguous")]
    [InlineData("n;ns\n1;['12.000']", "'12.000' is ambiguous")]
    [InlineData("n;xs\n1;[1.250 980]", "'1.250' is ambiguous")]
    [InlineData("n;ns\n1;[12,000]", "'[12,000]'")]
    [InlineData("n;ns\n1;[1,200, 980]", "'[1,200, 980]'")]
    [InlineData("n;xs\n1;[0,5, 1,5]", "'[0,5, 1,5]'")]
    [InlineData("n;v\n1;[12 000]", "'[12 000]'")]
    [InlineData("n;v\n1;[1,200, 3]", "'[1,200, 3]'")]
    public Task Doubtful_cell_is_rejected_and_quoted_as_it_is_in_the_file(string text, string message) =>
        AssertRejectedAsync(new ImportReader(Fields).ReadAsync("a.csv", text), message);

    [Theory]
    [InlineData("n\n12.000\n0.000", "n=12", "n=0")]
    [InlineData("x\n12.000\n1.500", "x=12", "x=1.5")]
    [InlineData("x\n1.125\n980", "x=1.125", "x=980")]
    [InlineData("x\ty\n1.250\t0.500", "x=1.25 y=0.5")]
    [InlineData("n;xs\n1;[0.5,0.25, 2]", "n=1 xs=[0.5,0.25,2]")]
    [InlineData("x;xs;v\n0,5;[1.125, 2];[1.000, 2]", "x=0.5 xs=[1.125,2] v=[1,2]")]
    [InlineData("n;other\n12\u2009000;12.000", "n=12000 $meta={\"other\":\"12.000\"}")]
    public async Task Number_is_read_if_the_file_shows_its_meaning(string text, params string[] rows) =>
        Assert.Equal(rows, await new ImportReader(Fields).ReadAsync("a.csv", text));

    [Fact]
    public async Task Nested_numbers_in_text_are_checked()
    {
        await AssertRejectedAsync(new ImportReader(Fields).ReadAsync("a.json", """{"ns": ["12.000"]}"""), "ambiguous");
        await AssertRejectedAsync(
            new ImportReader("s:ArrayOfStruct").ReadAsync("a.tsv", "s\n[{'page': 12.000, 'v': [1, 2]}]"), "ambiguous");
    }

    [Fact]
    public async Task Option_must_be_a_decimal_mark_that_fits_the_file()
    {
        await AssertRejectedAsync(WithMark(Fields, ",").ReadAsync("a.csv", "x\n1.250\n0.5"), "option 'decimal', found '0.5'");
        await AssertRejectedAsync(WithMark(Fields, ";").ReadAsync("a.csv", "x\n1"), "option decimal: expected");
    }

    private static ImportReader WithMark(string fields, string mark) => new(fields, KeyValuePair.Create("decimal", mark));

    private static async Task AssertRejectedAsync(Task read, string message) =>
        Assert.Contains(message, (await Assert.ThrowsAsync<MiniMilvusException>(() => read)).Message, StringComparison.Ordinal);
}
