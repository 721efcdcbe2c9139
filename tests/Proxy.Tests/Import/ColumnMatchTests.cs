using MiniMilvus.Core.Errors;
using ParquetSharp;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>Where each column of a file, or of its folders, is stored.</summary>
public sealed class ColumnMatchTests
{
    public static TheoryData<string> Formats => ["csv", "json", "npy", "parquet", "folder"];

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Column_without_a_field_goes_to_the_dynamic_field(string format) => Assert.Equal(
        ["id=1 $meta={\"note\":\"x\"}"], await new ImportReader("id:Int64 $meta").ReadAsync(Files(format, "note")));

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Column_without_a_field_fails_if_there_is_no_dynamic_field(string format)
    {
        await AssertFailsAsync(new ImportReader("id:Int64").ReadAsync(Files(format, "note")), "found 'note'", "'skip_columns'");
        await AssertFailsAsync(new ImportReader("id:Int64").ReadAsync(Files(format, "$meta")), "found '$meta'", "'skip_columns'");
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Column_that_the_option_names_is_skipped_and_listed(string format)
    {
        foreach (var fields in new[] { "id:Int64", "id:Int64 $meta", "id:Int64 note:VarChar?" })
        {
            var reader = new ImportReader(fields, KeyValuePair.Create("skip_columns", "other, note"));
            Assert.Equal(["id=1"], await reader.ReadAsync(Files(format, "note")));
            await using var source = await reader.OpenAsync(Files(format, "note"));
            Assert.Equal(["note"], (await source.ReadAsync(default))!.Skipped);
        }
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Partition_of_an_export_needs_its_field(string format)
    {
        var files = Files(format, "$partition");
        await AssertFailsAsync(new ImportReader("id:Int64 $meta").ReadAsync(files), "'minimilvus import'", "'skip_columns'");
        Assert.Equal(["id=1 $partition='x'"], await new ImportReader("id:Int64 $partition:VarChar?").ReadAsync(files));
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Fields_without_a_column_are_listed(string format)
    {
        var reader = new ImportReader("id:Int64 note:VarChar? year:Int64? $partition:VarChar? $meta");
        await using var source = await reader.OpenAsync(Files(format, "note"));
        Assert.Equal(["year"], (await source.ReadAsync(default))!.Unfilled);
    }

    [Theory]
    [MemberData(nameof(Formats))]
    public async Task Index_of_pandas_is_skipped(string format)
    {
        Assert.Equal(["id=1"], await new ImportReader("id:Int64").ReadAsync(Files(format, "__index_level_0__")));

        // An export in JSON has the dynamic keys among the fields, whatever their names.
        Assert.Equal(
            [format == "json" ? "id=1 $meta={\"__index_level_0__\":\"x\"}" : "id=1"],
            await new ImportReader("id:Int64 $meta").ReadAsync(Files(format, "__index_level_0__")));
    }

    [Theory]
    [InlineData("NULL", "id=1")]
    [InlineData("__HIVE_DEFAULT_PARTITION__", "id=1 tenant='NULL'")]
    public async Task Option_says_whether_a_folder_named_null_is_a_string(string nullKey, string row)
    {
        var reader = new ImportReader("id:Int64 tenant:VarChar?", KeyValuePair.Create("nullkey", nullKey));
        Assert.Equal([row], await reader.ReadAsync("tenant=NULL/a.csv", "id\n1"));
    }

    [Theory]
    [InlineData("a.csv", ",,id,\n0,0,1,", "", "id=1")]
    [InlineData("a.csv", "id,,\"Price, net\"\n1,a,2", "$column2,Price, net", "id=1")]
    [InlineData("a.csv", "id,$partition,a,b\n1,,,\"\"", "", "id=1 $meta={\"b\":\"\"}")]
    [InlineData("a.json", """{"id": 1, "$partition": null, "a": null}""", "", "id=1 $meta={\"a\":null}")]
    [InlineData("out/Tenant=a%2Fb+%C3%BC%3D/n=-7/a=1.csv", "id\n1", "", "id=1 tenant='a/b+ü=' n=-7")]
    [InlineData("tenant=__HIVE_DEFAULT_PARTITION__/n=NULL/x=__HIVE_DEFAULT_PARTITION__/a.csv", "id\n1", "", "id=1")]
    [InlineData("tenant=/a%20b=07/a.json", """{"id": 1, "$meta": {"c": 1}}""", "", "id=1 tenant='' $meta={\"c\":1,\"a b\":\"07\"}")]
    [InlineData("n=07/x=2/a.json", """{"id": 1, "n": 7, "x": 2.0} {"id": 2}""", "",
        "id=1 n=7 $meta={\"x\":2.0}", "id=2 n=7 $meta={\"x\":\"2\"}")]
    [InlineData("at=2024-01-02 03%3A04%3A05/a.csv", "id,at\n1,2024-01-02T03:04:05Z", "", "id=1 at=2024-01-02T03:04:05Z")]
    public async Task Columns_and_folders_fill_their_fields(string path, string text, string skipped, params string[] rows)
    {
        var reader = new ImportReader(
            "id:Int64 tenant:VarChar? n:Int8? at:Timestamptz? $meta", KeyValuePair.Create("skip_columns", skipped));
        Assert.Equal(rows, await reader.ReadAsync(path, text));
    }

    [Theory]
    [InlineData("a.csv", "id,\n1,\n2,a", "row 2, '$column2': found 'a' in a column without a name")]
    [InlineData("tenant=a/a.csv", "id,tenant\n1,a\n2,b", "row 2, 'tenant': expected the value of the folder 'tenant=a', found 'b'")]
    [InlineData("tenant=a/a.csv", "id,tenant\n1,", "expected the value of the folder 'tenant=a', found null")]
    [InlineData("x=1/a.json", """{"id": 1, "$meta": {"x": 2}}""", "expected the value of the folder 'x=1', found 2")]
    [InlineData("tenant=NULL/a.csv", "id\n1", "folder 'tenant=NULL': NULL is ambiguous; set the option 'nullkey'")]
    [InlineData("n=300/a.csv", "id\n1", "folder 'n=300': expected a value of type Int8")]
    [InlineData("n=1/N=2/a.csv", "id\n1", "folder 'N=2': expected one value for 'N'")]
    [InlineData("id=NULL/a.csv", "n\n1", "folder 'id=NULL': expected a value of type Int64, found null")]
    public async Task Value_that_would_be_lost_fails(string path, string text, string message) =>
        await AssertFailsAsync(new ImportReader("id:Int64 tenant:VarChar? n:Int8? $meta").ReadAsync(path, text), message);

    [Fact]
    public async Task Value_that_the_dynamic_field_cannot_hold_fails_with_its_column_and_type()
    {
        var file = ParquetLayoutTests.Save(new Column<double>("score"), double.NaN);
        await AssertFailsAsync(
            new ImportReader("id:Int64? $meta").ReadAsync(("a.parquet", file)), "row 1, 'score'", "'skip_columns'", "the type double");
    }

    private static async Task AssertFailsAsync(Task read, params string[] parts)
    {
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => read);
        Assert.All(parts, part => Assert.Contains(part, error.Message, StringComparison.Ordinal));
    }

    /// <summary>One row, with the id 1 and "x" in the column.</summary>
    private static (string Name, byte[] Bytes)[] Files(string format, string column) => format switch
    {
        "csv" => [("a.csv", System.Text.Encoding.UTF8.GetBytes($"id,{column}\n1,x"))],
        "json" => [("a.json", System.Text.Encoding.UTF8.GetBytes($$"""{"id": 1, "{{column}}": "x"}"""))],
        "npy" => [("id.npy", ImportReader.Numpy("<i8", "1,", 1L)), ($"{column}.npy", ImportReader.Numpy("<U1", "1,", (int)'x'))],
        "parquet" => [("a.parquet", Parquet(column))],
        _ => [($"out/{column}=x/a.csv", "id\n1"u8.ToArray())],
    };

    private static byte[] Parquet(string column)
    {
        using var file = new MemoryStream();
        using var writer = new ParquetFileWriter(file, [new Column<long>("id"), new Column<string>(column)], leaveOpen: true);
        using (var group = writer.AppendRowGroup())
        {
            using var ids = group.NextColumn().LogicalWriter<long>();
            ids.WriteBatch([1]);
            using var texts = group.NextColumn().LogicalWriter<string>();
            texts.WriteBatch(["x"]);
        }

        writer.Close();
        return file.ToArray();
    }
}
