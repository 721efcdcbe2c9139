using System.IO.Pipes;
using System.Text.Json;
using Grpc.Core;
using Grpc.Core.Interceptors;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Host.Tests.Subscriptions;
using MiniMilvus.Import.Formats;
using MiniMilvus.Maintenance.Import;

namespace MiniMilvus.Host.Tests.Transfers;

public sealed class ImportCommandTests(RestServer server) : IClassFixture<RestServer>, IDisposable
{
    private const int TwoChunks = IRowSource.ChunkRows + 10;

    private readonly RowCommands _commands = new(server);

    public void Dispose() => _commands.Dispose();

    [Fact]
    public async Task Folder_is_read_with_the_values_in_its_names_and_without_its_markers()
    {
        await _commands.PostAsync("collections/create", "folders", """ "dimension": 2 """);
        _commands.Save("out/tenant=acme/part-0.jsonl", Row(1));
        _commands.Save("out/tenant=zen/part-0.csv", "id,vector", "2,\"[2, 1]\"");
        _commands.Save("out/tenant=zen/.part-0.csv.crc", "checksum");
        _commands.Save("out/_temporary/part-1.jsonl", Row(3));
        _commands.Save("out/_SUCCESS");
        var twice = _commands.Save("out/rest.jsonl", Row(4));

        await _commands.ImportAsync("folders", _commands.PathOf("out"), twice);

        Assert.Equal(
            [
                """{"id":1,"vector":[1.0,1.0],"tenant":"acme"}""",
                """{"id":2,"vector":[2.0,1.0],"tenant":"zen"}""",
                """{"id":4,"vector":[4.0,1.0]}""",
            ],
            await _commands.ExportAsync("folders"));
        Assert.Matches(
            "^minimilvus: skipped '.*_temporary'.*\nimported 3 rows into collection 'folders'\ncolumns taken from folder names: tenant\n$",
            $"{_commands.Messages}");
    }

    [Fact]
    public async Task Folder_in_an_argument_fills_a_field_but_adds_no_dynamic_key()
    {
        await _commands.PostAsync("collections/create", "dated", """ "dimension": 2 """);
        await _commands.PostAsync(
            "collections/fields/add", "dated", """ "schema": {"fieldName": "year", "dataType": "Int64", "nullable": true} """);
        var path = _commands.Save("run=7/year=2026/rows.jsonl", Row(1));

        foreach (var argument in new[] { path, _commands.PathOf("run=7") })
        {
            var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync("dated", argument));
            Assert.Contains("skip_columns=run", error.Message, StringComparison.Ordinal);
        }

        Assert.Equal(0, await _commands.RunAsync("import", "dated", path, "--option", "skip_columns=run"));
        Assert.Equal(["""{"id":1,"vector":[1.0,1.0],"year":2026}"""], await _commands.ExportAsync("dated"));
    }

    [Fact]
    public void Pipe_is_rejected_with_the_reason()
    {
        Tools.RequireLinux();
        using var pipe = new AnonymousPipeServerStream(PipeDirection.Out);
        foreach (var path in new[] { "-", $"/dev/fd/{pipe.GetClientHandleAsString()}" })
        {
            var error = Assert.Throws<MiniMilvusException>(() => LocalFiles.Find([path], TextWriter.Null));
            Assert.Contains("reads its files twice", error.Message, StringComparison.Ordinal);
        }

        pipe.DisposeLocalCopyOfClientHandle();
    }

    [Theory]
    [InlineData("shape", """{"id": -1, "vector": [1]}""", "b.jsonl': row 16395")]
    [InlineData("length", """{"id": -1, "vector": [1, 1], "code": "too long"}""", "row 16395")]
    [InlineData("document", """{"id": -1, "vector": [1, 1], "text": "LONG"}""", "row 16395")]
    [InlineData("placed_document", """{"id": -1, "vector": [1, 1], "text": "LONG", "$partition": "new"}""", "row 16395")]
    [InlineData("twice", """{"id": 0, "vector": [1, 1]}""", "a.jsonl', row 1 and in file")]
    [InlineData("named", """{"id": 7, "vector": [1, 1], "$partition": "_default"}""", "found 7 in")]
    [InlineData("unnamed", """{"id": 7, "vector": [1, 1], "$partition": "new"}""", "found 7 in")]
    [InlineData("partition", """{"id": -1, "vector": [1, 1], "$partition": "no name"}""", "no name")]
    [Trait("Speed", "Slow")]
    public async Task Bad_row_at_the_end_of_the_last_file_writes_nothing(string name, string lastRow, string message)
    {
        await _commands.PostAsync("collections/create", name, """ "dimension": 2 """);
        await _commands.PostAsync("collections/fields/add", name,
            """ "schema": {"fieldName": "code", "dataType": "VarChar", "nullable": true, "elementTypeParams": {"max_length": 2}} """);
        lastRow = lastRow.Replace("LONG", new string('x', 70_000), StringComparison.Ordinal);
        var first = _commands.Save("a.jsonl", Row(0));
        var second = _commands.Save("b.jsonl", Enumerable.Range(1, TwoChunks).Select(Row).Append(lastRow));

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync(name, first, second));

        Assert.Contains(message, error.Message, StringComparison.Ordinal);
        Assert.Contains("nothing was written", $"{_commands.Messages}", StringComparison.Ordinal);
        Assert.Empty(await _commands.ExportAsync(name));
    }

    [Fact]
    public async Task Rows_go_to_their_partitions_which_are_created_and_unfilled_fields_are_reported()
    {
        await _commands.PostAsync("collections/create", "placed", """ "dimension": 2 """);
        await _commands.PostAsync(
            "collections/fields/add", "placed", """ "schema": {"fieldName": "year", "dataType": "Int64", "nullable": true} """);
        var path = _commands.Save("rows.csv", "id,vector,$partition", "1,\"[1,1]\",new", "2,\"[2,1]\",", "1,\"[3,1]\",_default");

        await _commands.ImportAsync("placed", path);

        Assert.Equal(
            [
                """{"id":1,"vector":[3.0,1.0],"year":null,"$partition":"_default"}""",
                """{"id":2,"vector":[2.0,1.0],"year":null,"$partition":"_default"}""",
                """{"id":1,"vector":[1.0,1.0],"year":null,"$partition":"new"}""",
            ],
            await _commands.ExportAsync("placed"));
        Assert.EndsWith("fields that a file did not fill: year\n", $"{_commands.Messages}", StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Corrected_file_with_generated_keys_is_stored_once_after_a_row_was_too_large_for_the_log()
    {
        await _commands.PostAsync("collections/create", "corrected", """ "dimension": 2, "autoId": true """);
        await _commands.PostAsync("collections/fields/add", "corrected", """
            "schema": {"fieldName": "pages", "dataType": "Array", "elementDataType": "VarChar", "nullable": true,
              "elementTypeParams": {"max_length": 65535, "max_capacity": 100}}
            """);
        var almostFull = Pages(60);
        var path = _commands.Save("rows.jsonl", almostFull, almostFull, Pages(1), Pages(100));

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync("corrected", path));
        await _commands.ImportAsync("corrected", _commands.Save("rows.jsonl", almostFull, almostFull, Pages(1), Pages(2)));

        Assert.Contains("row 4 takes", error.Message, StringComparison.Ordinal);
        Assert.EndsWith("an edited file would be imported as new rows\n", $"{_commands.Messages}", StringComparison.Ordinal);
        Assert.Equal(4, (await _commands.ExportAsync("corrected", fields: ["id"])).Length);

        static string Pages(int count) =>
            $$"""{"vector": [1, 1], "pages": {{JsonSerializer.Serialize(Enumerable.Repeat(new string('x', 60_000), count))}}}""";
    }

    [Theory]
    [InlineData("load")]
    [InlineData("release")]
    public async Task Replaced_rows_are_counted_without_deleted_ones_and_those_of_other_partitions(string state)
    {
        await _commands.PostAsync("collections/create", state, """ "dimension": 2, "params": {"shardsNum": 2} """);
        await _commands.ImportAsync(state, _commands.Save("a.jsonl", Enumerable.Range(0, 10).Select(Row)));
        await _commands.PostAsync("entities/delete", state, """ "filter": "id in [6]" """);
        await _commands.PostAsync($"collections/{state}", state);
        var elsewhere = """{"id": 0, "vector": [1, 1], "$partition": "new"}""";

        await _commands.ImportAsync(state, _commands.Save("b.jsonl", Enumerable.Range(5, 10).Select(Row).Append(elsewhere)));

        Assert.Equal(
            $"imported 10 rows into collection '{state}'\nimported 11 rows into collection '{state}'\n"
                + "replaced 4 rows that had the same keys\n",
            $"{_commands.Messages}");
    }

    [Fact]
    public async Task Key_of_another_tenant_is_found_before_anything_is_written()
    {
        await CreateForTenantsAsync("tenants");
        await _commands.ImportAsync("tenants", _commands.Save("acme.jsonl", TenantRow(7, "acme")));
        var first = _commands.Save("a.jsonl", TenantRow(1, "zen"));
        var second = _commands.Save("b.jsonl", TenantRow(2, "zen"), TenantRow(7, "zen"));

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync("tenants", first, second));

        Assert.Matches("b.jsonl': .*row 2: key 7 belongs to", error.Message);
        Assert.EndsWith("nothing was written\n", $"{_commands.Messages}", StringComparison.Ordinal);
        Assert.Single(await _commands.ExportAsync("tenants"));
    }

    [Fact]
    public async Task Rejection_after_the_check_does_not_advise_a_plain_repeat()
    {
        await CreateForTenantsAsync("raced");
        _commands.Invoker = server.Invoker.Intercept(
            new BeforeSecondInsert(() => _commands.PostAsync("entities/insert", "raced", $""" "data": [{TenantRow(7, "acme")}] """)));
        string[] paths = [_commands.Save("a.jsonl", TenantRow(1, "zen")), _commands.Save("b.jsonl", TenantRow(7, "zen"))];

        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync("raced", paths));

        Assert.Contains("b.jsonl': rows 1 to 1: ", error.Message, StringComparison.Ordinal);
        Assert.Equal(
            "minimilvus: the import stopped after 1 of 2 rows; it can be finished only after the following error is resolved\n",
            $"{_commands.Messages}");
    }

    [Fact]
    public async Task Missing_unknown_and_empty_inputs_exit_with_2()
    {
        await _commands.PostAsync("collections/create", "inputs", """ "dimension": 2 """);
        var good = _commands.Save("mixed/good.jsonl", Row(1));
        _commands.Save("mixed/more.jsonl.gz", "compressed");
        _commands.Save("empty/_SUCCESS");
        string[][] mistakes =
        [
            ["missing", good], ["inputs"], ["inputs", good, "absent.jsonl"], ["inputs", _commands.PathOf("mixed")],
            ["inputs", good, _commands.PathOf("empty")], ["inputs", good, "--option", "sep"], ["inputs", good, "--option", "timeout=1s"],
            ["inputs", good, "--sep", ";"],
        ];
        foreach (var mistake in mistakes)
        {
            Assert.Equal((mistake, 2), (mistake, await _commands.RunAsync(["import", .. mistake])));
        }

        Assert.Empty(await _commands.ExportAsync("inputs"));
    }

    [Theory]
    [InlineData("Int64")]
    [InlineData("VarChar")]
    [Trait("Speed", "Slow")]
    public async Task Repeat_after_an_interruption_stores_rows_with_generated_keys_once(string idType)
    {
        await _commands.PostAsync("collections/create", idType, $$"""
            "dimension": 2, "autoId": true, "idType": "{{idType}}", "params": {"max_length": 16}
            """);
        var rows = Enumerable.Range(0, TwoChunks).Select(n => $$"""{"vector": [1, 1], "n": {{n}}}""").ToList();
        var path = _commands.Save("rows.jsonl", rows);
        _commands.Invoker = server.Invoker.Intercept(new BeforeSecondInsert(() => throw new RpcException(Status.DefaultCancelled)));
        await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync(idType, path));
        Assert.Contains($"after {IRowSource.ChunkRows} of {TwoChunks} rows; repeat", $"{_commands.Messages}", StringComparison.Ordinal);
        Assert.Contains("Do not edit", $"{_commands.Messages}", StringComparison.Ordinal);

        _commands.Invoker = server.Invoker;
        await _commands.ImportAsync(idType, _commands.Save("moved/rows.jsonl", rows));
        _commands.Save("rows.jsonl", """{"vector": [1, 1], "n": -1}""", """{"id": "5", "vector": [1, 1], "n": -2}""");
        await _commands.ImportAsync(idType, path);

        var stored = (await _commands.ExportAsync(idType)).Select(line => JsonElement.Parse(line)).ToList();
        Assert.Equal(Enumerable.Range(-2, TwoChunks + 2), stored.Select(row => row.GetProperty("n").GetInt32()).Order());
        Assert.Equal("5", stored.Single(row => row.GetProperty("n").GetInt32() == -2).GetProperty("id").ToString());
    }

    [Fact]
    public async Task Import_stops_when_its_alias_moves_to_another_collection()
    {
        await _commands.PostAsync("collections/create", "blue", """ "dimension": 2 """);
        await _commands.PostAsync("collections/create", "green", """ "dimension": 2 """);
        await _commands.PostAsync("aliases/create", "blue", """ "aliasName": "live" """);
        _commands.Invoker = server.Invoker.Intercept(
            new BeforeSecondInsert(() => _commands.PostAsync("aliases/alter", "green", """ "aliasName": "live" """)));
        var path = _commands.Save("rows.jsonl", Enumerable.Range(0, TwoChunks).Select(Row));

        await Assert.ThrowsAsync<MiniMilvusException>(() => _commands.ImportAsync("live", path));

        Assert.Empty(await _commands.ExportAsync("green"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Supplying_generated_keys_needs_the_privilege_of_an_upsert_and_an_export_that_of_a_query()
    {
        var secured = new SubscriptionServer { Configure = options => options with { Security = SecuredServer.Login } };
        await secured.InitializeAsync();
        try
        {
            await secured.CreateAsync("secured");
            await secured.PostAsync("users/create", new { userName = "loader", password = "secret-1" });
            await secured.PostAsync("roles/create", new { roleName = "loaders" });
            await secured.PostAsync("users/grant_role", new { userName = "loader", roleName = "loaders" });
            await GrantAsync("Insert");
            var login = SubscriptionServer.Login("loader:secret-1");
            var insert = new InsertRequest { CollectionName = "secured", Base = SuppliedKeys.Mark() };
            var denial = await Assert.ThrowsAsync<RpcException>(async () => await secured.Milvus.InsertAsync(insert, login));
            Assert.Contains("expected the privilege Upsert", denial.Message, StringComparison.Ordinal);

            denial = await Assert.ThrowsAsync<RpcException>(CountEventsAsync);
            Assert.Contains("expected the privilege Query", denial.Message, StringComparison.Ordinal);
            await GrantAsync("Query");
            Assert.Equal(2, await CountEventsAsync());

            async Task<int> CountEventsAsync()
            {
                using var call = secured.Client.Export(new() { CollectionName = "secured" }, login);
                return await call.ResponseStream.ReadAllAsync().SelectMany(response => response.Events).CountAsync();
            }
        }
        finally
        {
            await secured.DisposeAsync();
        }

        Task GrantAsync(string privilege) =>
            secured.PostAsync("roles/grant_privilege_v2", new { roleName = "loaders", privilege, collectionName = "secured" });
    }

    private static string Row(int id) => $$"""{"id": {{id}}, "vector": [{{id}}, 1]}""";

    private static string TenantRow(int id, string tenant) => $$"""{"id": {{id}}, "vector": [1, 1], "tenant": "{{tenant}}"}""";

    private Task<JsonElement> CreateForTenantsAsync(string name) => _commands.PostAsync("collections/create", name, """
        "indexParams": [{"fieldName": "vector", "metricType": "L2"}], "schema": {"fields": [
          {"fieldName": "id", "dataType": "Int64", "isPrimary": true},
          {"fieldName": "vector", "dataType": "FloatVector", "elementTypeParams": {"dim": 2}},
          {"fieldName": "tenant", "dataType": "VarChar", "isPartitionKey": true, "elementTypeParams": {"max_length": 8}}]}
        """);

    private sealed class BeforeSecondInsert(Func<Task> action) : Interceptor
    {
        private int _inserts;

        public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
            TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
            AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
        {
            return new(SendAsync(), Task.FromResult(new Metadata()), () => Status.DefaultSuccess, () => [], () => { });

            async Task<TResponse> SendAsync()
            {
                if (request is InsertRequest insert && !DryRun.IsAskedBy(insert) && ++_inserts == 2)
                {
                    await action();
                }

                return await continuation(request, context);
            }
        }
    }
}
