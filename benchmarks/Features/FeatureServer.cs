using System.Text.Json;
using System.Text.Json.Serialization;
using Grpc.Net.Client;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>The server that the gRPC and REST drivers share, its connections and its collections.</summary>
internal sealed class FeatureServer : IDisposable
{
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromMilliseconds(50);

    private static readonly JsonSerializerOptions s_json = new()
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Converters = { new FloatAsDouble() },
    };

    private readonly HashSet<string> _loaded = [];

    public FeatureServer(ServerProcess process)
    {
        Process = process;
        Clock = new CpuClock(process.Id);
        Channel = GrpcChannel.ForAddress($"http://{process.Grpc}", new GrpcChannelOptions { MaxReceiveMessageSize = null });
        Client = new MilvusClient(Channel);
        Http = new HttpClient { BaseAddress = new Uri($"http://{process.Grpc}/v2/vectordb/") };
    }

    public ServerProcess Process { get; }

    public CpuClock Clock { get; }

    public GrpcChannel Channel { get; }

    public MilvusClient Client { get; }

    public HttpClient Http { get; }

    public static byte[] Json(object value) => JsonSerializer.SerializeToUtf8Bytes(value, s_json);

    public static IEnumerable<Dictionary<string, object>> JsonRows(IEnumerable<Field> fields, Document[] documents) =>
        documents.Select(d => fields.ToDictionary(f => f.Name, f => f.Value!(d)));

    /// <returns>The member <c>data</c> of the response.</returns>
    public async Task<JsonElement> PostAsync(string route, byte[] body)
    {
        using var response = await Http.PostAsync(route, new ByteArrayContent(body));
        var answer = JsonElement.Parse(await response.Content.ReadAsByteArrayAsync());
        return answer.GetProperty("code").GetInt32() == 0
            ? answer.GetProperty("data")
            : throw new InvalidOperationException($"{route}: {answer}");
    }

    public async Task LoadAsync(Workload workload, CollectionSpec spec)
    {
        var name = workload.NameOf(spec);
        if (!_loaded.Add(name))
        {
            return;
        }

        await CreateAsync(name, spec);
        await FillAsync(name, spec, spec.Rows(workload));
        if (spec.IsFlushed)
        {
            await FlushAndIndexAsync(name);
        }
    }

    /// <summary>Over REST, because the client has no arrays of structs.</summary>
    public Task CreateAsync(string name, CollectionSpec spec) => PostAsync("collections/create", Json(new
    {
        collectionName = name,
        schema = new
        {
            enableDynamicField = spec.Fields.Any(f => f.Type == Field.Dynamic),
            fields = spec.Fields.Where(f => f.Type is not (Field.Dynamic or Field.Struct)).Select(Describe),
            structArrayFields = spec.Fields.Where(f => f.Type == Field.Struct).Select(f => new
            {
                name = f.Name,
                typeParams = new { max_capacity = Document.ChunksPerFile },
                fields = new[] { Describe(new Field("vector", "FloatVector", null, new { dim = Workload.Dimension })) },
            }),
            functions = spec.Fields.Except(spec.WrittenFields)
                .Select(f => new { name = "bm25", type = "BM25", inputFieldNames = new[] { "text" }, outputFieldNames = new[] { f.Name } }),
        },
        indexParams = spec.Fields.Where(f => f.Index is not null).Select(f => new
        {
            fieldName = f.Type == Field.Struct ? $"{f.Name}[vector]" : f.Name,
            indexType = f.Index,
            metricType = f.Metric,
            @params = f.Index == "NGRAM" ? new { min_gram = 2, max_gram = 4 } : null,
        }),
        @params = new { consistencyLevel = "Strong", ttlSeconds = spec.TtlSeconds },
    }));

    public async Task FillAsync(string name, CollectionSpec spec, Document[] documents)
    {
        var collection = Client.GetCollection(name);
        foreach (var partition in documents.GroupBy(d => spec.HasPartitionPerTenant ? d.Tenant : null))
        {
            if (partition.Key is not null)
            {
                await collection.CreatePartitionAsync(partition.Key);
            }

            foreach (var batch in partition.Chunk(spec.IsFlushed ? 1_000 : 100))
            {
                if (spec.Fields.Any(f => f.Type == Field.Struct))
                {
                    await PostAsync("entities/insert", Json(new { collectionName = name, data = JsonRows(spec.WrittenFields, batch) }));
                }
                else
                {
                    await collection.InsertAsync(Columns.Of(spec.WrittenFields, batch), partition.Key);
                }
            }
        }
    }

    public async Task FlushAndIndexAsync(string name)
    {
        var collection = Client.GetCollection(name);
        await collection.FlushAsync(s_pollInterval);
        await collection.WaitForIndexBuildAsync("", waitingInterval: s_pollInterval);
        await Clock.WaitUntilQuietAsync(s_pollInterval);
    }

    /// <summary>Returns the collection to subscribe to, and the token to start after, or null to start with a snapshot.</summary>
    public async Task<(string Name, string? Token)> PrepareAsync(Workload workload, Subscribe operation)
    {
        if (!operation.FromLog)
        {
            return (workload.NameOf(operation.Collection), null);
        }

        var name = $"feed_{Guid.NewGuid():N}";
        await CreateAsync(name, operation.Collection);

        // A named subscription retains the log.
        var start = await Client.GetCollection(name).SubscribeAsync(SubscriptionStart.Now, "holder").FirstAsync();
        await FillAsync(name, operation.Collection, operation.Collection.Rows(workload));
        await FlushAndIndexAsync(name);
        return (name, start.Token);
    }

    public void Dispose()
    {
        Http.Dispose();
        Client.Dispose();
        Channel.Dispose();
    }

    private static object Describe(Field field) => new
    {
        fieldName = field.Name,
        dataType = field.Type,
        elementDataType = field.Type == "Array" ? "VarChar" : null,
        elementTypeParams = field.Parameters,
        isPrimary = field.IsPrimary,
        isPartitionKey = field.IsPartitionKey,
    };

    /// <summary>Python and JavaScript print a float with the 17 digits of a double.</summary>
    private sealed class FloatAsDouble : JsonConverter<float>
    {
        public override float Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) => reader.GetSingle();

        public override void Write(Utf8JsonWriter writer, float value, JsonSerializerOptions options) =>
            writer.WriteNumberValue((double)value);
    }
}
