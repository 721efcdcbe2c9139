using System.Collections.Concurrent;
using System.Diagnostics;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.Extensions.Logging;
using static MiniMilvus.Client.Tests.RealServer;

namespace MiniMilvus.Client.Tests;

/// <summary>Retries, timeouts and traces against the real server.</summary>
[Collection(nameof(RealServer))]
public sealed class CallTests(RealServer server)
{
    private static readonly MilvusClientOptions s_noBackoff = new() { Retry = new() { InitialBackoff = TimeSpan.Zero } };

    [Fact]
    public async Task Request_whose_reply_is_lost_is_retried_and_applied_once()
    {
        var name = (await server.CreateAsync(FieldSchema.Create<long>("id", isPrimaryKey: true, autoId: true))).Name;
        var network = new FaultyNetwork();
        using var channel = Open(network);
        using var client = new MilvusClient(channel, s_noBackoff);
        var collection = client.GetCollection(name);

        var inserted = await LoseReplyAsync(() => collection.InsertAsync(Rows(1, 2, 3)[1..]));
        Assert.Equal(3, await LoseReplyAsync(() => collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong)));
        var ids = inserted.Ids.LongIds!;
        Assert.Equal(3, (await LoseReplyAsync(() => collection.DeleteAsync($"id >= {ids[0]} and id <= {ids[2]}"))).DeleteCount);

        async Task<T> LoseReplyAsync<T>(Func<Task<T>> call)
        {
            network.AfterNextReply = _ => throw new HttpRequestException("connection lost", new IOException());
            var result = await call();
            Assert.Null(network.AfterNextReply);
            return result;
        }
    }

    [Fact]
    public async Task Reply_that_never_arrives_ends_in_DeadlineExceeded()
    {
        var (network, time) = (new FaultyNetwork(), new ManualTime());
        using var channel = Open(network);
        using var client = new MilvusClient(channel, new MilvusClientOptions { TimeProvider = time });
        network.AfterNextReply = ct =>
        {
            time.Advance(TimeSpan.FromMinutes(5));
            return Task.Delay(Timeout.Infinite, ct);
        };
        var error = await Assert.ThrowsAsync<RpcException>(() => client.GetVersionAsync().WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Equal(StatusCode.DeadlineExceeded, error.StatusCode);
    }

    [Fact]
    public async Task Insert_rejected_by_backpressure_is_retried()
    {
        var full = new RealServer { StreamingNode = new() { BacklogBytesMax = 1, BacklogDelayMax = TimeSpan.Zero } };
        await full.InitializeAsync();
        try
        {
            var log = new RecordingLogger();
            using var client = new MilvusClient(full.Endpoint, s_noBackoff with { LoggerFactory = log });
            var collection = client.GetCollection((await full.CreateAsync()).Name);
            // A checkpoint may empty the backlog at any moment, so any one attempt may be accepted.
            var acknowledged = 0;
            for (var id = 0; id < 1000 && !log.Entries.Any(e => e.Level == LogLevel.Warning); id++)
            {
                var error = await Record.ExceptionAsync(() => collection.InsertAsync(Rows(id)));
                Assert.True(error is null or MilvusException { ErrorCode: 8 }, error?.Message);
                acknowledged += error is null ? 1 : 0;
            }
            Assert.Contains(log.Entries, e => e.Level == LogLevel.Warning && e.Message.Contains("unflushed", StringComparison.Ordinal));
            Assert.Equal(acknowledged, await collection.CountAsync(consistencyLevel: ConsistencyLevel.Strong));
        }
        finally
        {
            await full.DisposeAsync();
        }
    }

    [Fact]
    public async Task Span_follows_the_database_conventions_and_its_id_reaches_the_server()
    {
        using var parent = new Activity("test").Start();
        var spans = new ConcurrentQueue<Activity>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = source => source.Name is MilvusClient.ActivitySourceName or "Microsoft.AspNetCore",
            Sample = (ref options) => options.TraceId == parent.TraceId ? ActivitySamplingResult.AllData : ActivitySamplingResult.None,
            ActivityStarted = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        await server.Client.CreateDatabaseAsync("traced");
        using var channel = Open(new FaultyNetwork());
        using var client = new MilvusClient(channel, new MilvusClientOptions { Database = "traced" });
        await Assert.ThrowsAsync<MilvusException>(() => client.GetCollection("missing").DescribeAsync());

        Assert.Equal(ActivityStatusCode.Unset, Assert.Single(spans, s => s.DisplayName == "CreateDatabase default").Status);
        var span = Assert.Single(spans, s => s.DisplayName == "DescribeCollection missing");
        Assert.Equal((ActivityKind.Client, ActivityStatusCode.Error, parent.SpanId), (span.Kind, span.Status, span.ParentSpanId));
        var expected = new Dictionary<string, object?>
        {
            ["db.system.name"] = "milvus", ["db.operation.name"] = "DescribeCollection", ["db.namespace"] = "traced",
            ["db.collection.name"] = "missing", ["db.response.status_code"] = "100", ["error.type"] = "100",
            ["server.address"] = server.Endpoint.Host, ["server.port"] = server.Endpoint.Port,
        };
        Assert.Equal(expected, span.TagObjects.ToDictionary());
        Assert.Single(spans, s => s.Kind == ActivityKind.Server && s.ParentSpanId == span.SpanId);
    }

    private GrpcChannel Open(HttpMessageHandler handler) =>
        GrpcChannel.ForAddress(server.Endpoint, new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true });

    /// <summary>Injects a fault after the server has processed a request and before the client sees the reply.</summary>
    private sealed class FaultyNetwork() : DelegatingHandler(Contracts.Http2Handler.Create())
    {
        public Func<CancellationToken, Task>? AfterNextReply { get; set; }

        protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken);
            if (AfterNextReply is { } fault && request.RequestUri!.Segments[^1] != "AllocTimestamp")
            {
                AfterNextReply = null;
                await response.Content.LoadIntoBufferAsync(cancellationToken);
                await fault(cancellationToken);
            }
            return response;
        }
    }
}
