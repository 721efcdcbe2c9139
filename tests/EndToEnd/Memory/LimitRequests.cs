using System.Net.Http.Json;
using System.Text.Json;
using System.Text.Json.Nodes;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Launcher;
using ParquetSharp;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;
using Status = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.EndToEnd;

/// <summary>Sends requests of a given size to a <see cref="SmallServer"/>, once each, and returns their status.</summary>
public sealed class LimitRequests : IAsyncLifetime
{
    /// <summary>2,300 texts of 20 KB, and 250,000 short rows.</summary>
    public const string Texts = "texts", Numbers = "numbers";

    /// <summary>In place of a code: an import failed, and named its file.</summary>
    public const int JobFailed = -1;

    private const string Neighbor = "neighbor", Searched = "searched", Written = "written";
    private const int TextBytes = 3000;

    private static readonly object s_text = new { fieldName = "t", dataType = "VarChar", elementTypeParams = new { max_length = 65_535 } };

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private GrpcChannel _channel = null!;

    public SmallServer Server { get; } = new();

    private MilvusService.MilvusServiceClient Client => new(_channel);

    public async ValueTask InitializeAsync()
    {
        await Server.StartAsync();
        var options = new GrpcChannelOptions { HttpHandler = Http2Handler.Create(), DisposeHttpClient = true };
        options.MaxReceiveMessageSize = null;
        _channel = GrpcChannel.ForAddress($"http://{Server.Process.GrpcAddress}", options);
        AssertOk(await CreateAsync(Neighbor, []));
        await FillAsync(Texts, rows: 2_300, batch: 100, new string('x', 20_000));
        await FillAsync(Numbers, rows: 250_000, batch: 50_000, text: null);
        await FillAsync(Searched, rows: 16_384, batch: 16_384, text: null);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        _channel.Dispose();
        await Server.DisposeAsync();
    }

    public async Task WriteToNeighborAsync() => AssertOk((await Client.InsertAsync(RowsOf(Neighbor, first: 0, count: 1))).Status);

    public Task<Status> PadRestAsync(int bytes) =>
        PostAsync("collections/has", new StringContent($$"""{"collectionName": "{{Texts}}"}""".PadRight(bytes)));

    public async Task<Status> PadGrpcAsync(int bytes, bool isCompressed)
    {
        var request = new HasCollectionRequest { CollectionName = Texts, Base = new() { Properties = { ["pad"] = new('x', bytes) } } };
        Metadata headers = isCompressed ? [new("grpc-internal-encoding-request", "gzip")] : [];
        return (await Client.HasCollectionAsync(request, headers)).Status;
    }

    public Task<Status> InsertTextsOverRestAsync(int rows)
    {
        var data = Enumerable.Range(0, rows).Select(id => new { id, v = new[] { id, 1 }, t = new string('x', TextBytes) });
        return WithCollectionAsync(() => PostAsync("entities/insert", new { collectionName = Written, data }), s_text);
    }

    public Task<Status> InsertTextsAsync(int rows) => InsertAsync(rows, [s_text], TextColumn(rows, new string('x', TextBytes)));

    public Task<Status> InsertShortRowsAsync(int rows) => InsertAsync(rows, []);

    /// <summary>The second insert must read and compare the rows of the first.</summary>
    public Task<Status> InsertVersionsAsync(int rows) => WithCollectionAsync(async () =>
    {
        var properties = new Dictionary<string, string> { [DocumentVersions.VersionProperty] = "n" };
        await Server.PostAsync("collections/alter_properties", new { collectionName = Written, properties });
        var versions = new ScalarField { LongData = new() { Data = { new long[rows] } } };
        var request = RowsOf(Written, first: 0, rows, new FieldData { FieldName = "n", Type = DataType.Int64, Scalars = versions });
        await Client.InsertAsync(request);
        return (await Client.InsertAsync(request)).Status;
    }, new { fieldName = "n", dataType = "Int64" });

    public Task<Status> InsertArraysAsync(int rows)
    {
        var array = new ScalarField { LongData = new() { Data = { new long[4000] } } };
        var arrays = new ArrayArray { ElementType = DataType.Int64, Data = { Enumerable.Repeat(array, rows) } };
        var field = new { fieldName = "a", dataType = "Array", elementDataType = "Int64", elementTypeParams = new { max_capacity = 4096 } };
        return InsertAsync(rows, [field], new FieldData { FieldName = "a", Type = DataType.Array, Scalars = new() { ArrayData = arrays } });
    }

    public Task<Status> InsertWideRowAsync(int bytes)
    {
        var texts = new StringArray { Data = { Enumerable.Repeat(new string('x', 32_768), bytes / 32_768) } };
        var arrays = new ArrayArray { ElementType = DataType.VarChar, Data = { new ScalarField { StringData = texts } } };
        var limits = new { max_capacity = 4096, max_length = 65_535 };
        var field = new { fieldName = "a", dataType = "Array", elementDataType = "VarChar", elementTypeParams = limits };
        return InsertAsync(1, [field], new FieldData { FieldName = "a", Type = DataType.Array, Scalars = new() { ArrayData = arrays } });
    }

    public Task<Status> CountAsync(string filter) => QueryAsync(Neighbor, filter, "count(*)");

    public async Task<Status> QueryAsync(string collection, string filter, string field, string? order = null)
    {
        var request = new QueryRequest { CollectionName = collection, Expr = filter, OutputFields = { field } };
        if (order is not null)
        {
            request.QueryParams.Add(new KeyValuePair { Key = "order_by_fields", Value = order });
        }

        return (await Client.QueryAsync(request)).Status;
    }

    public Task<Status> QueryKeysOverRestAsync(int count) => PostAsync("entities/query", new
    {
        collectionName = Neighbor,
        filter = "id in {keys}",
        exprParams = new { keys = Enumerable.Range(0, count) },
    });

    public Task<Status> SearchAsync(int queries, int limit, bool isRange = false) => PostAsync("entities/search", new
    {
        collectionName = limit == 1 ? Neighbor : Searched,
        data = Enumerable.Repeat(new float[2], queries),
        limit,
        searchParams = new { @params = isRange ? new { radius = 1e12 } : new object() },
    });

    public Task<Status> HybridSearchAsync(int searches, int limit) => PostAsync("entities/hybrid_search", new
    {
        collectionName = Searched,
        search = Enumerable.Repeat(new { annsField = "v", data = new[] { new float[2] }, limit }, searches),
        rerank = new { strategy = "rrf" },
        limit = 1,
    });

    public Task<Status> AnalyzeAsync(params string[] text) => PostAsync("common/run_analyzer", new { text });

    public Task<Status> MatchAsync(string function, string text)
    {
        var analyzed = new { max_length = 100, enable_analyzer = true, enable_match = true };
        return FilterAsync(new { fieldName = "g", dataType = "VarChar", elementTypeParams = analyzed }, "1 2", $"{function}(g, '{text}')");
    }

    public Task<Status> RelateAsync(string shape) =>
        FilterAsync(new { fieldName = "g", dataType = "Geometry" }, "LINESTRING (-2 -2, 999 -2, 999 99)", $"st_touches(g, '{shape}')");

    public Task<Status> DeleteAsync(int rows) =>
        WithRowsAsync(rows, async () => (await Client.DeleteAsync(new() { CollectionName = Written, Expr = "id >= 0" })).Status);

    public Task<Status> QueryManyAsync(int rows) => WithRowsAsync(rows, () => QueryAsync(Written, "id >= 0", "id"));

    public Task<Status> InsertFieldsAsync(int fields) =>
        InsertRowAsync("VarChar", new { max_length = 65_535 }, new string('x', 65_535), fields - 2);

    public Task<Status> InsertVectorsAsync(int fields, int dim) => InsertRowAsync("FloatVector", new { dim }, new float[dim], fields - 1);

    public Task<Status> InsertValueAsync(string type, object value) => type switch
    {
        "VarChar" => InsertRowAsync(type, new { max_length = 65_535 }, value, fields: 1),
        "Array" => InsertRowAsync(type, new { max_capacity = 4096 }, value, fields: 1),
        _ => InsertRowAsync(type, new { }, value, fields: 1),
    };

    public Task<Status> InsertIntoShardsAsync(int shards) =>
        WithCollectionAsync(async () => (await Client.InsertAsync(RowsOf(Written, first: 0, count: 1000))).Status, shards, []);

    public Task<Status> CreatePartitionsAsync(int partitions, int nameLength) => WithCollectionAsync(async () =>
    {
        var status = new Status();
        for (var existing = 1; existing < partitions; existing++)
        {
            AssertOk(status);
            var name = $"p{existing}".PadRight(nameLength, '_');
            status = await Client.CreatePartitionAsync(new() { CollectionName = Written, PartitionName = name });
        }

        return status;
    });

    /// <summary>Dropping the collection ends the streams on the server.</summary>
    public async Task<Status> SubscribeAsync(int streams, bool areNamed)
    {
        var client = new SubscriptionService.SubscriptionServiceClient(_channel);
        var calls = new List<AsyncServerStreamingCall<SubscribeResponse>>();
        var last = await WithCollectionAsync(async () =>
        {
            var status = new Status();
            while (calls.Count < streams)
            {
                AssertOk(status);
                calls.Add(client.Subscribe(new() { CollectionName = Written, Subscription = areNamed ? $"s{calls.Count}" : "" }));
                Assert.True(await calls[^1].ResponseStream.MoveNext());
                status = calls[^1].ResponseStream.Current.Status ?? new Status();
            }

            return status;
        });
        foreach (var call in calls)
        {
            await call.ResponseStream.ReadAllAsync().CountAsync();
            call.Dispose();
        }

        return last;
    }

    public async Task<Status> ImportFilesAsync(int files)
    {
        string[] names = [.. Enumerable.Range(0, files).Select(file => $"{file}.csv")];
        foreach (var (id, name) in names.Index())
        {
            await File.WriteAllLinesAsync(PathOf(name), ["id,v", $"{id},\"[1,2]\""]);
        }

        return await WithCollectionAsync(() => ImportAsync(names));
    }

    /// <summary>The file is tiny, but its rows are not.</summary>
    public async Task<Status> ImportDefaultsAsync(int bytes)
    {
        var limits = new { max_length = 65_535 };
        var field = new { fieldName = "t", dataType = "VarChar", elementTypeParams = limits, defaultValue = new string('x', bytes) };
        await File.WriteAllLinesAsync(PathOf("short.csv"), ["id,v", .. Enumerable.Range(0, 4000).Select(id => $"{id},\"[1,2]\"")]);
        return await WithCollectionAsync(() => ImportAsync("short.csv"), field);
    }

    /// <summary>Most of the row is skipped, because a stored row has at most <c>Proxy:MessageBytesMax</c>.</summary>
    public async Task<Status> ImportRowAsync(string format, int bytes)
    {
        var pad = new string('x', bytes);
        var text = format == "csv" ? $"id,v,pad\n1,\"[1,2]\",\"{pad}\"\n" : $$"""[{"id": 1, "v": [1, 2], "pad": "{{pad}}"}]""";
        await File.WriteAllTextAsync(PathOf($"row.{format}"), text);
        return await WithCollectionAsync(() => ImportAsync($"row.{format}"));
    }

    /// <summary>The page has vectors as padded text, so that little is stored.</summary>
    public Task<Status> ImportPageAsync(int bytes)
    {
        var vector = "[1,2]".PadRight(32_768);
        var rows = bytes / vector.Length;
        using var builder = new WriterPropertiesBuilder();
        using var properties = builder.DisableDictionary().DataPagesize(1 << 30).Compression(Compression.Zstd).Build();
        using (var writer = new ParquetFileWriter(PathOf("page.parquet"), [new Column<long>("id"), new Column<string>("v")], properties))
        {
            using var group = writer.AppendRowGroup();
            Write(group, Enumerable.Range(0, rows).Select(id => (long)id));
            Write(group, Enumerable.Repeat(vector, rows));
            writer.Close();
        }

        return WithCollectionAsync(() => ImportAsync("page.parquet"));

        static void Write<T>(RowGroupWriter group, IEnumerable<T> values)
        {
            using var column = group.NextColumn().LogicalWriter<T>();
            column.WriteBatch(values.ToArray());
        }
    }

    private static void AssertOk(Status status) => Assert.True(status.Code == 0, status.Reason);

    private static FieldData TextColumn(int rows, string text) => new()
    {
        FieldName = "t",
        Type = DataType.VarChar,
        Scalars = new() { StringData = new() { Data = { Enumerable.Repeat(text, rows) } } },
    };

    private static InsertRequest RowsOf(string collection, int first, int count, params FieldData[] more)
    {
        var keys = new LongArray { Data = { Enumerable.Range(first, count).Select(id => (long)id) } };
        var vectors = new VectorField { Dim = 2, FloatVector = new() { Data = { Enumerable.Range(0, 2 * count).Select(i => (float)i) } } };
        return new InsertRequest
        {
            CollectionName = collection,
            NumRows = (uint)count,
            FieldsData =
            {
                new FieldData { FieldName = "id", Type = DataType.Int64, Scalars = new() { LongData = keys } },
                new FieldData { FieldName = "v", Type = DataType.FloatVector, Vectors = vectors },
                more,
            },
        };
    }

    private string PathOf(string file) => Path.Combine(Server.Folder.Data, "import", file);

    private Task<Status> CreateAsync(string collectionName, object[] more, int shardsNum = 1)
    {
        object[] fields =
        [
            new { fieldName = "id", dataType = "Int64", isPrimary = true },
            new { fieldName = "v", dataType = "FloatVector", elementTypeParams = new { dim = 2 } },
            .. more,
        ];
        var indexParams = fields.Select(field => JsonSerializer.SerializeToNode(field)!)
            .Where(field => (string?)field["dataType"] == "FloatVector").Select(field => (string?)field["fieldName"])
            .Select(fieldName => new { fieldName, indexName = fieldName, metricType = "L2", indexType = "FLAT" });
        return PostAsync("collections/create", new { collectionName, schema = new { fields }, indexParams, @params = new { shardsNum } });
    }

    private Task<Status> InsertRowAsync(string dataType, object elementTypeParams, object value, int fields)
    {
        var names = Enumerable.Range(0, fields).Select(field => $"f{field}").ToList();
        var row = new Dictionary<string, object>(names.ToDictionary(name => name, _ => value)) { ["id"] = 1, ["v"] = new float[2] };
        var elementDataType = dataType == "Array" ? "Int64" : null;
        return WithCollectionAsync(() => PostAsync("entities/insert", new { collectionName = Written, data = new[] { row } }),
            [.. names.Select(fieldName => new { fieldName, dataType, elementDataType, elementTypeParams })]);
    }

    private Task<Status> FilterAsync(object field, string g, string filter) => WithCollectionAsync(async () =>
    {
        object[] data = [new { id = 1, v = new float[2], g }];
        AssertOk(await PostAsync("entities/insert", new { collectionName = Written, data }));
        return await QueryAsync(Written, filter, "count(*)");
    }, field);

    private Task<Status> WithRowsAsync(int rows, Func<Task<Status>> send) => WithCollectionAsync(async () =>
    {
        const int Batch = 50_000;
        for (var first = 0; first < rows; first += Batch)
        {
            var request = RowsOf(Written, first, Math.Min(Batch, rows - first));
            await BackgroundProcess.WaitAsync([], async () =>
            {
                var status = (await Client.InsertAsync(request)).Status;
                return (status.Code, $"expected the backpressure to end, found {status}");
            });
        }

        return await send();
    });

    private async Task FillAsync(string collectionName, int rows, int batch, string? text)
    {
        AssertOk(await CreateAsync(collectionName, text is null ? [] : [s_text]));
        for (var first = 0; first < rows; first += batch)
        {
            var request = RowsOf(collectionName, first, batch, text is null ? [] : [TextColumn(batch, text)]);
            AssertOk((await Client.InsertAsync(request)).Status);
        }

        await Server.PostAsync("collections/flush", new { collectionName });
    }

    private Task<Status> InsertAsync(int rows, object[] fields, params FieldData[] columns) =>
        WithCollectionAsync(async () => (await Client.InsertAsync(RowsOf(Written, first: 0, rows, columns))).Status, fields);

    private Task<Status> WithCollectionAsync(Func<Task<Status>> write, params object[] fields) =>
        WithCollectionAsync(write, shards: 1, fields);

    /// <summary>The read makes sure that the query node has taken in the rows too.</summary>
    private async Task<Status> WithCollectionAsync(Func<Task<Status>> write, int shards, object[] fields)
    {
        if (await CreateAsync(Written, fields, shards) is { Code: not 0 } rejected)
        {
            return rejected;
        }

        try
        {
            var status = await write();
            AssertOk(await QueryAsync(Written, "", "count(*)"));
            return status;
        }
        finally
        {
            await Server.PostAsync("collections/drop", new { collectionName = Written });
        }
    }

    private async Task<Status> ImportAsync(params string[] files)
    {
        var request = new ImportRequest { CollectionName = Written, Files = { files } };
        request.Options.Add(new KeyValuePair { Key = "skip_columns", Value = "pad" });
        var created = await Client.ImportAsync(request);
        if (created.Status.Code != 0)
        {
            return created.Status;
        }

        var job = new { jobId = $"{created.Tasks.Single()}" };
        JsonNode found = null!;
        await BackgroundProcess.WaitAsync([], async () =>
        {
            found = await Server.PostAsync("jobs/import/describe", job);
            return ((string?)found["state"] is "Completed" or "Failed" ? 0 : 1, $"expected the import to end, found {found}");
        });
        if ((string?)found["reason"] is not { } reason)
        {
            return new Status();
        }

        Assert.Contains(files[0], reason, StringComparison.Ordinal);
        return new Status { Code = JobFailed, Reason = reason };
    }

    private Task<Status> PostAsync(string route, object body) =>
        PostAsync(route, new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(body)));

    private async Task<Status> PostAsync(string route, HttpContent content)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, $"http://{Server.Process.GrpcAddress}/v2/vectordb/{route}");
        request.Content = content;
        request.Headers.ExpectContinue = true; // The server may answer without reading the body.
        using var response = await _http.SendAsync(request);
        var answer = (await response.Content.ReadFromJsonAsync<JsonNode>())!;
        return new Status { Code = (int)answer["code"]!, Reason = (string?)answer["message"] ?? "" };
    }
}
