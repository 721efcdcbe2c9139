using System.Text.Json;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using ParquetSharp;
using Encoding = System.Text.Encoding;

namespace MiniMilvus.Host.Tests;

/// <summary>Files of every kind that Milvus imports → the rows that an insert would have made of them.</summary>
public sealed class ImportTests(RestServer server) : IClassFixture<RestServer>
{
    private const string Schema = """
        {"enableDynamicField": true, "fields": [
            {"fieldName": "key", "dataType": "Int64", "isPrimary": true},
            {"fieldName": "flag", "dataType": "Bool", "nullable": true},
            {"fieldName": "small", "dataType": "Int16", "defaultValue": 7},
            {"fieldName": "ratio", "dataType": "Float", "nullable": true},
            {"fieldName": "text", "dataType": "VarChar", "nullable": true, "elementTypeParams": {"max_length": 100}},
            {"fieldName": "document", "dataType": "JSON", "nullable": true},
            {"fieldName": "dense", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
            {"fieldName": "half", "dataType": "Float16Vector", "elementTypeParams": {"dim": 2}},
            {"fieldName": "bits", "dataType": "BinaryVector", "elementTypeParams": {"dim": 16}}MORE
        ]}
        """;

    /// <summary>What NumPy files have no place for.</summary>
    private const string MoreFields = """
        ,
            {"fieldName": "tags", "dataType": "Array", "elementDataType": "VarChar", "nullable": true,
                "elementTypeParams": {"max_capacity": 5, "max_length": 20}},
            {"fieldName": "sparse", "dataType": "SparseFloatVector"}
        """;

    private const string Indexes = """
        {"fieldName": "dense", "metricType": "L2", "indexType": "FLAT"}, {"fieldName": "half", "metricType": "L2", "indexType": "FLAT"},
        {"fieldName": "bits", "metricType": "HAMMING", "indexType": "BIN_FLAT"}
        """;

    private const string MoreIndexes = """
        , {"fieldName": "sparse", "metricType": "IP", "indexType": "SPARSE_INVERTED_INDEX"}
        """;

    private const string Rows = """
        [{"key": 1, "flag": true, "small": -3, "ratio": 0.5, "text": "Zürich, \"1\"\n😀", "document": {"a":[1]}, "dense": [0.1, 2],
            "half": [1, 0.5], "bits": [255, 1], "tags": ["x", "y"], "sparse": {"7": 0.5, "9": 2}, "own": "z"},
         {"key": 2, "dense": [3, 4], "half": [0, 0], "bits": [0, 0], "sparse": {}}]
        """;

    [Fact]
    public async Task Json_files_are_imported_as_the_rows_that_they_have()
    {
        var inserted = await InsertedAsync("json", MoreFields, Rows);
        var wrapped = Rows.Replace("\"own\": \"z\"", "\"$meta\": {\"own\": \"z\"}", StringComparison.Ordinal);
        foreach (var (name, text) in new[]
        {
            ("list.json", Rows), ("rows.json", $"{{\"rows\": {wrapped}}}"),
            ("lines.jsonl", string.Join('\n', JsonElement.Parse(Rows).EnumerateArray().Select(r => JsonSerializer.Serialize(r)))),
        })
        {
            await File.WriteAllTextAsync(PathOf(name), text);
            Assert.Equal(inserted, await ImportedAsync($"json_{name.Replace('.', '_')}", MoreFields, $"[\"{name}\"]"));
        }

        await File.WriteAllTextAsync(PathOf("utf16.json"), Rows, Encoding.Unicode);
        Assert.Equal(inserted, await ImportedAsync("json_utf16", MoreFields, "[\"/import/utf16.json\"]"));
    }

    [Theory]
    [InlineData("false")]
    [InlineData("true")]
    public async Task Job_names_the_columns_that_it_skips_and_the_fields_that_it_does_not_fill(string isDynamic)
    {
        await server.GetAsync("collections/create", $$"""
            {"collectionName": "skips_{{isDynamic}}", "schema": {"enableDynamicField": {{isDynamic}}, "fields": [
                {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
                {"fieldName": "year", "dataType": "Int64", "nullable": true},
                {"fieldName": "shelf", "dataType": "Int64", "defaultValue": 1},
                {"fieldName": "v", "dataType": "FloatVector", "elementTypeParams": {"dim": 2} }]} }
            """);
        Directory.CreateDirectory(PathOf("shelf=4"));
        await File.WriteAllTextAsync(PathOf("shelf=4/a.csv"), "ID;v;titel\n1;[1, 2];a");
        await File.WriteAllTextAsync(
            PathOf("shelf=4/b.json"), """[{"id": 2, "v": [1, 2], "titel": "b"}, {"id": 3, "v": [1, 2], "note": 1}]""");
        await File.WriteAllTextAsync(PathOf("empty.json"), "");

        var end = await ImportAsync(
            $"skips_{isDynamic}", """["shelf=4/a.csv"], ["empty.json"], ["shelf=4/b.json"]""", """{"skip_columns": "note,titel"}""");

        Assert.Equal(3, end.GetProperty("importedRows").GetInt32());
        Assert.Equal("""["titel","note"]""", end.GetProperty("skippedColumns").GetRawText());
        Assert.Equal("""["year"]""", end.GetProperty("unfilledFields").GetRawText());
    }

    [Theory]
    [InlineData(",", "")]
    [InlineData(";", "NULL")]
    public async Task Csv_files_have_vectors_and_documents_as_json_in_their_cells(string separator, string none)
    {
        var inserted = await InsertedAsync($"csv{none}", MoreFields, Rows);
        string[][] cells =
        [
            ["key", "flag", "small", "ratio", "text", "document", "dense", "half", "bits", "tags", "sparse", "own"],
            ["1", "True", "-3", "0.5", "Zürich, \"1\"\n😀", "{\"a\":[1]}", "[0.1, 2]", "[1, 0.5]", "[255, 1]", "[\"x\", \"y\"]",
                "{\"7\": 0.5, \"9\": 2}", "z"],
        ];
        var text = string.Join('\n', cells.Select(row => string.Join(separator, row.Select(c => $"\"{c.Replace("\"", "\"\"")}\""))));
        await File.WriteAllTextAsync(PathOf($"a{none}.csv"), text, Encoding.UTF8); // with a byte-order mark
        await File.WriteAllTextAsync(PathOf($"b{none}.csv"), string.Join('\n',
            "key flag small ratio text document dense half bits tags sparse".Replace(" ", separator),
            string.Join(separator, "2.0", none, none, none, none, none, "\"[3, 4]\"", "\"[0, 0]\"", "\"[0, 0]\"", none, "{}")));
        Assert.Equal(inserted, await ImportedAsync($"csv_{none}", MoreFields, $"[\"a{none}.csv\"], [\"b{none}.csv\"]",
            none.Length == 0 ? """{"timeout": "9999h"}""" : $$"""{"sep": "{{separator}}", "nullkey": "{{none}}"}"""));
    }

    [Fact]
    public async Task Parquet_files_are_read_as_pyarrow_writes_them()
    {
        var inserted = await InsertedAsync("parquet", MoreFields, Rows);
        ImportFiles.SaveParquet(PathOf("rows.parquet"),
            (new Column<long>("key"), new long[] { 1, 2 }), (new Column<bool?>("flag"), new bool?[] { true, null }),
            (new Column<short?>("small"), new short?[] { -3, null }), (new Column<double?>("ratio"), new double?[] { 0.5, null }),
            (new Column<string>("text"), new[] { "Zürich, \"1\"\n😀", null }),
            (new Column<string>("document"), new[] { "{\"a\":[1]}", null }),
            (new Column<float?[]>("dense"), new float?[][] { [0.1f, 2], [3, 4] }),
            (new Column<byte?[]>("half"), new byte?[][] { [0, 0x3C, 0, 0x38], [0, 0, 0, 0] }),
            (new Column<byte?[]>("bits"), new byte?[][] { [255, 1], [0, 0] }),
            (new Column<string[]>("tags"), new[] { new[] { "x", "y" }, null! }),
            (new Column<string>("sparse"), new[] { "{\"7\": 0.5, \"9\": 2}", "{}" }),
            (new Column<string>("$meta"), new[] { "{\"own\": \"z\"}", "{}" }),
            (new Column<long>("__index_level_0__"), new long[] { 0, 1 }));
        Assert.Equal(inserted, await ImportedAsync("parquet_", MoreFields, "[\"rows.parquet\"]"));
    }

    [Fact]
    public async Task Numpy_files_have_one_field_each()
    {
        var inserted = await InsertedAsync("numpy", "", """
            [{"key": 1, "flag": true, "small": -3, "ratio": 0.5, "text": "Zürich", "document": {"a": 1}, "dense": [0.1, 2],
                "half": [1, 0.5], "bits": [255, 1], "own": "z"},
             {"key": 2, "flag": false, "small": 4, "ratio": 2, "text": "", "document": {}, "dense": [3, 4], "half": [0, 0], "bits": [0, 0]}]
            """);
        Directory.CreateDirectory(PathOf("n"));
        ImportFiles.SaveNumpy(PathOf("n/key.npy"), "<i8", "2,", 1L, 2);
        ImportFiles.SaveNumpy(PathOf("n/flag.npy"), "|b1", "2,", true, false);
        ImportFiles.SaveNumpy(PathOf("n/small.npy"), "<i2", "2,", (short)-3, (short)4);
        ImportFiles.SaveNumpy(PathOf("n/ratio.npy"), "<f4", "2,", 0.5f, 2f);
        ImportFiles.SaveNumpy(PathOf("n/text.npy"), "Zürich", "");
        ImportFiles.SaveNumpy(PathOf("n/document.npy"), "{\"a\": 1}", "{}");
        ImportFiles.SaveNumpy(PathOf("n/dense.npy"), "<f8", "2, 2", 0.1, 2, 3, 4);
        ImportFiles.SaveNumpy(PathOf("n/half.npy"), "<f2", "2, 2", (Half)1, (Half)0.5, (Half)0, (Half)0);
        ImportFiles.SaveNumpy(PathOf("n/bits.npy"), "|u1", "2, 2", (byte)255, (byte)1, (byte)0, (byte)0);
        ImportFiles.SaveNumpy(PathOf("n/$meta.npy"), "{\"own\": \"z\"}", "{}");
        var files = Directory.GetFiles(PathOf("n")).Select(f => $"n/{Path.GetFileName(f)}").ToList();
        Assert.Equal(inserted, await ImportedAsync("numpy_", "", $"[{string.Join(", ", files.Select(f => $"\"{f}\""))}]"));

        // gRPC's request has one list, in which those of a folder belong together.
        await CreateAsync("numpy_grpc", "");
        var request = new ImportRequest { CollectionName = "numpy_grpc" };
        request.Files.AddRange(files);
        var job = Assert.Single((await server.Grpc.ImportAsync(request)).Tasks);
        Assert.Equal("Completed", (await EndAsync($"{job}")).GetProperty("state").GetString());
        var state = await server.Grpc.GetImportStateAsync(new GetImportStateRequest { Task = job });
        Assert.Equal((ImportState.ImportCompleted, 2L), (state.State, state.RowCount));
        Assert.Equal(inserted, await ReadAsync("numpy_grpc"));
    }

    [Theory]
    [InlineData("a.json", "[{\"key\": 1, \"vector\": [1, 2]}, {\"key\": 2, \"vector\": [1]}]", "row 2, 'vector': expected dim 2, found 1")]
    [InlineData("b.json", "[{\"key\": 1, \"vector\": [1, 2]}, {\"key\": 2, \"vector\"", "row 2: unexpected end of file")]
    [InlineData("c.json", "[{\"key\": 1, \"vector\": [1, 2]}, {\"key\": 2, \"vector\": [1, 2], \"key\": 1}]", "field 'key' once")]
    [InlineData("d.json", "{\"key\": 1, \"vector\": [1, 2], \"year\": 1999}", "found 'year', and the collection has no dynamic field")]
    [InlineData("e.csv", "key,vector\n1,\"[1, 2]\"\nx,\"[1, 2]\"", "row 2, 'key': expected a value of type Int64, found 'x'")]
    [InlineData("f.csv", "key,vector\n1,\"[1, 2]\",3", "row 1")]
    [InlineData("g.csv", "a,b\n1,2", "expected a header with the names of fields (key, vector)")]
    [InlineData("h.parquet", "PAR1 is what it should begin with", "expected a Parquet file")]
    [InlineData("j.csv", "key,vector\n1,\"[1, 2]\"\n,\n \n2", "row 2: expected 2 values as in the header, found 1")]
    [InlineData("k.json", "[{\"key\": 1, \"vector\": [1, 2]}, {\"\\ud800\": 1}]", "expected text in UTF-8")]
    [InlineData("l.parquet", "a null in a vector", "row 2, 'vector': expected no null within a list")]
    [InlineData("i.json", "[{\"key\": 1, \"vector\": [1, 2]}, {\"vector\": [1, 2]}]", "key")]
    [Trait("Speed", "Slow")]
    public async Task Import_of_a_wrong_file_names_file_and_row_and_makes_no_row_visible(string name, string text, string reason)
    {
        var collection = $"wrong_{name[0]}";
        await server.GetAsync("collections/create", $$"""
            {"collectionName": "{{collection}}", "schema": {"fields": [
                {"fieldName": "key", "dataType": "Int64", "isPrimary": true},
                {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2} }]},
             "indexParams": [{"fieldName": "vector", "metricType": "L2", "indexType": "FLAT"}]}
            """);
        await File.WriteAllTextAsync(PathOf("right.json"), "[{\"key\": 9, \"vector\": [1, 2]}]");
        await File.WriteAllTextAsync(PathOf(name), text);
        if (name == "l.parquet")
        {
            ImportFiles.SaveParquet(PathOf(name), (new Column<long>("key"), new long[] { 1, 2 }),
                (new Column<float?[]>("vector"), new float?[][] { [1, 2], [1, null] }));
        }

        var end = await ImportAsync(collection, $"[\"right.json\"], [\"{name}\"]");
        Assert.Equal("Failed", end.GetProperty("state").GetString());
        Assert.StartsWith($"file '{name}': ", end.GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.Contains(reason, end.GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.Equal("[]", await ReadAsync(collection));
    }

    [Theory]
    [InlineData("../meta/journal.json")]
    [InlineData("a/../../meta/x.json")]
    [InlineData("/etc/hosts.json")]
    [InlineData("none.json")]
    public async Task Import_reads_no_file_outside_of_its_folder(string path)
    {
        await server.AskAsync("collections/create", """{"collectionName": "outside", "dimension": 2}""");
        var end = await ImportAsync("outside", $"[\"{path}\"]");
        Assert.Equal("Failed", end.GetProperty("state").GetString());
        Assert.Contains($"file '{path}'", end.GetProperty("reason").GetString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"files": []}""", "expected 1 to 1024")]
    [InlineData("""{"files": [["a.txt"]]}""", "file 'a.txt': expected one of .json")]
    [InlineData("""{"files": [["a.json", "b.json"]]}""", "expected one file in a group")]
    [InlineData("""{"files": [["a.json"]], "options": {"timeout": "soon"}}""", "option timeout")]
    [InlineData("""{"files": [["a.json"]], "options": {"backup": "true"}}""", "Milvus backup")]
    [InlineData("""{"files": [["a.json"]], "partitionName": "none"}""", "partition not found")]
    public async Task Import_that_cannot_be_done_is_refused_at_once(string request, string reason)
    {
        await server.AskAsync("collections/create", """{"collectionName": "refused", "dimension": 2}""");
        var answer = await server.AskAsync(
            "jobs/import/create", request.Replace("{\"files\"", "{\"collectionName\": \"refused\", \"files\""));
        Assert.NotEqual(0, answer.GetProperty("code").GetInt32());
        Assert.Contains(reason, answer.GetProperty("message").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Timestamp_without_an_offset_is_in_the_time_zone_of_the_collection_and_allowed_keys_are_kept()
    {
        await server.GetAsync("collections/create", """
            {"collectionName": "zoned", "schema": {"autoId": true, "fields": [
                {"fieldName": "key", "dataType": "Int64", "isPrimary": true},
                {"fieldName": "at", "dataType": "Timestamptz"}, {"fieldName": "place", "dataType": "Geometry"},
                {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2} }]},
             "indexParams": [{"fieldName": "vector", "metricType": "L2", "indexType": "FLAT"}]}
            """);
        await server.GetAsync("collections/alter_properties", """
            {"collectionName": "zoned", "properties": {"timezone": "Asia/Tokyo", "allow_insert_auto_id": "true"}}
            """);
        await File.WriteAllTextAsync(PathOf("zoned.tsv"), "KEY\tAt\tPlace\tVector\n5\t2024-01-02 03:04:05\tpoint(1 2)\t[1, 2]");
        Assert.Equal("Completed", (await ImportAsync("zoned", "[\"zoned.tsv\"]")).GetProperty("state").GetString());
        var row = JsonElement.Parse(await ReadAsync("zoned"))[0];
        Assert.Equal(
            ("5", "2024-01-02T03:04:05+09:00", "POINT (1 2)"),
            (row.GetProperty("key").ToString(), row.GetProperty("at").GetString(), row.GetProperty("place").GetString()));
    }

    [Fact]
    public async Task Imported_rows_are_searched_deleted_and_replaced_like_others()
    {
        await server.GetAsync("collections/create", """{"collectionName": "like_others", "dimension": 2}""");
        await server.GetAsync("partitions/create", """{"collectionName": "like_others", "partitionName": "p"}""");
        await File.WriteAllTextAsync(PathOf("many.json"),
            $"[{string.Join(",\n", Enumerable.Range(1, 9).Select(i => $"{{\"id\": {i}, \"vector\": [{i}, 0]}}"))}]");
        await ImportAsync("like_others", "[\"many.json\"]", more: "\"partitionName\": \"p\",");
        await server.GetAsync("entities/insert", """{"collectionName": "like_others", "data": [{"id": 20, "vector": [20, 0]}]}""");
        await server.GetAsync("entities/delete", """{"collectionName": "like_others", "partitionName": "p", "filter": "id in [1, 20]"}""");
        await server.GetAsync("entities/upsert", """
            {"collectionName": "like_others", "partitionName": "p", "data": [{"id": 2, "vector": [2, 1]}]}
            """);
        Assert.Equal("[3,4,5,6,7,8,9,2,20]", await KeysAsync(""));
        Assert.Equal("[3,4,5,6,7,8,9,2]", await KeysAsync("\"partitionNames\": [\"p\"],"));
        Assert.Equal("[20]", await KeysAsync("\"partitionNames\": [\"_default\"],"));
        Assert.Equal("""["_default","p"]""", await server.TextAsync("partitions/list", """{"collectionName": "like_others"}"""));
        Assert.Equal("""{"rowCount":8}""", await server.TextAsync(
            "partitions/get_stats", """{"collectionName": "like_others", "partitionName": "p"}"""));

        async Task<string> KeysAsync(string partitions) => JsonSerializer.Serialize((await server.GetAsync("entities/search", $$"""
            {"collectionName": "like_others", {{partitions}} "data": [[0, 0]], "limit": 100, "consistencyLevel": "Strong"}
            """)).EnumerateArray().Select(r => r.GetProperty("id").GetInt64()).OrderBy(i => i is 2 ? 10 : i));
    }

    private string PathOf(string name) => Path.Combine(server.Folder, "import", name);

    private Task<JsonElement> CreateAsync(string collection, string moreFields) => server.GetAsync("collections/create", $$"""
        {"collectionName": "{{collection}}", "schema": {{Schema.Replace("MORE", moreFields)}},
         "indexParams": [{{Indexes}}{{(moreFields.Length == 0 ? "" : MoreIndexes)}}]}
        """);

    private async Task<string> InsertedAsync(string collection, string moreFields, string rows)
    {
        await CreateAsync(collection, moreFields);
        await server.GetAsync("entities/insert", $$"""{"collectionName": "{{collection}}", "data": {{rows}} }""");
        return await ReadAsync(collection);
    }

    private async Task<string> ImportedAsync(string collection, string moreFields, string files, string options = "{}")
    {
        await CreateAsync(collection, moreFields);
        var end = await ImportAsync(collection, files, options);
        Assert.True(end.GetProperty("state").GetString() == "Completed", end.GetRawText());
        Assert.Equal((2, 100), (end.GetProperty("importedRows").GetInt32(), end.GetProperty("progress").GetInt32()));
        return await ReadAsync(collection);
    }

    private Task<string> ReadAsync(string collection) => server.TextAsync(
        "entities/query",
        $$"""{"collectionName": "{{collection}}", "filter": "", "limit": 100, "outputFields": ["*"], "consistencyLevel": "Strong"}""");

    private async Task<JsonElement> ImportAsync(string collection, string files, string options = "{}", string more = "")
    {
        var created = await server.GetAsync(
            "jobs/import/create", $$"""{"collectionName": "{{collection}}", {{more}} "files": [{{files}}], "options": {{options}} }""");
        return await EndAsync(created.GetProperty("jobId").GetString()!);
    }

    private async Task<JsonElement> EndAsync(string job)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        while (true)
        {
            var progress = await server.GetAsync("jobs/import/describe", $$"""{"jobId": "{{job}}"}""");
            if (progress.GetProperty("state").GetString() is "Completed" or "Failed")
            {
                return progress;
            }

            await Task.Delay(20, limit.Token);
        }
    }
}
