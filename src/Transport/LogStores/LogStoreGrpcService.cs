using System.Threading.Channels;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.LogStore;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Transport;

/// <summary>Serves this process's log store. A request that is meant for another one says that its sender knows an old address.</summary>
internal sealed class LogStoreGrpcService(string id, DiskLogStore logStore, Func<AppendPort?> appends)
    : LogStoreService.LogStoreServiceBase
{
    private const int AppendsMax = 1024;

    public override Task<Done> Create(ReplicaRequest request, ServerCallContext context) =>
        DoAsync(request.Store, store => store.CreateAsync(new(request.Log, request.Segment), request.Epoch, context.CancellationToken));

    public override async Task Append(
        IAsyncStreamReader<AppendRequest> requestStream, IServerStreamWriter<AppendResponse> responseStream, ServerCallContext context)
    {
        var (ct, writing, underWay) = (context.CancellationToken, new AsyncGate(), Channel.CreateBounded<byte>(AppendsMax));
        while (await requestStream.MoveNext(ct))
        {
            await underWay.Writer.WriteAsync(0, ct);
            _ = AnswerAsync(requestStream.Current); // begun in the order of the stream, so that none waits for another
        }

        async Task AnswerAsync(AppendRequest request)
        {
            var answer = new AppendResponse { Call = request.Call };
            try
            {
                var replica = new ReplicaId(request.Log, request.Segment);
                await Of(request.Store).AppendAsync(replica, request.Epoch, request.Offset, request.Blocks.Memory, ct);
            }
            catch (MiniMilvusException e)
            {
                (answer.Failure, answer.Kind, answer.Reason) = (e.Message, (int)e.Kind, (int)e.Reason);
            }
            catch (OperationCanceledException)
            {
                return;
            }

            underWay.Reader.TryRead(out _);
            using var turn = await writing.EnterAsync(CancellationToken.None);
            await Task.WhenAny(responseStream.WriteAsync(answer, ct)); // a client that has left needs none
        }
    }

    public override Task<OpenAppendsResponse> OpenAppends(OpenAppendsRequest request, ServerCallContext context) =>
        RpcErrors.ServeAsync(() =>
        {
            Of(request.Store);
            var port = appends() ?? throw MiniMilvusException.Unavailable($"log store {id} is starting");
            var ticket = ByteString.CopyFrom(port.IssueTicket());
            return new ValueTask<OpenAppendsResponse>(new OpenAppendsResponse { Port = port.Port, Ticket = ticket });
        });

    public override Task<FenceResponse> Fence(ReplicaRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
    {
        var end = await Of(request.Store).FenceAsync(new(request.Log, request.Segment), request.Epoch, context.CancellationToken);
        return new FenceResponse { Entries = end.Entries, Offset = end.Offset };
    });

    public override Task<Done> Finish(AppendRequest request, ServerCallContext context) =>
        DoAsync(request.Store, store => store.FinishAsync(
            new(request.Log, request.Segment), request.Epoch, request.Offset, request.Blocks.Memory, context.CancellationToken));

    public override Task<ReadResponse> Read(ReadRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
    {
        var bytesMax = Math.Clamp(request.BytesMax, 0, TransportLimits.ResponseBytesMax / 2);
        var replica = new ReplicaId(request.Log, request.Segment);
        var found = await Of(request.Store).ReadAsync(replica, request.Offset, bytesMax, context.CancellationToken);
        return new ReadResponse { Bytes = UnsafeByteOperations.UnsafeWrap(found.Bytes), End = found.End };
    });

    public override Task<LocateResponse> Locate(LocateRequest request, ServerCallContext context) => RpcErrors.ServeAsync(async () =>
    {
        var boundary = await Of(request.Store).LocateAsync(new(request.Log, request.Segment), request.Entry, context.CancellationToken);
        return new LocateResponse { Entries = boundary.Entries, Offset = boundary.Offset };
    });

    public override Task<Done> Remove(ReplicaRequest request, ServerCallContext context) =>
        DoAsync(request.Store, store => store.RemoveAsync(new(request.Log, request.Segment), context.CancellationToken));

    public override Task<Done> RemoveBelow(ReplicaRequest request, ServerCallContext context) =>
        DoAsync(request.Store, store => store.RemoveBelowAsync(request.Log, request.Segment, context.CancellationToken));

    private static readonly Done s_done = new();

    private Task<Done> DoAsync(string store, Func<DiskLogStore, ValueTask> call) => RpcErrors.ServeAsync(async () =>
    {
        await call(Of(store));
        return s_done;
    });

    private DiskLogStore Of(string store) => store == id ? logStore
        : throw MiniMilvusException.Unavailable($"expected log store {store} at this address, found log store {id}");
}
