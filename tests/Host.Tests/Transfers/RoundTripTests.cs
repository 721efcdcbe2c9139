using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;

namespace MiniMilvus.Host.Tests.Transfers;

/// <summary>An export, imported into a new collection, gives the rows of its source. Queries are the reference.</summary>
public sealed class RoundTripTests(RestServer server, ITestOutputHelper output) : IClassFixture<RestServer>, IDisposable
{
    private static readonly string[] s_formats = ["jsonl", "parquet"];
    private static readonly string[] s_plainTypes = [.. RandomField.Types.Except(["Array"])];
    private static readonly string[] s_partTypes = [.. RandomField.ElementTypes, "FloatVector"];

    private readonly RowCommands _commands = new(server);

    public static TheoryData<int> Seeds =>
        [.. Enumerable.Range(1, Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? 300 : 8)];

    public void Dispose() => _commands.Dispose();

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Speed", "Slow")]
    public async Task Collection_with_a_random_schema_and_history_survives_both_formats(int seed)
    {
        var source = new RandomCollection((route, body) => server.GetAsync(route, body), server.Grpc, seed) { HasDuplicates = false };
        try
        {
            await source.CreateAsync();
            for (var step = 0; step < 25; step++)
            {
                await source.StepAsync();
            }

            await source.LoadAsync("collections/load");
            await AssertRoundTripsAsync(source.Name);
        }
        finally
        {
            source.History.ForEach(output.WriteLine);
            await _commands.PostAsync("collections/drop", source.Name);
        }
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    [Trait("Speed", "Slow")]
    public async Task Every_type_at_its_limits_survives_both_formats(int seed)
    {
        var random = new Random(seed);
        var values = new ExtremeValues(random);
        var dim = seed % 4 == 0 ? ExtremeValues.Limits.DimMax : 8;
        var isNullable = seed % 3 != 0;
        var name = $"limits{seed}";
        await CreateWithEveryTypeAsync(name, dim, isNullable);
        try
        {
            long[] keys = [long.MinValue, long.MaxValue, .. Enumerable.Range(-1, dim > 8 ? 3 : 20)];
            await _commands.PostAsync("entities/insert", name, $"\"data\": [{string.Join(',', keys.Select(Row))}]");
            await AssertRoundTripsAsync(name);
        }
        finally
        {
            await _commands.PostAsync("collections/drop", name);
        }

        string Row(long key)
        {
            string[] members =
            [
                .. s_plainTypes.Select(type => Member(type, values.Of(type, dim))),
                .. RandomField.ElementTypes.Select(type => Member($"{type}s", values.ArrayOf(type))),
                Member("parts", values.Structs(s_partTypes)),
            ];
            return FormattableString.Invariant($"{{\"id\":{key},{string.Join(',', members)}{values.DynamicKeys()}}}");
        }

        string Member(string field, string value) => $"\"{field}\":{(isNullable && random.Next(4) == 0 ? "null" : value)}";
    }

    [Fact]
    public async Task Documents_and_dynamic_keys_that_look_like_something_else_survive_both_formats()
    {
        await _commands.PostAsync("collections/create", "odd", """ "dimension": 2 """);
        await _commands.PostAsync("entities/insert", "odd", """ "data": [{"id": 100, "vector": [-0.0, 1e-45], "doc": "older"}] """);
        await _commands.PostAsync(
            "collections/fields/add", "odd", """ "schema": {"fieldName": "doc", "dataType": "JSON", "nullable": true} """);
        string[] documents = ["null", "\"null\"", "\"123\"", "\"[1]\"", "\"\\\"a\\\"\"", "\"text\"", "\"\"", "{\"a\":1e400}", "1.10"];
        string[] keys = ["{}", """{"$partition":"p"}""", """{"ID":1}""", """{"a":null}""", """{"":"[1]"}""", """{"n":9007199254740993}"""];
        foreach (var (id, document) in documents.Index())
        {
            var request = new InsertRequest { CollectionName = "odd", NumRows = 1 };
            request.FieldsData.Add(
            [
                new FieldData { FieldName = "id", Type = DataType.Int64, Scalars = new() { LongData = new() { Data = { id } } } },
                new FieldData
                {
                    FieldName = "vector",
                    Type = DataType.FloatVector,
                    Vectors = new() { Dim = 2, FloatVector = new() { Data = { 1, 2 } } },
                },
                Json("doc", document),
                Json("$meta", keys[id % keys.Length]),
            ]);
            Assert.Equal("", (await server.Grpc.InsertAsync(request)).Status.Reason);
        }

        await AssertRoundTripsAsync("odd");

        static FieldData Json(string name, string text) => new()
        {
            FieldName = name,
            Type = DataType.Json,
            Scalars = new() { JsonData = new() { Data = { ByteString.CopyFromUtf8(text) } } },
        };
    }

    /// <summary>Each field is named after its type, and has the largest capacity that the server allows.</summary>
    private async Task CreateWithEveryTypeAsync(string collectionName, int dim, bool nullable)
    {
        object[] fields =
        [
            new { fieldName = "id", dataType = "Int64", isPrimary = true },
            .. s_plainTypes.Select(type => new { fieldName = type, dataType = type, nullable, elementTypeParams = Parameters(type, dim) }),
            .. RandomField.ElementTypes.Select(type => new
            {
                fieldName = $"{type}s",
                dataType = "Array",
                elementDataType = type,
                nullable,
                elementTypeParams = new Dictionary<string, int>(Parameters(type, dim))
                {
                    ["max_capacity"] = ExtremeValues.Limits.ArrayCapacityMax,
                },
            }),
        ];
        var parts = s_partTypes.Select(type => new { fieldName = type, dataType = type, elementTypeParams = Parameters(type, dim: 8) });
        object[] structArrayFields = [new { name = "parts", nullable, typeParams = new { max_capacity = 2 }, fields = parts }];
        var schema = new { enableDynamicField = true, fields, structArrayFields };
        var indexParams = RandomField.VectorTypes.Append("parts[FloatVector]").Select(fieldName => new { fieldName });
        await PostAsync("collections/create", new { collectionName, schema, indexParams });

        static Dictionary<string, int> Parameters(string type, int dim) => type switch
        {
            "VarChar" => new() { ["max_length"] = ExtremeValues.Limits.VarCharBytesMax },
            not "SparseFloatVector" when RandomField.VectorTypes.Contains(type) => new() { ["dim"] = dim },
            _ => [],
        };
    }

    private async Task AssertRoundTripsAsync(string source)
    {
        var expected = await RowsAsync(source);
        foreach (var format in s_formats)
        {
            var file = _commands.PathOf($"rows.{format}");
            await _commands.CreateLikeAsync(source, format);
            try
            {
                Assert.Equal(0, await _commands.RunAsync("export", source, "--to", file));
                await _commands.ImportAsync(format, file);
                Assert.Equal(expected, await RowsAsync(format));
                Assert.Equal(0, await _commands.RunAsync("import", format, file));
                Assert.Equal(expected, await RowsAsync(format));
            }
            finally
            {
                await _commands.PostAsync("collections/drop", format);
            }
        }
    }

    /// <summary>The columns of each partition with rows. Only a query for <c>$meta</c> alone has the keys that a field hides.</summary>
    private async Task<List<string>> RowsAsync(string name)
    {
        var isDynamic = (await server.Grpc.DescribeCollectionAsync(new() { CollectionName = name })).Schema.EnableDynamicField;
        var partitions = (await server.Grpc.ShowPartitionsAsync(new() { CollectionName = name })).PartitionNames;
        var columns = new List<string>();
        foreach (var partition in partitions)
        {
            foreach (var fields in new[] { "*", "$meta" }.Take(isDynamic ? 2 : 1))
            {
                var query = new QueryRequest { CollectionName = name, ConsistencyLevel = ConsistencyLevel.Strong };
                query.OutputFields.Add(fields);
                query.PartitionNames.Add(partitions.Count > 1 ? partition : "");
                query.QueryParams.Add(new Contracts.Wire.Common.KeyValuePair { Key = "limit", Value = "1000" });
                var found = await server.Grpc.QueryAsync(query);
                Assert.Equal("", found.Status.Reason);
                var keys = found.FieldsData.Single(column => column.FieldName == "id").Scalars;
                if (keys is not ({ LongData.Data: [] } or { StringData.Data: [] }))
                {
                    columns.AddRange(found.FieldsData.Select(column => $"{partition} {fields} {WithoutIds(column)}"));
                }
            }
        }

        return [.. columns.Order(StringComparer.Ordinal)];
    }

    /// <summary>An added field follows the dynamic field in its collection, and precedes it in a copy.</summary>
    private static FieldData WithoutIds(FieldData column)
    {
        column.FieldId = 0;
        column.StructArrays?.Fields.ToList().ForEach(part => part.FieldId = 0);
        return column;
    }

    private async Task PostAsync(string route, object body) => await server.GetAsync(route, JsonSerializer.Serialize(body));
}
