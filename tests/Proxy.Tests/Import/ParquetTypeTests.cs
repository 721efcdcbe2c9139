using MiniMilvus.Core.Errors;

namespace MiniMilvus.Proxy.Tests.Import;

/// <summary>Every Parquet type against every field type. The columns are defined in Files/generate.py.</summary>
public sealed class ParquetTypeTests
{
    private static readonly string[] s_fieldTypes =
    [
        "Bool", "Int8", "Int16", "Int32", "Int64", "Float", "Double", "VarChar", "Json", "Timestamptz", "Geometry", "Array/Bool",
        "Array/Int64", "Array/Double", "Array/VarChar", "FloatVector", "Float16Vector", "Bfloat16Vector", "Int8Vector", "BinaryVector",
        "SparseFloatVector", "ArrayOfStruct",
    ];

    private const string Floats = "FloatVector Float16Vector Bfloat16Vector Array/Double Json";

    /// <param name="accepted">"Field types=stored value". Every other field type must reject the column.</param>
    [Theory]
    [InlineData("bool", "boolean", "Bool=True", "Json=true")]
    [InlineData("int8", "int8", "Int8 Int16 Int32 Int64 Float Double Json=-128")]
    [InlineData("int16", "int16", "Int16 Int32 Int64 Float Double Json=-300")]
    [InlineData("int32", "int32", "Int32 Int64 Double Json=16777217")]
    [InlineData("int64", "int64", "Int64 Json=9223372036854775807")]
    [InlineData("uint8", "uint8", "Int16 Int32 Int64 Float Double Json=200")]
    [InlineData("uint16", "uint16", "Int32 Int64 Float Double Json=65535")]
    [InlineData("uint32", "uint32", "Int64 Double Json=4294967295")]
    [InlineData("uint64", "uint64", "Json=18446744073709551611")]
    [InlineData("uint64_small", "uint64", "Int8 Int16 Int32 Int64 Float Double Json=7")]
    [InlineData("float16", "float16", "Float Double Json=1.5")]
    [InlineData("float32", "float", "Float=0.1", "Double Json=0.10000000149011612")]
    [InlineData("float64", "double", "Float Double Json=0.1")]
    [InlineData("whole", "double", "Int32 Int64 Float Double Json=40000")]
    [InlineData("huge", "double", "Double Json=1E+300")]
    [InlineData("nan", "double")]
    [InlineData("decimal", "decimal(5,2)", "Float Double=-0.1", "Json=-0.10")]
    [InlineData("decimal_whole", "decimal(12,3)", "Int16 Int32 Int64 Float Double=300", "Json=300.000")]
    [InlineData("decimal_long", "decimal(50,3)", "Json=12345678901234567890.123")]
    [InlineData("string", "string", "VarChar='Zürich'")]
    [InlineData("dictionary", "string", "VarChar='red'")]
    [InlineData("digits", "string", "VarChar='12'", "Int8 Int16 Int32 Int64 Float Double Json=12")]
    [InlineData("digits_and_more", "string", "VarChar='12 kg'")]
    [InlineData("json", "json", "VarChar='{\"a\": [1]}'", "Json={\"a\":[1]}")]
    [InlineData("json_string", "json", "VarChar='\"12\"'", "Json=\"12\"")]
    [InlineData("vector_text", "string", "VarChar='[1, 2]'", $"{Floats} Int8Vector BinaryVector Array/Int64=[1,2]")]
    [InlineData("wkt", "string", "VarChar='point(1 2)'", "Geometry=POINT (1 2)")]
    [InlineData("iso", "string", "VarChar='2024-01-02T03:04:05+02:00'", "Timestamptz=2024-01-02T01:04:05Z")]
    [InlineData("bytes", "binary", "BinaryVector=[91,255]", "Int8Vector=[91,-1]")]
    [InlineData("fixed_bytes", "binary(4)", "Float16Vector=[1,0.5]", "Bfloat16Vector=[0.0078125,3.0517578E-05]")]
    [InlineData("wkb", "binary", "Geometry=POINT (0.1 2)")]
    [InlineData("uuid", "uuid", "VarChar='00112233-4455-6677-8899-aabbccddeeff'", "Json=\"00112233-4455-6677-8899-aabbccddeeff\"")]
    [InlineData("date", "date", "VarChar='1969-12-31'", "Json=\"1969-12-31\"", "Timestamptz=1969-12-31T00:00:00Z")]
    [InlineData("time_ms", "time", "VarChar='01:02:03.004'", "Json=\"01:02:03.004\"")]
    [InlineData("time_ns", "time", "VarChar='01:02:03.000000001'", "Json=\"01:02:03.000000001\"")]
    [InlineData("timestamp_ms", "timestamp(millis)", "Int64=-1", "VarChar='1969-12-31T23:59:59.999Z'", "Json=\"1969-12-31T23:59:59.999Z\"",
        "Timestamptz=1969-12-31T23:59:59.999Z")]
    [InlineData("timestamp_us", "timestamp(micros)", "Int64=1704164645000006", "VarChar='2024-01-02T03:04:05.000006'",
        "Json=\"2024-01-02T03:04:05.000006\"", "Timestamptz=2024-01-02T03:04:05.000006Z")]
    [InlineData("timestamp_ns", "timestamp(nanos)", "Int64=1704164645000000007", "VarChar='2024-01-02T03:04:05.000000007Z'",
        "Json=\"2024-01-02T03:04:05.000000007Z\"", "Timestamptz=2024-01-02T03:04:05Z")]
    [InlineData("duration", "int64", "Int8 Int16 Int32 Int64 Float Double Json=90")]
    [InlineData("floats", "list<float>", $"{Floats}=[0.5,1.25]")]
    [InlineData("fixed_doubles", "list<double>", $"{Floats} Int8Vector Array/Int64=[1,-2]")]
    [InlineData("halves", "list<float16>", $"{Floats}=[0.5,1.25]")]
    [InlineData("decimals", "list<decimal(3,2)>", "FloatVector Float16Vector Bfloat16Vector Array/Double=[0.5,1.25]", "Json=[0.50,1.25]")]
    [InlineData("uint8s", "list<uint8>", $"{Floats} BinaryVector Array/Int64=[200,1]")]
    [InlineData("half_bytes", "list<uint8>", "Float16Vector=[1,0.5]", "Bfloat16Vector=[0.0078125,3.0517578E-05]",
        "Array/Int64 Array/Double Json=[0,60,0,56]")]
    [InlineData("uint32s", "list<uint32>", "Array/Int64 Array/Double Json=[4294967040,1]", "FloatVector=[4.294967E+09,1]",
        "Bfloat16Vector=[4.2949673E+09,1]")]
    [InlineData("uint64s", "list<uint64>", "Json=[18446744073709551611,1]", "FloatVector Bfloat16Vector=[1.8446744E+19,1]")]
    [InlineData("huge_doubles", "list<double>", "Array/Double Json=[1E+300,1]")]
    [InlineData("bools", "list<boolean>", "Array/Bool=[True,False]", "Json=[true,false]")]
    [InlineData("strings", "list<string>", "Array/VarChar=['a','']", "Json=[\"a\",\"\"]")]
    [InlineData("dates", "list<date>", "Array/VarChar=['1970-01-02','1970-01-03']", "Json=[\"1970-01-02\",\"1970-01-03\"]")]
    [InlineData("empty", "list<int64>", "Array/Bool Array/Int64 Array/Double Array/VarChar Json=[]", "ArrayOfStruct=[]&[]")]
    [InlineData("with_null", "list<int64>", "Json=[1,null,2]")]
    [InlineData("nested", "list<list<int64>>", "Json=[[1],[],null,[2]]")]
    [InlineData("nested_pair", "list<list<float>>", "Json=[[1],[2]]")]
    [InlineData("one_member", "struct<a: int64>", "Json={\"a\":1}")]
    [InlineData("struct", "struct<a: struct<b: list<int64>, c: null>, d: string>", "Json={\"a\":{\"b\":[1,2],\"c\":null},\"d\":\"[3]\"}")]
    [InlineData("map", "map<key: string, value: list<int32>>", "Json={\"k\":[1],\"l\":null}")]
    [InlineData("map_twice", "map<key: string, value: int32>")]
    [InlineData("sparse_map", "map<key: uint32, value: float>", "SparseFloatVector=[1:0.5,5:0.25]", "Json={\"5\":0.25,\"1\":0.5}")]
    [InlineData("sparse_struct", "struct<values: list<double>, indices: list<int64>>", "SparseFloatVector=[1:0.5,5:0.25]",
        "Json={\"values\":[0.5,0.25],\"indices\":[1,5]}")]
    [InlineData("sparse_members", "struct<1: double, 3: double, 5: double>", "SparseFloatVector=[1:0.5,5:0.25]",
        "Json={\"1\":0.5,\"3\":null,\"5\":0.25}")]
    [InlineData("sparse_negative", "struct<indices: list<int32>, values: list<float>>", "Json={\"indices\":[-5],\"values\":[0.5]}")]
    [InlineData("structs", "list<struct<v: list<double>, page: int64>>", "ArrayOfStruct=[7,8]&[[1,2],[3,4]]",
        "Json=[{\"v\":[1,2],\"page\":7},{\"v\":[3,4],\"page\":8}]")]
    [Trait("Speed", "Slow")]
    public Task Pyarrow_column_is_stored_exactly_or_rejected_by_name_and_type(string column, string type, params string[] accepted) =>
        CheckAsync(ImportReader.Fixture("types.parquet"), column, type, accepted);

    [Theory]
    [InlineData("decimals32", "list<decimal(3,2)>", "FloatVector Float16Vector Bfloat16Vector Array/Double=[0.5,1.25]", "Json=[0.50,1.25]")]
    [InlineData("decimal64", "decimal(18,1)", "Double Json=1234567890.5")]
    [InlineData("enum", "string", "VarChar='b'")]
    [InlineData("interval", "interval", "VarChar='P14M3DT4.5S'", "Json=\"P14M3DT4.5S\"")]
    [InlineData("time_utc", "time", "VarChar='01:02:03Z'", "Json=\"01:02:03Z\"")]
    [InlineData("infinity", "timestamp(micros)")]
    [InlineData("geometry", "geometry", "Geometry=LINESTRING Z (1 2 3, 4 5 6)")]
    [InlineData("variant", "variant")]
    [InlineData("nested_json", "struct<j: json>", "Json={\"j\":[1]}")]
    public Task Duckdb_column_is_stored_exactly_or_rejected_by_name_and_type(string column, string type, params string[] accepted) =>
        CheckAsync(ImportReader.Fixture("types_duckdb.parquet"), column, type, accepted);

    [Fact]
    public Task Int96_is_a_timestamp_in_utc() => CheckAsync(ImportReader.Fixture("int96.parquet"), "int96", "timestamp(int96)",
        "VarChar='1500-01-02T03:04:05.000006Z'", "Json=\"1500-01-02T03:04:05.000006Z\"", "Timestamptz=1500-01-02T03:04:05.000006Z");

    [Fact]
    public Task Bson_is_rejected_even_if_it_has_the_length_of_a_vector() =>
        CheckAsync(ParquetLayoutTests.Save(new ParquetSharp.Column<byte[]>("bson", ParquetSharp.LogicalType.Bson()), new byte[] { 1, 2 }),
            "bson", "bson");

    [Fact]
    public Task Type_that_is_newer_than_the_library_is_rejected()
    {
        // In the footer's Thrift, the logical type changes from number 13 to the unassigned number 9.
        var file = ParquetLayoutTests.Save(new ParquetSharp.Column<byte[]>("c", ParquetSharp.LogicalType.Bson()), "12"u8.ToArray());
        file[file.AsSpan().LastIndexOf<byte>([0x4C, 0xDC, 0, 0]) + 1] = 0x9C;
        return CheckAsync(file, "c", "unknown");
    }

    [Fact]
    public Task Enum_is_a_string() => CheckAsync(ParquetLayoutTests.SaveEnum("red"), "enum", "enum", "VarChar='red'");

    [Fact]
    public async Task Null_type_fits_every_nullable_field_and_no_other()
    {
        var file = ("a.parquet", ImportReader.Fixture("types.parquet"));
        foreach (var type in s_fieldTypes)
        {
            Assert.Equal(["", ""], await Reader(file.Item2, "nothing", $"{type}?").ReadAsync(file));
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => Reader(file.Item2, "nothing", type).ReadAsync(file));
            Assert.Matches("^row 1, 'nothing': .* not nullable; the column has the type null$", error.Message);
        }
    }

    private static ImportReader Reader(byte[] file, string column, string type)
    {
        using var parquet = new ParquetSharp.ParquetFileReader(new MemoryStream(file));
        var others = parquet.FileMetaData.Schema.GroupNode.Fields.Select(f => f.Name).Where(name => name != column);
        return new ImportReader($"{column}:{type}", KeyValuePair.Create("skip_columns", string.Join(',', others)));
    }

    private static async Task CheckAsync(byte[] file, string column, string columnType, params string[] accepted)
    {
        var expected = accepted.Select(a => a.Split('=', 2))
            .SelectMany(a => a[0].Split(' ').Select(type => (type, $"{column}={a[1]}"))).ToDictionary();
        var wrong = new List<string>();
        foreach (var type in s_fieldTypes)
        {
            string found;
            try
            {
                found = string.Join(" and ", await Reader(file, column, $"{type}?").ReadAsync(("a.parquet", file)));
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
            {
                found = e.Message;
            }

            // The second row of each column is null.
            var isRight = expected.Remove(type, out var value)
                ? found == $"{value} and "
                : found.StartsWith($"row 1, '{column}': ", StringComparison.Ordinal)
                    && found.EndsWith($"; the column has the type {columnType}", StringComparison.Ordinal);
            wrong.AddRange(isRight ? [] : [$"{type}: expected {value ?? "an error"}, found {found}"]);
        }

        Assert.True(wrong.Count == 0, string.Join('\n', wrong));
        Assert.Empty(expected);
    }
}
