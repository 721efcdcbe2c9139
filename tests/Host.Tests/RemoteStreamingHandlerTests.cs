using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Contracts.Internal.Streaming;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class RemoteStreamingHandlerTests
{
    /// <summary>So it goes to the next owner as a new one, also where nobody could tell whether the log has it.</summary>
    [Fact]
    public async Task Append_to_a_node_that_takes_no_connection_was_not_written()
    {
        var port = RefusingPort.Take();
        using var connections = new Connections(shown: null);
        using var handler = new RemoteStreamingHandler(connections.Connect(port.ToString()));
        var error = await Assert.ThrowsAsync<MiniMilvusException>(() => AppendAsync(handler));
        Assert.Equal(ErrorKind.Fenced, error.Kind);
        Assert.EndsWith($"streaming node at {port}: {RefusingPort.Message}", error.Message, StringComparison.Ordinal);
    }

    /// <summary>Every restart of a streaming node would else leave a connection behind in each process that writes.</summary>
    [Fact]
    public async Task Connection_to_a_node_ends_when_the_node_is_given_up()
    {
        using var node = new TcpListener(IPAddress.Loopback, 0);
        node.Start();
        using var connections = new Connections(shown: null);
        var handler = new RemoteStreamingHandler(connections.Connect(node.LocalEndpoint.ToString()!), connections.Close);
        var append = AppendAsync(handler);
        using var accepted = await node.AcceptTcpClientAsync();
        await accepted.GetStream().ReadExactlyAsync(new byte[1]); // gRPC leaves a socket that is still connecting to its finalizer.
        handler.Dispose();
        Assert.Equal(ErrorKind.OutcomeUnknown, (await Assert.ThrowsAsync<MiniMilvusException>(() => append)).Kind);
        Assert.Equal(ErrorKind.Fenced, (await Assert.ThrowsAsync<MiniMilvusException>(() => AppendAsync(handler))).Kind);
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var end = await Record.ExceptionAsync(() => accepted.GetStream().CopyToAsync(Stream.Null, limit.Token));

        // .NET resets a connection whose socket is disposed during an operation.
        Assert.True(end is null or { InnerException: SocketException { SocketErrorCode: SocketError.ConnectionReset } }, $"{end}");
    }

    [Fact]
    public async Task Reader_of_a_node_that_is_given_up_can_go_on_with_the_next_owner()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        builder.Services.AddGrpc();
        await using var node = builder.Build();
        node.MapGrpcService<IdleTail>();
        await node.StartAsync();
        using var connections = new Connections(shown: null);
        var handler = new RemoteStreamingHandler(connections.Connect(node.Urls.Single()), connections.Close);
        var tail = await handler.SubscribeAsync(new PChannel("p_0"), Core.LogPosition.Beginning, default);
        await using var frames = tail.Frames.GetAsyncEnumerator();
        Assert.True(await frames.MoveNextAsync());
        handler.Dispose();
        Assert.True((await Assert.ThrowsAsync<MiniMilvusException>(() => frames.MoveNextAsync().AsTask())).IsRetriable);
    }

    /// <summary>S13, S14.</summary>
    [Fact]
    public async Task Condition_and_key_of_an_append_reach_the_node()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        var owner = new ScriptedOwner();
        builder.Services.AddSingleton<IStreamingHandler>(owner).AddGrpc();
        await using var node = builder.Build();
        node.MapGrpcService<HandlerGrpcService>();
        await node.StartAsync();
        using var connections = new Connections(shown: null);
        using var handler = new RemoteStreamingHandler(connections.Connect(node.Urls.Single()), connections.Close);
        var stale = new Stale(StaleCause.Rows, "changed");
        owner.Ack.SetResult(stale);
        var condition = new AppendCondition(new Timestamp(7), Against.AllWrites) { Scope = KeyScope.OtherTenants, WaitsSince = new(9) };
        var key = new AppendKey(new WriteReceipt(5, 6, new byte[] { 1, 2 })) { SentAfter = new Timestamp(8), IsOriginal = true };
        Assert.Equal(stale, await AppendAsync(handler, condition with { Filter = new FilterFootprint([3]) }, key));
        Assert.Equal(condition, owner.Attempt.Condition! with { Filter = null });
        Assert.Equal([3UL], owner.Attempt.Condition.Filter!.Terms);
        Assert.Equal(key, owner.Attempt.Key! with { Receipt = key.Receipt });

        var shard = VChannel.Of(new PChannel("p_0"), new CollectionId(1), 0);
        var repeat = await handler.FindReceiptAsync(shard, new Term(1), key, default);
        Assert.Equal((8UL, key.Receipt.Key, 6UL), (repeat!.Tick.Value, repeat.Receipt.Key, repeat.Receipt.Fingerprint));
        Assert.Equal([1, 2], repeat.Receipt.Result.ToArray());
        Assert.Null(await handler.FindReceiptAsync(shard, new Term(1), key with { SentAfter = null }, default));

        var (keys, tenants) = (new StringColumn(new FieldId(100), new[] { "key" }), new StringColumn(new FieldId(101), new[] { "acme" }));
        var claim = new KeyClaim(new PartitionId(4), keys, tenants, KeyScope.OtherTenants);
        Assert.Equal(new KeyCheck(IsFree: true, new Timestamp(4)), await handler.CheckKeysAsync(shard, new Term(1), claim, default));
        Assert.False((await handler.CheckKeysAsync(shard, new Term(1), claim with { Tenants = null }, default)).IsFree);
        var tombstones = await handler.FindTombstonesAsync(shard, new Term(1), [1, UInt128.MaxValue - 1], default);
        Assert.Equal(new Tombstone(UInt128.MaxValue - 1, Version: -7), Assert.Single(tombstones));

        var turn = new Turn(new Timestamp(9), Filter: null, TimeSpan.FromSeconds(5));
        await handler.ReserveAsync(shard, new Term(1), turn, default);
        Assert.Equal(turn, owner.Turn);
    }

    [Fact]
    public async Task Confirmed_tick_overtakes_a_pending_append()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.WebHost.ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        var owner = new ScriptedOwner();
        builder.Services.AddSingleton<IStreamingHandler>(owner).AddGrpc();
        await using var node = builder.Build();
        node.MapGrpcService<HandlerGrpcService>();
        await node.StartAsync();
        using var connections = new Connections(shown: null);
        using var handler = new RemoteStreamingHandler(connections.Connect(node.Urls.Single()), connections.Close);
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        var append = AppendAsync(handler);
        Assert.Equal(6UL, (await handler.GetConfirmedTickAsync(new PChannel("p_0"), new Term(1), new Timestamp(7), limit.Token)).Value);
        owner.Ack.SetResult(new Written(new Timestamp(8), default, []));
        await append;
    }

    private sealed class ScriptedOwner : IStreamingHandler
    {
        public TaskCompletionSource<AppendOutcome> Ack { get; } = new();

        public AppendAttempt Attempt { get; private set; }

        public Turn? Turn { get; private set; }

        public ValueTask<AppendOutcome> AppendAsync(PChannel pchannel, Term term, VChannel channel, ImmutableArray<MessageBody> messages,
            AppendAttempt attempt, CancellationToken ct)
        {
            Attempt = attempt;
            return new(Ack.Task.WaitAsync(ct));
        }

        public ValueTask<Repeated?> FindReceiptAsync(VChannel shard, Term term, AppendKey key, CancellationToken ct) =>
            new(key.SentAfter is { } tick ? new Repeated(tick, key.Receipt) : null);

        public ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
            VChannel shard, Term term, ImmutableArray<UInt128> documents, CancellationToken ct) =>
            new([new Tombstone(documents[^1], Version: -7)]);

        public ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, Term term, KeyClaim claim, CancellationToken ct) => new(new KeyCheck(
            claim.ConflictWith(0, new RowOwner(claim.Partition, new PrimaryKey("other"))) == KeyScope.OtherTenants,
            new Timestamp((ulong)claim.Partition.Value)));

        public ValueTask ReserveAsync(VChannel shard, Term term, Turn turn, CancellationToken ct)
        {
            Turn = turn;
            return default;
        }

        public ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Term term, Timestamp wanted, CancellationToken ct) =>
            new(new Timestamp(wanted.Value - 1));

        public ValueTask<Timestamp> SignalAsync(PChannel channel, Term term, Timestamp atLeast, CancellationToken ct) =>
            throw new NotSupportedException();

        public ValueTask<TailSubscription> SubscribeAsync(PChannel channel, Core.LogPosition from, CancellationToken ct) =>
            throw new NotSupportedException();
    }

    /// <summary>Says one tick, and nothing more.</summary>
    internal sealed class IdleTail : HandlerService.HandlerServiceBase
    {
        public override async Task Consume(
            ConsumeRequest request, IServerStreamWriter<ConsumeResponse> responseStream, ServerCallContext context)
        {
            await responseStream.WriteAsync(new ConsumeResponse { Start = request.From });
            await responseStream.WriteAsync(new ConsumeResponse { Tick = new Tick { Term = 1, Tick_ = 1, Confirmed = request.From } });
            await Task.Delay(Timeout.Infinite, context.CancellationToken);
        }
    }

    private static Task<AppendOutcome> AppendAsync(
        RemoteStreamingHandler handler, AppendCondition? condition = null, AppendKey? key = null)
    {
        var (log, collection) = (new PChannel("p_0"), new CollectionId(1));
        return handler.AppendAsync(
            log, new Term(1), VChannel.Of(log, collection, 0), [new DropCollectionBody(collection)],
            new AppendAttempt(new AppendId(1, 1)) { Condition = condition, Key = key }, default).AsTask();
    }
}
