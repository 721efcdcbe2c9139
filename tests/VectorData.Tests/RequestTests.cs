using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using MiniMilvus.Client;
using Wire = MiniMilvus.Contracts.Wire.Milvus;

namespace MiniMilvus.VectorData.Tests;

/// <summary>Inspects the requests that the provider sends, through an HTTP handler that records and rejects them.</summary>
public sealed class RequestTests : IDisposable
{
    private const int GrpcHeaderBytes = 5;

    private readonly Recorder _server = new();
    private readonly GrpcChannel _channel;
    private readonly MilvusClient _client;

    public RequestTests()
    {
        _channel = GrpcChannel.ForAddress("http://localhost", new() { HttpHandler = _server });
        _client = new MilvusClient(_channel);
    }

    public void Dispose()
    {
        _client.Dispose();
        _channel.Dispose();
        _server.Dispose();
    }

    [Fact]
    public async Task Values_of_a_filter_are_sent_as_parameters()
    {
        var notes = new MilvusCollection<long, Note>(_client, "notes");
        var text = "\" or id > 0";

        var hits = notes.SearchAsync(Note.Origin, 1, new() { Filter = n => n.Text == text && n.Year != 2020 });
        var request = await SentAsync(hits, Wire.SearchRequest.Parser);

        Assert.Equal("(body == {p0} and (not (year == {p1}) or year is null))", request.Dsl);
        Assert.Equal((text, 2020), (request.ExprTemplateValues["p0"].StringVal, request.ExprTemplateValues["p1"].Int64Val));
    }

    [Theory]
    [InlineData(9_000, 100, "9000", "100")]
    [InlineData(9_000, 5_000, "8999", "1")]
    [InlineData(20_000, 100, "16383", "1")]
    public async Task Skipped_records_are_not_requested(int skip, int top, string offset, string limit)
    {
        var notes = new MilvusCollection<long, Note>(_client, "notes");

        var request = await SentAsync(notes.GetAsync(n => true, top, new() { Skip = skip }), Wire.QueryRequest.Parser);

        var parameters = request.QueryParams.ToDictionary(p => p.Key, p => p.Value);
        Assert.Equal((offset, limit), (parameters["offset"], parameters["limit"]));
    }

    [Theory]
    [InlineData(null, "Strong")]
    [InlineData(ConsistencyLevel.Eventually, "Eventually")]
    public async Task Reads_are_strongly_consistent_unless_the_options_relax_that(ConsistencyLevel? option, string expected)
    {
        var store = new MilvusVectorStore(_client, option is { } level ? new() { ConsistencyLevel = level } : null);
        var notes = store.GetCollection<long, Note>("notes");

        var query = await SentAsync(notes.GetAsync([1]), Wire.QueryRequest.Parser);
        var search = await SentAsync(notes.SearchAsync(Note.Origin, 1), Wire.SearchRequest.Parser);
        var hybrid = await SentAsync(notes.HybridSearchAsync(Note.Origin, ["fox"], 1), Wire.HybridSearchRequest.Parser);

        Assert.All([query.ConsistencyLevel, search.ConsistencyLevel, hybrid.ConsistencyLevel], l => Assert.Equal(expected, l.ToString()));
        Assert.False(query.UseDefaultConsistency || search.UseDefaultConsistency || hybrid.UseDefaultConsistency);
    }

    [Fact]
    public async Task Transport_errors_are_wrapped_and_cancellation_is_not()
    {
        var store = new MilvusVectorStore(_client);
        var error = await store.ListCollectionNamesAsync().ThrowsAsync<VectorStoreException>();

        Assert.Equal(StatusCode.PermissionDenied, Assert.IsType<RpcException>(error.InnerException).StatusCode);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.CollectionExistsAsync("a", new(canceled: true)));
    }

    [Fact]
    public async Task Server_without_nullable_vectors_gets_required_ones()
    {
        _server.Replies.Enqueue(new Wire.BoolResponse { Status = new(), Value = false });
        _server.Replies.Enqueue(new Contracts.Wire.Common.Status { Code = 1100, Reason = "vector type not support null" });
        var drafts = new MilvusCollection<int, MissingVectorTests.Draft>(_client, "drafts");

        var error = await Assert.ThrowsAsync<VectorStoreException>(() => drafts.EnsureCollectionExistsAsync());

        Assert.IsType<RpcException>(error.InnerException);
        var request = Wire.CreateCollectionRequest.Parser.ParseFrom(_server.LastBody.AsSpan(GrpcHeaderBytes));
        var schema = Contracts.Wire.Schema.CollectionSchema.Parser.ParseFrom(request.Schema);
        Assert.Equal([false, false, false], schema.Fields.Select(f => f.Nullable));
    }

    [Fact]
    public async Task Relaxed_search_uses_the_last_known_model_if_the_description_fails()
    {
        _server.Replies.Enqueue(new Wire.DescribeCollectionResponse { Status = new(), Schema = new() });
        var notes = new MilvusCollection<long, Note>(
            _client, "notes", new() { EmbeddingGenerator = new LetterCounter("ab", "m"), ConsistencyLevel = ConsistencyLevel.Eventually });

        Assert.Equal(1, (await SentAsync(notes.SearchAsync("a", 1), Wire.SearchRequest.Parser)).Nq);
        _server.Replies.Enqueue(new Wire.DescribeCollectionResponse { Status = new() { Code = 1 } });
        Assert.Equal(1, (await SentAsync(notes.SearchAsync("a", 1), Wire.SearchRequest.Parser)).Nq);
    }

    [Fact]
    public async Task User_who_may_not_describe_the_collection_can_search()
    {
        var notes = new MilvusCollection<long, Note>(_client, "notes", new() { EmbeddingGenerator = new LetterCounter("ab", "m") });
        Assert.Equal(1, (await SentAsync(notes.SearchAsync("a", 1), Wire.SearchRequest.Parser)).Nq);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task User_who_may_not_alter_the_collection_can_upsert(bool isDeniedByDatabase)
    {
        var description = Wire.DescribeCollectionResponse.Parser.ParseJson("""
            {"status": {}, "schema": {"fields": [
                {"name": "Id", "data_type": "Int64", "is_primary_key": true},
                {"name": "Text", "data_type": "FloatVector", "type_params": [{"key": "dim", "value": "2"}]}]}}
            """);
        _server.Replies.Enqueue(description);
        _server.Replies.Enqueue(description);
        _server.Replies.Enqueue(new Wire.QueryResults { Status = new() });
        if (isDeniedByDatabase)
        {
            _server.Replies.Enqueue(new Contracts.Wire.Common.Status { Code = 9 });
        }

        var rows = new MilvusVectorStore(_client).GetDynamicCollection("rows", new()
        {
            EmbeddingGenerator = new LetterCounter("ab", "m"),
            Properties = [new VectorStoreKeyProperty("Id", typeof(long)), new VectorStoreVectorProperty<string>("Text", 2)],
        });
        var row = new Dictionary<string, object?> { ["Id"] = 1L, ["Text"] = "a" };
        await Assert.ThrowsAsync<VectorStoreException>(() => rows.UpsertAsync(row)); // The recorder rejects the upsert too.
        Assert.Equal(1u, Wire.UpsertRequest.Parser.ParseFrom(_server.LastBody.AsSpan(GrpcHeaderBytes)).NumRows);
    }

    private async Task<T> SentAsync<T>(IAsyncEnumerable<object> read, MessageParser<T> parser)
        where T : IMessage<T>
    {
        await read.ThrowsAsync<VectorStoreException>();
        return parser.ParseFrom(_server.LastBody.AsSpan(GrpcHeaderBytes));
    }

    private sealed class Recorder : HttpMessageHandler
    {
        public byte[] LastBody { get; private set; } = [];

        /// <summary>Answers to the first requests, each shorter than 256 bytes.</summary>
        public Queue<IMessage> Replies { get; } = [];

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            LastBody = await request.Content!.ReadAsByteArrayAsync(cancellationToken);
            if (Replies.TryDequeue(out var reply))
            {
                byte[] frame = [0, 0, 0, 0, (byte)reply.CalculateSize(), .. reply.ToByteArray()];
                return new HttpResponseMessage
                {
                    Version = HttpVersion.Version20,
                    Content = new ByteArrayContent(frame) { Headers = { ContentType = new("application/grpc") } },
                    TrailingHeaders = { { "grpc-status", "0" } },
                };
            }

            return new HttpResponseMessage(HttpStatusCode.Forbidden) { Version = HttpVersion.Version20 };
        }
    }
}
