using System.Collections.Concurrent;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Contracts.Internal.LogStore;
using MiniMilvus.Core.Errors;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Host.Tests;

/// <summary>The two ways of an append to a log store, over loopback.</summary>
public sealed class AppendRouteTests : IDisposable
{
    private static readonly ReplicaId s_replica = new("log", 3);
    private readonly RecordingStore _store = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly AppendPort _port;

    public AppendRouteTests()
    {
        _port = AppendPort.Open("127.0.0.1:1", 0, _store, new ManualTime());
        _ = _port.RunAsync(_stop.Token);
    }

    public void Dispose()
    {
        _stop.Cancel();
        _port.Dispose();
        _stop.Dispose();
    }

    [Fact]
    public async Task Appends_arrive_whole_and_failures_keep_their_kind()
    {
        using var connection = await OpenAsync(_port.IssueTicket());
        var large = new byte[3_000_000];
        new Random(1).NextBytes(large);
        await Task.WhenAll(
            connection.AppendAsync(s_replica, 5, 64, large, hasMore: false, default).AsTask(),
            connection.AppendAsync(new("other", 4), 6, 128, large.AsMemory(7, 9), hasMore: false, default).AsTask());
        Assert.Equal(large, _store.Appends[(s_replica, 5, 64)]);
        Assert.Equal(large[7..16], _store.Appends[(new("other", 4), 6, 128)]);

        var e = await Assert.ThrowsAsync<MiniMilvusException>(() =>
            connection.AppendAsync(new(RecordingStore.Full, 1), 1, 1, large.AsMemory(0, 1), hasMore: false, default).AsTask());
        Assert.Equal((ErrorKind.Unavailable, ErrorReason.DiskFull, "no room left: 0 bytes"), (e.Kind, e.Reason, e.Message));
        Assert.False(connection.IsBroken);
    }

    [Fact]
    public async Task Ticket_is_good_for_one_connection()
    {
        var ticket = _port.IssueTicket();
        using (var first = await OpenAsync(ticket))
        {
            await first.AppendAsync(s_replica, 1, 0, new byte[1], hasMore: false, default);
        }

        foreach (var refused in new[] { ticket, new byte[ticket.Length] })
        {
            using var connection = await OpenAsync(refused);
            var e = await Assert.ThrowsAsync<MiniMilvusException>(() =>
                connection.AppendAsync(s_replica, 1, 1, new byte[1], hasMore: false, default).AsTask());
            Assert.Equal(ErrorKind.Unavailable, e.Kind);
        }

        Assert.Single(_store.Appends);
    }

    /// <summary>
    /// W13: a store that is stopped keeps its connections, and whoever comes next does not queue behind what it never reads.
    /// </summary>
    [Fact]
    public async Task Connection_is_given_up_with_an_append_that_nothing_answers()
    {
        using var connection = await OpenAsync(_port.IssueTicket());
        using var givenUp = new CancellationTokenSource();
        var waits = connection.AppendAsync(new(RecordingStore.Silent, 1), 1, 0, new byte[1], hasMore: false, givenUp.Token).AsTask();
        Assert.False(connection.IsBroken);
        givenUp.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waits);
        Assert.True(connection.IsBroken);
    }

    [Fact]
    public async Task Store_without_an_append_port_gets_appends_over_gRPC()
    {
        await using var app = await ServeAsync(new StoreService(_store, _port) { Port = 0 });
        using var channel = GrpcChannel.ForAddress(app.Urls.Single());
        using var route = new AppendRoute("127.0.0.1", "a1", new LogStoreService.LogStoreServiceClient(channel), new ManualTime());
        await route.AppendAsync(s_replica, 5, 64, new byte[] { 1, 2, 3 }, hasMore: false, default);
        Assert.Equal([1, 2, 3], _store.Appends[(s_replica, 5, 64)]);
    }

    [Fact]
    public async Task Appends_leave_gRPC_when_the_port_for_them_can_be_reached_again()
    {
        var refuses = RefusingPort.Take();
        var service = new StoreService(_store, _port) { Port = refuses.Port };
        await using var app = await ServeAsync(service);
        using var channel = GrpcChannel.ForAddress(app.Urls.Single());
        var time = new ManualTime();
        using var route = new AppendRoute("127.0.0.1", "a1", new LogStoreService.LogStoreServiceClient(channel), time);
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var appends = 0;
        await AppendAsync();
        service.Port = _port.Port;
        await AppendAsync();
        Assert.Equal((2, 1), (service.Appends, service.Opened)); // not looked for at each append

        time.Advance(AppendRoute.RetryInterval);
        while (service.Appends == appends)
        {
            await AppendAsync(); // none waits for the connection
        }

        Assert.Equal((appends, 2), (_store.Appends.Count, service.Opened));

        ValueTask AppendAsync() => route.AppendAsync(s_replica, 5, appends++, new byte[1], hasMore: false, limit.Token);
    }

    private static async Task<WebApplication> ServeAsync<T>(T service)
        where T : LogStoreService.LogStoreServiceBase
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        builder.Services.AddSingleton(service);
        var app = builder.Build();
        app.MapGrpcService<T>();
        await app.StartAsync();
        return app;
    }

    private Task<AppendConnection> OpenAsync(byte[] ticket) => AppendConnection.OpenAsync("127.0.0.1", _port.Port, ticket, null, default);

    internal sealed class StoreService(RecordingStore store, AppendPort port) : LogStoreService.LogStoreServiceBase
    {
        /// <summary>That came over gRPC.</summary>
        public int Appends { get; private set; }

        public override async Task Append(
            IAsyncStreamReader<AppendRequest> requestStream, IServerStreamWriter<AppendResponse> responseStream, ServerCallContext context)
        {
            while (await requestStream.MoveNext(context.CancellationToken))
            {
                var request = requestStream.Current;
                Appends++;
                await store.AppendAsync(new(request.Log, request.Segment), request.Epoch, request.Offset, request.Blocks.Memory, default);
                await responseStream.WriteAsync(new AppendResponse { Call = request.Call });
            }
        }

        /// <summary>That it names; only one is its own.</summary>
        public int Port { get; set; }

        public int Opened { get; private set; }

        public override Task<OpenAppendsResponse> OpenAppends(OpenAppendsRequest request, ServerCallContext context)
        {
            Opened++;
            return Task.FromResult(new OpenAppendsResponse { Port = Port, Ticket = ByteString.CopyFrom(port.IssueTicket()) });
        }
    }

    internal sealed class RecordingStore : ILogStore
    {
        public const string Full = "full";
        public const string Silent = "silent";

        public ConcurrentDictionary<(ReplicaId Replica, long Epoch, long Offset), byte[]> Appends { get; } = new();

        public async ValueTask AppendAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> blocks, CancellationToken ct)
        {
            if (replica.Log == Full)
            {
                throw MiniMilvusException.Unavailable(ErrorReason.DiskFull, "no room left: 0 bytes");
            }

            if (replica.Log == Silent)
            {
                await Task.Delay(Timeout.Infinite, ct);
            }

            Appends[(replica, epoch, offset)] = blocks.ToArray();
        }

        public ValueTask CreateAsync(ReplicaId replica, long epoch, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask<ReplicaEnd> FenceAsync(ReplicaId replica, long epoch, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask FinishAsync(ReplicaId replica, long epoch, long offset, ReadOnlyMemory<byte> footer, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<ReplicaBytes> ReadAsync(ReplicaId replica, long offset, int bytesMax, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask RemoveAsync(ReplicaId replica, CancellationToken ct) => throw new NotSupportedException();

        public ValueTask RemoveBelowAsync(string log, long segment, CancellationToken ct) => throw new NotSupportedException();
    }
}
