using System.Runtime.InteropServices;
using MiniMilvus.Core.Errors;
using ParquetSharp;
using ParquetSharp.Schema;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>Parquet's levels, pages and sizes, in files written here with the library that pyarrow uses.</summary>
public sealed class ParquetLayoutTests
{
    [Fact]
    public async Task Lists_that_cross_read_buffers_keep_their_elements_and_nulls()
    {
        var random = new Random(1);
        var lists = Enumerable.Range(0, 300).Select(_ => random.Next(10) == 0 ? null : Enumerable.Range(0, random.Next(4) * random.Next(90))
            .Select(_ => random.Next(100) == 0 ? (long?)null : random.Next(1000)).ToArray()).ToArray();
        Assert.Equal(
            lists.Select(list => list is null ? "" : $"c={System.Text.Json.JsonSerializer.Serialize(list)}"),
            await new ImportReader("c:Json?").ReadAsync(("a.parquet", Save(new Column<long?[]>("c"), lists))));
    }

    [Theory]
    [InlineData("bare", "c=[1,2]", "c=[]", "c=[3]")]
    [InlineData("two-level", "c=[1,2]", "c=[]", "c=[3]")]
    [InlineData("array", "c=[{\"x\":1},{\"x\":2}]", "c=[]", "c=[{\"x\":3}]")]
    public async Task Lists_of_older_writers_are_read(string layout, params string[] expected)
    {
        Node column = layout switch
        {
            "bare" => Leaf("c", Repetition.Repeated),
            "two-level" => new GroupNode("c", Repetition.Required, [Leaf("x", Repetition.Repeated)], LogicalType.List()),
            _ => new GroupNode("c", Repetition.Required,
                [new GroupNode("array", Repetition.Repeated, [Leaf("x", Repetition.Required)])], LogicalType.List()),
        };
        var file = Save(column, writer => ((ColumnWriter<int>)writer).WriteBatch(4, [1, 1, 0, 1], [0, 1, 0, 0], [1, 2, 3]));
        Assert.Equal(expected, await new ImportReader("c:Json").ReadAsync(("a.parquet", file)));

        static Node Leaf(string name, Repetition repetition) => new PrimitiveNode(name, repetition, LogicalType.None(), PhysicalType.Int32);
    }

    [Fact]
    public async Task List_with_a_newer_annotation_such_as_vector_is_read_as_a_list()
    {
        var file = AnnotatedAsVector(convertedType: "1506");
        Assert.Equal(["c=[1,0.5]"], await new ImportReader("c:FloatVector").ReadAsync(("a.parquet", file)));
    }

    [Fact]
    public async Task Other_group_with_a_newer_annotation_is_rejected_by_name()
    {
        var file = AnnotatedAsVector(convertedType: "1502");
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => new ImportReader("c:FloatVector").ReadAsync(("a.parquet", file)));
        Assert.StartsWith("column 'c': expected a supported type", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Chunk_is_bounded_by_decoded_size_when_a_dictionary_makes_the_file_small()
    {
        var file = Save(new Column<string>("c"), Enumerable.Repeat(new string('x', 50_000), 400).ToArray());
        await using var source = await new ImportReader("c:VarChar").OpenAsync(("a.parquet", file));
        Assert.InRange((await source.ReadAsync(default))!.Rows, 1, 100);
    }

    [Fact]
    public async Task Row_that_decodes_to_more_than_the_limit_is_rejected()
    {
        var file = Save(new Column<bool?[]>("c"), new bool?[2_200_000]);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => new ImportReader("c:Json").ReadAsync(("a.parquet", file)));
        Assert.StartsWith("row 1, 'c': expected a row of at most 67108864 bytes", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Column_in_another_letter_case_fills_its_field_and_a_struct_fills_the_dynamic_field()
    {
        Assert.Equal(["id=5"], await new ImportReader("id:Int64").ReadAsync(("a.parquet", Save(new Column<long>("ID"), 5L))));
        var meta = new GroupNode("$meta", Repetition.Required,
            [new PrimitiveNode("k", Repetition.Required, LogicalType.None(), PhysicalType.Int32)]);
        var file = Save(meta, writer => ((ColumnWriter<int>)writer).WriteBatch([4]));
        Assert.Equal(["$meta={\"k\":4}"], await new ImportReader("id:Int64? $meta").ReadAsync(("a.parquet", file)));
    }

    [Fact]
    public async Task Json_column_holds_documents_even_if_they_are_strings_or_null()
    {
        var file = Save(new Column<string>("c", LogicalType.Json()), "\"123\"", "\"[1]\"", "null", "123");
        Assert.Equal(["c=\"123\"", "c=\"[1]\"", "c=null", "c=123"], await new ImportReader("c:Json").ReadAsync(("a.parquet", file)));
    }

    [Fact]
    public async Task Null_member_of_a_struct_adds_no_dynamic_key()
    {
        var meta = new GroupNode("$meta", Repetition.Required,
            [new PrimitiveNode("k", Repetition.Optional, LogicalType.None(), PhysicalType.Int32)]);
        var file = Save(meta, writer => ((ColumnWriter<int>)writer).WriteBatch(2, [1, 0], [0, 0], [4]));
        Assert.Equal(["$meta={\"k\":4}", ""], await new ImportReader("id:Int64? $meta").ReadAsync(("a.parquet", file)));
    }

    [Fact]
    public async Task Page_without_entries_does_not_end_its_column()
    {
        using var settings = new WriterPropertiesBuilder().DisableDictionary().DisableStatistics().DataPagesize(1).WriteBatchSize(1);
        var column = new Column<int>("c").CreateSchemaNode();
        var file = Save(column, writer => ((ColumnWriter<int>)writer).WriteBatch([7, 8, 9]), settings);

        // The library writes no such page. In Thrift, the first page's count goes from 1 to 0, and the footer's counts from 3 to 2.
        var text = System.Text.Encoding.Latin1.GetString(file).Replace("\u0016\u0006", "\u0016\u0004", StringComparison.Ordinal);
        file = System.Text.Encoding.Latin1.GetBytes(text);
        file[file.AsSpan().IndexOf<byte>([0x2C, 0x15, 0x02]) + 2] = 0;

        Assert.Equal(["c=8", "c=9"], await new ImportReader("c:Int32").ReadAsync(("a.parquet", file)));
    }

    [Theory]
    [InlineData(new[] { 1, 5 }, "c=[1:1,5:2]")]
    [InlineData(new[] { 5, 1 }, "c=[1:2,5:1]")]
    [InlineData(new[] { 5, 5 }, null)]
    [InlineData(new[] { -1, 5 }, null)]
    public async Task Map_of_numbers_is_a_sparse_vector_if_its_keys_are_distinct_indices(int[] keys, string? expected)
    {
        Node[] parts = [new Column<int>("key").CreateSchemaNode(), new Column<float>("value").CreateSchemaNode()];
        var map = new GroupNode("c", Repetition.Required, [new GroupNode("key_value", Repetition.Repeated, parts)], LogicalType.Map());
        var file = Save(map, writer =>
        {
            (writer as ColumnWriter<int>)?.WriteBatch(2, [1, 1], [0, 1], keys);
            (writer as ColumnWriter<float>)?.WriteBatch(2, [1, 1], [0, 1], [1f, 2f]);
        });
        var read = new ImportReader("c:SparseFloatVector").ReadAsync(("a.parquet", file));
        if (expected is null)
        {
            await Assert.ThrowsAsync<MiniMilvusException>(() => read);
        }
        else
        {
            Assert.Equal([expected], await read);
        }
    }

    internal static byte[] Save<T>(Column<T> column, params T?[] values) => Save(column.CreateSchemaNode(), writer =>
    {
        using var logical = writer.LogicalWriter<T>();
        logical.WriteBatch(values!);
    });

    /// <summary>The library has no .NET type for enums, so this writes the physical values: one string and one null.</summary>
    internal static byte[] SaveEnum(string value)
    {
        var bytes = GC.AllocateArray<byte>(value.Length, pinned: true);
        System.Text.Encoding.ASCII.GetBytes(value, bytes);
        var file = Save(new PrimitiveNode("enum", Repetition.Optional, LogicalType.Enum(), PhysicalType.ByteArray), writer =>
            ((ColumnWriter<ByteArray>)writer).WriteBatch(
                2, [1, 0], [0, 0], [new ByteArray(Marshal.UnsafeAddrOfPinnedArrayElement(bytes, 0), bytes.Length)]));
        GC.KeepAlive(bytes);
        return file;
    }

    /// <summary>In the footer, the logical type 3 (a list) becomes the type 20 of length 2, after the converted type.</summary>
    private static byte[] AnnotatedAsVector(string convertedType)
    {
        var plain = Save(new Column<float[]>("c"), new float[][] { [1, 0.5f] });
        var list = Convert.FromHexString("15064c3c00");
        var vector = Convert.FromHexString($"{convertedType}4c0c28150400");
        var at = plain.AsSpan().IndexOf(list);
        var footerLength = BitConverter.ToInt32(plain, plain.Length - 8) + vector.Length - list.Length;
        return [.. plain[..at], .. vector, .. plain[(at + list.Length)..^8], .. BitConverter.GetBytes(footerLength), .. "PAR1"u8];
    }

    private static byte[] Save(Node column, Action<ColumnWriter> write, WriterPropertiesBuilder? settings = null)
    {
        using var file = new MemoryStream();
        using var properties = settings?.Build() ?? WriterProperties.GetDefaultWriterProperties();
        using var output = new ParquetSharp.IO.ManagedOutputStream(file, leaveOpen: true);
        using var writer = new ParquetFileWriter(output, new GroupNode("schema", Repetition.Required, [column]), properties);
        using (var group = writer.AppendRowGroup())
        {
            for (var leaf = 0; leaf < writer.Schema.NumColumns; leaf++)
            {
                using var values = group.NextColumn();
                write(values);
            }
        }

        writer.Close();
        return file.ToArray();
    }
}
