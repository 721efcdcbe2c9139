using System.Collections.Immutable;
using System.Net;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Transport;
using Wire = MiniMilvus.Contracts.Internal.Query;

namespace MiniMilvus.Host.Tests;

/// <summary>The form in which a filter reaches a query node over gRPC.</summary>
public sealed class RemoteFilterTests
{
    private const string Filter = "id in [1, -2] or not id > 7";

    private static readonly CollectionSchema s_schema = new()
    {
        Name = "c",
        Fields = [new() { Id = new(100), Name = "id", Type = DataType.Int64, IsPrimaryKey = true }],
    };

    private readonly RecordingNode _node = new();

    [Fact]
    public async Task Node_of_this_release_gets_the_tree()
    {
        await ReadAsync(Service(), ReadFilter.Of(FilterExpression.Parse(Filter, s_schema)));
        Assert.Equal([$"tree: {Filter}", $"tree: {Filter}"], _node.Received);
    }

    [Fact]
    public async Task Node_of_an_older_release_gets_the_text()
    {
        await ReadAsync(new OlderService(_node), ReadFilter.Of(FilterExpression.Parse(Filter, s_schema)));
        Assert.Equal([$"text: {Filter}", $"text: {Filter}"], _node.Received);
    }

    [Theory]
    [InlineData(Filter), InlineData("")]
    public async Task Text_of_an_older_proxy_reaches_the_node(string text)
    {
        await ReadAsync(Service(), new ReadFilter(text));
        Assert.Equal([$"text: {text}", $"text: {text}"], _node.Received);
    }

    [Fact]
    public async Task Rejected_tree_is_not_sent_again_as_text()
    {
        var unknown = ReadFilter.Of(new IsNullFilter(new FieldOperand(s_schema.PrimaryKey with { Id = new(101) })));
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => ReadAsync(Service(), unknown));
        Assert.Equal(ErrorKind.Invalid, error.Kind);
        Assert.Empty(_node.Received);
    }

    private QueryNodeGrpcService Service() =>
        new(_node, null!, new CatalogView(null!, TimeProvider.System), null!, NoStations.Instance, TimeProvider.System);

    private static async Task ReadAsync<T>(T service, ReadFilter filter)
        where T : class
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        builder.Services.AddSingleton(service);
        await using var server = builder.Build();
        server.MapGrpcService<T>();
        await server.StartAsync();

        using var connections = new Connections(shown: null);
        var remote = new RemoteQueryNode(connections.Connect(server.Urls.Single()));
        var search = new SearchRequest
        {
            Collection = default,
            Channels = [],
            VectorField = default,
            Metric = default,
            TopK = 1,
            Queries = default,
            QueryCount = 1,
            Point = ReadPoint.AtLeast(default),
            Where = filter,
        };
        await remote.SearchAsync(search, default);
        await remote.RetrieveAsync(
            new() { Collection = default, Channels = [], Point = ReadPoint.AtLeast(default), Where = filter }, default);
    }

    /// <summary>Like the service of 0.8.0, it has only the methods that take text, and ignores an encoded filter.</summary>
    private sealed class OlderService(RecordingNode node) : Wire.QueryNodeService.QueryNodeServiceBase
    {
        public override async Task<Wire.SearchResponse> Search(Wire.SearchRequest request, ServerCallContext context)
        {
            request.ClearEncodedFilter();
            return QueryWire.ToWire(await node.SearchAsync(QueryWire.FromWire(request), default));
        }

        public override async Task<Wire.RetrieveResponse> Retrieve(Wire.RetrieveRequest request, ServerCallContext context)
        {
            request.ClearEncodedFilter();
            return QueryWire.ToWire(await node.RetrieveAsync(QueryWire.FromWire(request), default));
        }
    }

    private sealed class RecordingNode : IQueryNode
    {
        public List<string> Received { get; } = [];

        public ValueTask<SearchResult> SearchAsync(SearchRequest request, CancellationToken ct)
        {
            Note(request.Where);
            var keys = new ScalarColumn<long>(s_schema.PrimaryKey.Id, DataType.Int64, Array.Empty<long>());
            return new(new SearchResult([0], keys, [], [], default, new SearchCost(0, 0, 0, 0)));
        }

        public ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest request, CancellationToken ct)
        {
            Note(request.Where);
            return new(new RetrieveResult([], 0, default));
        }

        public ValueTask<Timestamp> ReachAsync(
            CollectionId collection, ImmutableArray<VChannel> channels, Timestamp guarantee, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<LoadStatus> GetLoadStatusAsync(CollectionId collection, CancellationToken ct) => throw new NotSupportedException();

        private void Note(ReadFilter filter) =>
            Received.Add(filter.Encoded is { } tree ? $"tree: {FilterDecoder.Decode(tree, s_schema).ToText()}" : $"text: {filter.Text}");
    }
}
