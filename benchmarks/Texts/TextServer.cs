using System.Globalization;
using Google.Protobuf;
using Grpc.Net.Client;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Benchmarks.Texts;

/// <summary>A server of any build with one collection of texts, whose BM25 field is called "counts".</summary>
internal sealed class TextServer(ServerProcess process) : IAsyncDisposable
{
    public const int K = 10;
    private const string Collection = "texts";
    private const int BatchRows = 2_000;
    private static readonly TimeSpan s_loadTimeMax = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromSeconds(1);

    private readonly GrpcChannel _channel = GrpcChannel.ForAddress(
        $"http://{process.Grpc}", new GrpcChannelOptions { MaxReceiveMessageSize = null, MaxSendMessageSize = null });

    public TimeSpan CpuTime => process.CpuTime;

    private MilvusService.MilvusServiceClient Service => new(_channel);

    public static async Task<TextServer> StartAsync(string program, string name) =>
        new(await ServerProcess.StartProgramAsync(program, Bench.NewFolder(name)));

    public static SearchRequest Request(string field, PlaceholderType type, IEnumerable<ByteString> queries, string filter = "")
    {
        var value = new PlaceholderValue { Tag = "$0", Type = type, Values = { queries } };
        return new SearchRequest
        {
            CollectionName = Collection, Dsl = filter, DslType = DslType.BoolExprV1, ConsistencyLevel = ConsistencyLevel.Bounded,
            GuaranteeTimestamp = 2, // Without it, the level counts as not named.
            PlaceholderGroup = new PlaceholderGroup { Placeholders = { value } }.ToByteString(),
            SearchParams = { Pair("topk", $"{K}"), Pair("anns_field", field), Pair("params", "{}") },
        };
    }

    public static SearchRequest TextRequest(params string[] queries) =>
        Request("counts", PlaceholderType.VarChar, queries.Select(ByteString.CopyFromUtf8));

    /// <summary>Inserts and flushes the rows, and waits until all background work has ended. A row's key is its number.</summary>
    /// <param name="hasVectors">Adds the fields "vector" and "sparse" from <see cref="TextData"/>, and enables text_match.</param>
    public async Task LoadAsync(int rows, Func<int, string> textOf, bool hasVectors)
    {
        await CreateAsync(hasVectors);
        foreach (var batch in Enumerable.Range(0, rows).Chunk(BatchRows))
        {
            var request = InsertOf(batch, textOf, hasVectors);
            Status status;
            while ((status = (await Service.InsertAsync(request)).Status) is { Code: not 0, Retriable: true })
            {
                await Task.Delay(s_pollInterval); // Backpressure.
            }

            Check(status);
        }

        Check((await Service.FlushAsync(new FlushRequest { CollectionNames = { Collection } })).Status);
        using var timeout = new CancellationTokenSource(s_loadTimeMax);
        TimeSpan before;
        do
        {
            before = CpuTime;
            await Task.Delay(s_pollInterval, timeout.Token);
        }
        while (CpuTime - before > s_pollInterval / 10 || await process.MetricAsync("minimilvus_querynode_growing_rows") > 0);
    }

    public async Task<SearchResultData> SearchAsync(SearchRequest request)
    {
        var response = await Service.SearchAsync(request);
        Check(response.Status);
        return response.Results;
    }

    /// <summary>Sends the requests one after another.</summary>
    public async Task<List<SearchResultData>> SearchAsync(IEnumerable<SearchRequest> requests)
    {
        var results = new List<SearchResultData>();
        foreach (var request in requests)
        {
            results.Add(await SearchAsync(request));
        }

        return results;
    }

    public ValueTask DisposeAsync()
    {
        _channel.Dispose();
        return process.DisposeAsync();
    }

    private async Task CreateAsync(bool hasVectors)
    {
        var text = new FieldSchema { Name = "text", DataType = DataType.VarChar };
        text.TypeParams.Add([Pair("max_length", "65535"), Pair("enable_analyzer", "true")]);
        var schema = new CollectionSchema { Name = Collection };
        schema.Fields.Add([new FieldSchema { Name = "id", DataType = DataType.Int64, IsPrimaryKey = true }, text,
            new FieldSchema { Name = "counts", DataType = DataType.SparseFloatVector }]);
        schema.Functions.Add(new FunctionSchema
        {
            Name = "bm25", Type = FunctionType.Bm25, InputFieldNames = { "text" }, OutputFieldNames = { "counts" },
        });
        List<(string Field, string Metric)> indexes = [("counts", "BM25")];
        if (hasVectors)
        {
            text.TypeParams.Add(Pair("enable_match", "true"));
            var dimension = Pair("dim", TextData.Dimension.ToString(CultureInfo.InvariantCulture));
            schema.Fields.Add([new FieldSchema { Name = "vector", DataType = DataType.FloatVector, TypeParams = { dimension } },
                new FieldSchema { Name = "sparse", DataType = DataType.SparseFloatVector }]);
            indexes.AddRange([("vector", "L2"), ("sparse", "IP")]);
        }

        Check(await Service.CreateCollectionAsync(
            new CreateCollectionRequest { CollectionName = Collection, Schema = schema.ToByteString() }));
        foreach (var (field, metric) in indexes)
        {
            Check(await Service.CreateIndexAsync(new CreateIndexRequest
            {
                CollectionName = Collection, FieldName = field,
                ExtraParams = { Pair("index_type", "AUTOINDEX"), Pair("metric_type", metric) },
            }));
        }

        Check(await Service.LoadCollectionAsync(new LoadCollectionRequest { CollectionName = Collection }));
    }

    private static InsertRequest InsertOf(int[] rows, Func<int, string> textOf, bool hasVectors)
    {
        var ids = new ScalarField { LongData = new LongArray { Data = { rows.Select(row => (long)row) } } };
        var texts = new ScalarField { StringData = new StringArray { Data = { rows.Select(textOf) } } };
        var request = new InsertRequest { CollectionName = Collection, NumRows = (uint)rows.Length };
        request.FieldsData.Add(new FieldData { FieldName = "id", Type = DataType.Int64, Scalars = ids });
        request.FieldsData.Add(new FieldData { FieldName = "text", Type = DataType.VarChar, Scalars = texts });
        if (hasVectors)
        {
            var dense = new VectorField { Dim = TextData.Dimension, FloatVector = new() { Data = { rows.SelectMany(TextData.Vector) } } };
            var sparse = new VectorField { SparseFloatVector = new() { Contents = { rows.Select(TextData.Sparse) } } };
            request.FieldsData.Add(new FieldData { FieldName = "vector", Type = DataType.FloatVector, Vectors = dense });
            request.FieldsData.Add(new FieldData { FieldName = "sparse", Type = DataType.SparseFloatVector, Vectors = sparse });
        }

        return request;
    }

    private static KeyValuePair Pair(string key, string value) => new() { Key = key, Value = value };

    private static void Check(Status status)
    {
        if (status.Code != 0)
        {
            throw new InvalidOperationException($"the server rejected a request: {status.Reason}");
        }
    }
}
