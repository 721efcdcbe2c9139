using System.Text;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Proxy.Tests.Import;

public sealed class CsvRowsTests
{
    private static readonly ImportReader s_reader = new("id:Int64 price:Double? name:VarChar? $meta");

    [Theory]
    [InlineData("a.csv", "id,price,name\n1,1234.5,a b\n2,-7.125,c")]
    [InlineData("a.CSV", "ID,Price , NAME\r1,1234.5,a b\r2,-7.125,c\r")]
    [InlineData("a.tsv", "id\tprice\tname\r\n1\t1234.5\ta b\r\n2\t-7.125\tc\r\n")]
    [InlineData("a.csv", "Prices \"Q1\" 2024,,\n,,\nid,price,name\n1,1234.5,a b\n,,\n2,-7.125,c\n \n")]
    [InlineData("a.csv", "Name;Export, by id\nDate;2024-01-02\n\nId;Price;Name\n1;1234,5;a b\n2;-7,125;c")]
    [InlineData("a.csv", "sep=;\nid;price;name;\n1;1.234,5;a b;\n2,0;\u22127,125;c;")]
    [InlineData("a.csv", "id;price;name\n1;1\u00A0234,5;a b\n2;-7,125;c")]
    [InlineData("a.csv", "id,price,name\n1,\"1,234.5\",a b\n2,-7.125,c")]
    [InlineData("a.csv", "id, price, name\n1, 1.2345E+03, \"a b\"\n2, -7.125, c")]
    [InlineData("a.csv", "\uFEFF\"name\"|\"price\"|\"id\"\n\"a b\"|\"1234.5\"|\"1\"\n\"c\"|\"-7.125\"|\"2\"")]
    public async Task Variant_gives_the_rows_of_the_clean_file(string name, string text) =>
        Assert.Equal(["id=1 price=1234.5 name='a b'", "id=2 price=-7.125 name='c'"], await s_reader.ReadAsync(name, text));

    [Theory]
    [InlineData("id;price\n1;1,234\n2;5", "line 2, 'price': the number '1,234' is ambiguous", "write 1,2340 or 1234")]
    [InlineData("id;price\n1;1,234\n2;0,5\n3;0.5", "line 2, 'price': the number '1,234' is ambiguous")]
    [InlineData("id;price\n1;1.234\n2;0,5", "line 2, 'price': the number '1.234' is ambiguous")]
    [InlineData("id;price\n1.000;1", "line 2, 'id': the number '1.000' is ambiguous")]
    [InlineData("id,price\n1,\"1,234\"", "line 2, 'price': the number '1,234' is ambiguous")]
    [InlineData("id;price\n1;1,234,5", "line 2, row 1, 'price': expected a value of type Double, found '1,234,5'")]
    [InlineData("id,price\n1.23457E+17,1", "line 2, row 1, 'id': expected a value of type Int64, found '1.23457E+17'")]
    [InlineData("Title\nid,price\n\n1,NaN", "line 4, row 1, 'price': expected a value of type Double, found 'NaN'")]
    [InlineData("id,price\n1,2\nTotal,2", "line 3, row 2, 'id'", "found 'Total'")]
    [InlineData("1,2.5\nid,price\n2,3", "line 1 is above the header in line 2", "'1,2.5'", "remove it")]
    [InlineData("Id,ID\n1,2", "line 1: expected the field 'id' once, found 'Id' and 'ID'")]
    [InlineData("price\n1", "row 1: expected a value for the field 'id' of type Int64")]
    [InlineData("id,name\n1,\"a\n2,b", "line 2: expected a value with quotes to be enclosed")]
    [InlineData("id,name\n1,\"a\"b", "line 2: expected a value with quotes to be enclosed")]
    [InlineData("id,x,$meta\n1,a,\"{\"\"x\"\":1}\"", "line 2, row 1: expected each key once, found 'x' twice")]
    [InlineData("id,name\n1,a\n```", "line 3, row 2: expected 2 values as in the header, found 1: '```'")]
    [InlineData("", "expected a header with the names of fields (id, price, name), found an empty file")]
    public async Task Ambiguous_or_wrong_file_is_rejected_with_line_and_value(string text, params string[] parts)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => s_reader.ReadAsync("a.csv", text));
        Assert.All(parts, part => Assert.Contains(part, error.Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("[1,2,3]", "expected dim 2, found 3 numbers; the cell is '[1,2,3]'")]
    [InlineData("[1]", "expected dim 2, found 1 numbers; the cell is '[1]'")]
    [InlineData("[1,2]3", "expected the end at character 6")]
    public async Task Cell_that_is_not_exactly_one_vector_is_rejected(string cell, string part)
    {
        var reader = new ImportReader("id:Int64 v:FloatVector");
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => reader.ReadAsync("a.csv", $"id,v\n1,\"{cell}\""));
        Assert.Contains(part, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("id;price\n1;1,234\n2;0,5", "id=1 price=1.234", "id=2 price=0.5")]
    [InlineData("id,price\n1,1.234", "id=1 price=1.234")]
    [InlineData("id,name\n1,\"\"\n2,\n\"3\",\"\"\n4, a ", "id=1 name=''", "id=2", "id=3 name=''", "id=4 name=' a '")]
    [InlineData("id,name,Name,\n1,a,b,", "id=1 name='a' $meta={\"Name\":\"b\"}")]
    [InlineData("id\tname\n1\t5\" disk", "id=1 name='5\" disk'")]
    public async Task Cell_is_read_in_the_context_of_its_file(string text, params string[] rows) =>
        Assert.Equal(rows, await s_reader.ReadAsync("a.csv", text));

    [Fact]
    public async Task Evidence_for_decimal_commas_counts_across_chunks()
    {
        var rows = await s_reader.ReadAsync("a.csv", $"id;price\n{string.Concat(Enumerable.Repeat("1;1,234\n", 17_000))}2;0,5");
        Assert.Equal(("id=1 price=1.234", 17_001), (rows[0], rows.Count));
    }

    [Fact]
    public async Task Letter_case_does_not_choose_between_fields_or_match_a_generated_key()
    {
        var twins = new ImportReader("ab:Int64? AB:Int64?");
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => twins.ReadAsync("a.csv", "Ab\n1"));
        Assert.Contains("'Ab' matches the fields 'ab' and 'AB'", error.Message, StringComparison.Ordinal);

        var schema = ImportReader.Schema("id:Int64 n:Int64 $meta");
        schema.Fields[0].AutoID = true;
        Assert.Equal(["n=2 $meta={\"ID\":\"1\"}"], await new ImportReader(schema).ReadAsync("a.csv", "ID,N\n1,2"));
    }

    [Theory]
    [InlineData("id,name\n1,Zürich", "line 2, row 1, 'name': expected text in UTF-8")]
    [InlineData("id,größe\n1,2", "line 1: expected text in UTF-8")]
    public async Task Legacy_encoding_is_rejected_not_guessed(string text, string message)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => s_reader.ReadAsync(("a.csv", Encoding.Latin1.GetBytes(text))));
        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("[", "0,", 1_100_000, "0]", "at most 1048576 elements")]
    [InlineData("[", "(),", 1_100_000, "0]", "1048576 elements")]
    [InlineData("", "(", 100_000, "", "at most 64 levels")]
    [Trait("Speed", "Slow")]
    public async Task Oversized_or_too_deep_cell_is_rejected(string start, string repeated, int times, string end, string message)
    {
        var text = $"c\n\"{start}{string.Concat(Enumerable.Repeat(repeated, times))}{end}\"";
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => new ImportReader("c:Array/Int64").ReadAsync("a.csv", text));
        Assert.Contains(message, error.Message, StringComparison.Ordinal);
    }

    /// <param name="expected">Null if the cell must be rejected.</param>
    [Theory]
    [InlineData("FloatVector", "[ 1.e-01 -2.   ]", "[0.1,-2]")]
    [InlineData("FloatVector", "(np.float32(1.5), np.int64(2))", "[1.5,2]")]
    [InlineData("FloatVector", "[0.1 ... 0.2]", null)]
    [InlineData("FloatVector", "[1, 2] 3", null)]
    [InlineData("FloatVector", "[nan, 1]", null)]
    [InlineData("Array/Double", "[0,5 1,5]", null)]
    [InlineData("Float16Vector", "ADwAOA==", "[1,0.5]")]
    [InlineData("Array/VarChar", @"['a\n\x01\U0001F600\\' ""b""]", "['a\n\u0001😀\\','b']")]
    [InlineData("Array/VarChar", @"[a b, x\y, 'NULL', '']", @"['a b','x\y','NULL','']")]
    [InlineData("Array/VarChar", "[a, NULL]", null)]
    [InlineData("Array/VarChar", "['a' ... 'z']", null)]
    [InlineData("Array/Bool", "[True, false]", "[True,False]")]
    [InlineData("Array/Int8", "[127.0, 128]", null)]
    [InlineData("SparseFloatVector", "{5: 0.5, 1: 2}", "[1:2,5:0.5]")]
    [InlineData("SparseFloatVector", "{5=0.5}", "[5:0.5]")]
    [InlineData("Json", "{'a': None, 'b': (True, 18446744073709551611)}", "{\"a\":null,\"b\":[true,18446744073709551611]}")]
    [InlineData("Json", "{'a': word}", null)]
    [InlineData("Json", "\"12\"", "\"12\"")]
    [InlineData("ArrayOfStruct", "[{\"page\": 7, \"v\": [1, 2]}]", "[7]&[[1,2]]")]
    [InlineData("ArrayOfStruct", "[{'v': [1.0, 2.0], 'page': 7}]", "[7]&[[1,2]]")]
    [InlineData("ArrayOfStruct", "[{'page': 7, 'page': 8}]", null)]
    [InlineData("Float", "1e39", null)]
    [InlineData("Timestamptz", "2024-01-02", "2024-01-02T00:00:00Z")]
    [InlineData("Timestamptz", "2024-01-02 03:04", "2024-01-02T03:04:00Z")]
    [InlineData("Timestamptz", "2024-01-02T03:04:05.000006000Z", "2024-01-02T03:04:05.000006Z")]
    [InlineData("Timestamptz", "2024-01-02T03:04:05.0000061Z", "2024-01-02T03:04:05.000006Z")]
    [InlineData("Timestamptz", "01/02/2024", null)]
    [InlineData("Timestamptz", "1704164645", null)]
    [InlineData("Geometry", "POINT (1)", null)]
    public async Task Cell_is_stored_exactly_or_rejected(string type, string cell, string? expected)
    {
        var read = new ImportReader($"c:{type}").ReadAsync("a.csv", $"c\n\"{cell.Replace("\"", "\"\"", StringComparison.Ordinal)}\"");
        if (expected is null)
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => read);
            Assert.StartsWith("line 2, row 1, 'c': expected", error.Message, StringComparison.Ordinal);
        }
        else
        {
            Assert.Equal([$"c={expected}"], await read);
        }
    }
}
