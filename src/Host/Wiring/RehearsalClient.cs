using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Errors;
using CallInvoker = Grpc.Core.CallInvoker;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Host.Wiring;

/// <summary>The common requests of a client, on synthetic vectors, for <see cref="StandbyWarmUp"/>.</summary>
internal sealed class RehearsalClient(CallInvoker proxy, TimeProvider time)
{
    private const string Name = "rehearsal", Key = "id", Vector = "vector";
    private const int Dimension = 32, Rows = 64;
    private static readonly TimeSpan s_flushPoll = TimeSpan.FromMilliseconds(50);
    private readonly MilvusService.MilvusServiceClient _client = new(proxy);
    private readonly Random _random = new(1);
    private long _nextKey;

    public async Task CreateAsync(CancellationToken ct)
    {
        var schema = new CollectionSchema();
        schema.Fields.Add(new FieldSchema { Name = Key, DataType = DataType.Int64, IsPrimaryKey = true });
        schema.Fields.Add(new FieldSchema { Name = Vector, DataType = DataType.FloatVector, TypeParams = { Pair("dim", $"{Dimension}") } });
        Check(await _client.CreateCollectionAsync(new() { CollectionName = Name, Schema = schema.ToByteString() }, cancellationToken: ct));
        Check(await _client.CreateIndexAsync(
            new() { CollectionName = Name, FieldName = Vector, ExtraParams = { Pair("metric_type", "L2") } }, cancellationToken: ct));
        Check(await _client.LoadCollectionAsync(new() { CollectionName = Name }, cancellationToken: ct));
    }

    public async Task WriteAsync(CancellationToken ct)
    {
        var keys = new LongArray { Data = { Enumerable.Range(0, Rows).Select(_ => _nextKey++) } };
        var floats = new FloatArray { Data = { Enumerable.Range(0, Rows * Dimension).Select(_ => _random.NextSingle()) } };
        FieldData[] fields =
        [
            new() { FieldName = Key, Type = DataType.Int64, Scalars = new() { LongData = keys } },
            new() { FieldName = Vector, Type = DataType.FloatVector, Vectors = new() { Dim = Dimension, FloatVector = floats } },
        ];
        var insert = new InsertRequest { CollectionName = Name, NumRows = Rows, FieldsData = { fields } };
        Check((await _client.InsertAsync(insert, cancellationToken: ct)).Status);
        Check((await _client.DeleteAsync(new() { CollectionName = Name, Expr = $"{Key} in [0]" }, cancellationToken: ct)).Status);
    }

    public async Task FlushAsync(CancellationToken ct)
    {
        var flush = await _client.FlushAsync(new() { CollectionNames = { Name } }, cancellationToken: ct);
        Check(flush.Status);
        var state = new GetFlushStateRequest { CollectionName = Name, SegmentIDs = { flush.CollSegIDs[Name].Data } };
        while (!(await _client.GetFlushStateAsync(state, cancellationToken: ct)).Flushed)
        {
            await Task.Delay(s_flushPoll, time, ct);
        }
    }

    public async Task ReadAsync(CancellationToken ct)
    {
        var origin = ByteString.CopyFrom(new byte[Dimension * sizeof(float)]);
        var vectors = new PlaceholderValue { Type = PlaceholderType.FloatVector, Values = { origin } };
        var search = new SearchRequest
        {
            CollectionName = Name,
            SearchParams = { Pair("topk", "10") },
            PlaceholderGroup = new PlaceholderGroup { Placeholders = { vectors } }.ToByteString(),
        };
        Check((await _client.SearchAsync(search, cancellationToken: ct)).Status);
        var query = new QueryRequest { CollectionName = Name, Expr = $"{Key} in [1, {_nextKey - 1}]", OutputFields = { Vector } };
        Check((await _client.QueryAsync(query, cancellationToken: ct)).Status);
    }

    private static KeyValuePair Pair(string key, string value) => new() { Key = key, Value = value };

    private static void Check(Status status)
    {
        if (status.Code != 0)
        {
            throw MiniMilvusException.Unavailable(status.Reason);
        }
    }
}
