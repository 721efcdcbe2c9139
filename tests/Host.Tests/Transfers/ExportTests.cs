using System.Text.Json;
using Grpc.Core;
using Grpc.Core.Interceptors;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Commands;
using MiniMilvus.Maintenance.Export;
using ParquetSharp;

namespace MiniMilvus.Host.Tests.Transfers;

public sealed class ExportTests(RestServer server) : IClassFixture<RestServer>, IDisposable
{
    private readonly RowCommands _commands = new(server);

    public void Dispose() => _commands.Dispose();

    [Fact]
    public async Task Json_lines_are_plain_and_parquet_columns_are_typed()
    {
        await _commands.PostAsync("collections/create", "plain", """
            "indexParams": [{"fieldName": "half", "metricType": "L2"}], "schema": {"enableDynamicField": true, "fields": [
              {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
              {"fieldName": "half", "dataType": "Float16Vector", "elementTypeParams": {"dim": 2}},
              {"fieldName": "tags", "dataType": "Array", "elementDataType": "Int16", "elementTypeParams": {"max_capacity": 2}},
              {"fieldName": "doc", "dataType": "JSON"}, {"fieldName": "at", "dataType": "Timestamptz", "nullable": true}]}
            """);
        await _commands.PostAsync("entities/insert", "plain", """
            "data": [{"id": 9007199254740993, "half": [0.5, 2], "tags": [7], "doc": {"a":
            "é"}, "at": "2026-01-01T01:00:00+01:00", "color": "red"}]
            """.ReplaceLineEndings("\n"));

        Assert.Equal(
            """{"id":9007199254740993,"half":[0.5,2.0],"tags":[7],"doc":{"a": "é"},"at":"2026-01-01T00:00:00Z","color":"red"}""",
            Assert.Single(await _commands.ExportAsync("plain")));
        Assert.Equal(0, await _commands.RunAsync("export", "plain", "--to", _commands.PathOf("plain.parquet")));
        using var file = new ParquetFileReader(_commands.PathOf("plain.parquet"));
        var columns = Enumerable.Range(0, file.FileMetaData.NumColumns).Select(file.FileMetaData.Schema.Column);
        Assert.Equal(
            [
                "id Int64 None", "half.list.element Float None", "tags.list.element Int32 Int", "doc ByteArray Json",
                "at Int64 Timestamp", "$meta ByteArray Json",
            ],
            columns.Select(column => $"{column.Path.ToDotString()} {column.PhysicalType} {column.LogicalType.Type}"));
    }

    [Fact]
    public async Task Whole_floats_have_a_point_or_an_exponent_in_every_type()
    {
        await _commands.PostAsync("collections/create", "whole", """
            "indexParams": [{"fieldName": "dense", "metricType": "L2"}, {"fieldName": "sparse", "metricType": "IP"}], "schema": {"fields": [
              {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
              {"fieldName": "dense", "dataType": "FloatVector", "elementTypeParams": {"dim": 3}},
              {"fieldName": "sparse", "dataType": "SparseFloatVector"},
              {"fieldName": "f", "dataType": "Float"}, {"fieldName": "d", "dataType": "Double"},
              {"fieldName": "ds", "dataType": "Array", "elementDataType": "Double", "elementTypeParams": {"max_capacity": 3}}]}
            """);
        await _commands.PostAsync("entities/insert", "whole", """
            "data": [{"id": 1, "dense": [0, 16777216, 1e20], "sparse": {"7": 3}, "f": -4, "d": 10, "ds": [9.99, 1e300, 5]}]
            """);

        Assert.Equal(
            """{"id":1,"dense":[0.0,16777216.0,1E+20],"sparse":{"7":3.0},"f":-4.0,"d":10.0,"ds":[9.99,1E+300,5.0]}""",
            Assert.Single(await _commands.ExportAsync("whole")));
    }

    [Fact]
    public async Task Sparse_vector_in_parquet_is_a_struct_of_indices_and_values()
    {
        await _commands.PostAsync("collections/create", "sparse", """
            "indexParams": [{"fieldName": "v", "metricType": "IP"}], "schema": {"fields": [
              {"fieldName": "id", "dataType": "Int64", "isPrimary": true}, {"fieldName": "v", "dataType": "SparseFloatVector"}]}
            """);
        await _commands.PostAsync("entities/insert", "sparse", """ "data": [{"id": 1, "v": {"7": 3, "4000000000": 0.5}}] """);

        Assert.Equal(0, await _commands.RunAsync("export", "sparse", "--to", _commands.PathOf("sparse.parquet")));

        using var file = new ParquetFileReader(_commands.PathOf("sparse.parquet"));
        var paths = Enumerable.Range(0, file.FileMetaData.NumColumns).Select(i => file.FileMetaData.Schema.Column(i).Path.ToDotString());
        Assert.Equal(["id", "v.indices.list.element", "v.values.list.element"], paths);
    }

    [Theory]
    [InlineData("year > 900", 901, 1000)]
    [InlineData("year >= 100 and id < 700", 100, 700)]
    [InlineData("year < 300 or year == 300", 0, 301)]
    [InlineData("year > 5000", 0, 0)]
    public async Task Filter_selects_its_rows_on_every_page(string filter, int first, int end)
    {
        var name = await FillAsync($"filtered{first}_{end}");
        Assert.Equal(Enumerable.Range(first, end - first), (await _commands.ExportAsync(name, filter)).Select(IdOf));
    }

    [Fact]
    public async Task Fields_and_limit_cut_the_rows_but_keep_the_key_and_the_partition()
    {
        var name = await FillAsync("cut");
        await _commands.PostAsync("partitions/create", name, """ "partitionName": "empty" """);
        var rows = await _commands.ExportAsync(name, fields: ["year"], limit: 70);
        Assert.Equal(Enumerable.Range(0, 70).Select(id => $$"""{"id":{{id}},"$partition":"_default","year":{{id}}}"""), rows);
        Assert.Empty(await _commands.ExportAsync(name, limit: 0));

        var path = _commands.PathOf("cut.parquet");
        Assert.Equal(0, await _commands.RunAsync("export", name, "--fields", "vector, year", "--limit", "70", "--to", path));
        using var file = new ParquetFileReader(path);
        Assert.Equal((70, 4), (file.FileMetaData.NumRows, file.FileMetaData.NumColumns));
    }

    [Fact]
    public async Task Export_that_loses_its_connection_continues_in_the_same_snapshot()
    {
        var name = await FillAsync("resumed");
        var time = new ManualTime();
        using var connection = new BreakableStreams();
        using var output = new ObservedStream(connection.Break);
        using var progress = new ProgressLine(TextWriter.Null, time);
        var export = new ExportVerb(server.Invoker.Intercept(connection), "test", _commands.Messages, progress, time)
            .ToStreamAsync(new ExportRequest { CollectionName = name, Filter = "year >= 10" }, output, default);
        await await Task.WhenAny(export, time.DueWithinAsync(TimeSpan.FromSeconds(1)));

        await _commands.PostAsync("entities/delete", name, """ "filter": "id >= 500" """);
        await _commands.PostAsync("entities/insert", name, """ "data": [{"id": 2000, "vector": [1, 1], "year": 2000}] """);
        await _commands.PostAsync(
            "collections/fields/add", name, """ "schema": {"fieldName": "year", "dataType": "Int64", "nullable": true} """);
        time.Advance(TimeSpan.FromSeconds(1));

        Assert.Equal(990, await export);
        Assert.Equal(
            Enumerable.Range(10, 990).Select(id => $$"""{"id":{{id}},"vector":[{{id}}.0,1.0],"year":{{id}}}"""),
            System.Text.Encoding.UTF8.GetString(output.ToArray()).Split('\n')[..^1]);
        Assert.Contains("reconnecting", _commands.Messages.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Failed_export_keeps_the_earlier_file_and_leaves_no_other()
    {
        var name = await FillAsync("failing");
        var path = _commands.Save("rows.jsonl", "earlier");
        string[][] mistakes =
        [
            ["missing"], [name, "--filter", "year >"], [name, "--filter", " "], [name, "--fields", "a,,b"], [name, "--limit", "-1"],
            [name, "--database", "missing"], [name, "--filtre", "year > 1"], [name, "--fields", "vector", "year"],
        ];
        foreach (var mistake in mistakes)
        {
            Assert.Equal((mistake, 2), (mistake, await _commands.RunAsync(["export", .. mistake, "--to", path])));
        }

        Assert.Equal(2, await _commands.RunAsync("export", name, "--to", _commands.PathOf("rows.csv")));
        await _commands.PostAsync("collections/release", name);
        Assert.Equal(2, await _commands.RunAsync("export", name, "--to", path));

        Assert.Equal([path], Directory.GetFiles(_commands.PathOf("")));
        Assert.Equal(["earlier"], await File.ReadAllLinesAsync(path));
    }

    [Fact]
    [System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
    public async Task Only_its_owner_can_read_an_exported_file()
    {
        Tools.RequireLinux();
        var path = _commands.Save("private.jsonl", "earlier");
        Assert.Equal(0, await _commands.RunAsync("export", await FillAsync("secret"), "--to", path));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
    }

    [Fact]
    public async Task Export_to_a_link_replaces_the_file_that_it_names()
    {
        Tools.RequireLinux();
        var target = _commands.Save("volume/rows.jsonl", "earlier");
        Directory.CreateDirectory(_commands.PathOf("volume/release"));
        File.CreateSymbolicLink(_commands.PathOf("volume/release/latest.jsonl"), "../rows.jsonl");
        Directory.CreateSymbolicLink(_commands.PathOf("current"), "volume/release");
        var link = _commands.PathOf("current/latest.jsonl");

        Assert.Equal(0, await _commands.RunAsync("export", await FillAsync("linked"), "--to", link));

        Assert.Equal(1000, (await File.ReadAllLinesAsync(target)).Length);
        Assert.Equal("../rows.jsonl", new FileInfo(link).LinkTarget);
    }

    [Fact]
    public async Task Export_to_a_named_pipe_is_rejected_and_leaves_the_pipe()
    {
        Tools.RequireLinux();
        var pipe = Path.ChangeExtension(_commands.Save("other.txt"), "jsonl");
        await Tools.RunAsync(TimeSpan.FromSeconds(30), "mkfifo", [pipe]);

        Assert.Equal(2, await _commands.RunAsync("export", await FillAsync("piped"), "--to", pipe));

        using var file = File.OpenHandle(pipe, FileMode.Open, FileAccess.ReadWrite);
        Assert.Equal(FileHandleType.Pipe, file.Type);
    }

    [Fact]
    public async Task Export_of_a_collection_with_a_released_partition_fails()
    {
        var name = await FillAsync("partly");
        await _commands.PostAsync("partitions/create", name, """ "partitionName": "cold" """);
        await _commands.PostAsync("partitions/release", name, """ "partitionNames": ["cold"] """);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ExportAsync(name));
        Assert.Contains("partition=cold", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Stream_of_an_export_ends_after_its_watermark()
    {
        using var call = new SubscriptionService.SubscriptionServiceClient(server.Invoker)
            .Export(new ExportRequest { CollectionName = await FillAsync("ending") }, deadline: DateTime.UtcNow.AddMinutes(2));
        var events = await call.ResponseStream.ReadAllAsync().SelectMany(response => response.Events).ToListAsync();
        Assert.Equal([Event.Types.Op.Schema, Event.Types.Op.Insert, Event.Types.Op.Watermark], events.Select(e => e.Op).Distinct());
    }

    private static int IdOf(string line) => JsonElement.Parse(line).GetProperty("id").GetInt32();

    /// <summary>A thousand rows in two shards, which take several pages. Each has its key as the dynamic key "year".</summary>
    private async Task<string> FillAsync(string name)
    {
        var rows = Enumerable.Range(0, 1000).Select(id => $$"""{"id": {{id}}, "vector": [{{id}}, 1], "year": {{id}}}""");
        await _commands.PostAsync("collections/create", name,
            """ "dimension": 2, "params": {"shardsNum": 2}, "properties": {"minimilvus.retention.seconds": 3600} """);
        await _commands.PostAsync("entities/insert", name, $""" "data": [{string.Join(',', rows)}] """);
        return name;
    }

    private sealed class ObservedStream(Action onWrite) : MemoryStream
    {
        public override void Write(ReadOnlySpan<byte> buffer)
        {
            base.Write(buffer);
            onWrite();
        }
    }
}
