using System.Runtime.ExceptionServices;
using System.Threading.Channels;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Streaming;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Transport;

/// <summary>Serves a streaming node to other processes (HandlerService): Produce and Consume.</summary>
internal sealed class HandlerGrpcService(IStreamingHandler handler) : HandlerService.HandlerServiceBase
{
    private const int AnswersWaitingMax = 1024;
    private const int FramesPerAnswer = 64;
    private const int BytesPerAnswer = 4 << 20;

    public override async Task Produce(
        IAsyncStreamReader<ProduceRequest> requestStream, IServerStreamWriter<ProduceResponse> responseStream, ServerCallContext context)
    {
        var ct = context.CancellationToken;
        var answers = Channel.CreateBounded<Task<ProduceResponse>>(AnswersWaitingMax);
        var writing = WriteAsync(answers, responseStream, ct);
        Exception? failure = null;
        try
        {
            while (await requestStream.MoveNext(ct))
            {
                // Handed to the owner in the order of the stream; the answers go out in the same order, which is the order of acks.
                await answers.Writer.WriteAsync(AnswerAsync(requestStream.Current, ct), ct);
            }
        }
        catch (Exception e) when (e is not ChannelClosedException)
        {
            failure = e;
        }

        // What was handed over before a stream broke is answered; when the answers broke first, theirs is the failure.
        answers.Writer.TryComplete();
        await writing;
        if (failure is not null)
        {
            ExceptionDispatchInfo.Throw(failure);
        }
    }

    public override async Task Consume(
        ConsumeRequest request, IServerStreamWriter<ConsumeResponse> responseStream, ServerCallContext context)
    {
        try
        {
            var ct = context.CancellationToken;
            var subscription = await handler.SubscribeAsync(new PChannel(request.Channel), StreamingWire.FromWire(request.From), ct);
            await responseStream.WriteAsync(new ConsumeResponse { Start = StreamingWire.ToWire(subscription.Start) });
            await using var frames = subscription.Frames.GetAsyncEnumerator(ct);
            var next = frames.MoveNextAsync().AsTask();
            while (await next)
            {
                var response = new ConsumeResponse();
                var bytes = 0;
                do
                {
                    bytes += Add(response, frames.Current);
                    next = frames.MoveNextAsync().AsTask();
                }
                while (response.Tick is null && response.Messages.Count < FramesPerAnswer && bytes < BytesPerAnswer
                    && next.IsCompletedSuccessfully && await next);
                await responseStream.WriteAsync(response, ct);
            }
        }
        catch (MiniMilvusException e)
        {
            throw RpcErrors.ToRpc(e);
        }
    }

    private static int Add(ConsumeResponse response, TailFrame frame)
    {
        if (frame.Message is not { } message)
        {
            response.Tick = new Tick
            {
                Term = frame.Tick.Term.Value, Tick_ = frame.Tick.Tick.Value, Confirmed = StreamingWire.ToWire(frame.Tick.Confirmed)
            };
            return 0;
        }

        var bytes = StreamingWire.ToWire(message);
        response.Messages.Add(new StoredMessage { Position = StreamingWire.ToWire(message.Position), Message = bytes });
        return bytes.Length;
    }

    private static async Task WriteAsync(
        Channel<Task<ProduceResponse>> answers, IServerStreamWriter<ProduceResponse> to, CancellationToken ct)
    {
        try
        {
            await foreach (var answer in answers.Reader.ReadAllAsync(ct))
            {
                await to.WriteAsync(await answer, ct);
            }
        }
        finally
        {
            answers.Writer.TryComplete(); // whoever reads the requests stops too
        }
    }

    private async Task<ProduceResponse> AnswerAsync(ProduceRequest request, CancellationToken ct)
    {
        ProduceResponse response;
        try
        {
            response = await HandleAsync(request, ct);
        }
        catch (MiniMilvusException e)
        {
            response = new ProduceResponse { Failure = StreamingWire.ToWire(e) };
        }

        response.Number = request.Number;
        return response;
    }

    private async ValueTask<ProduceResponse> HandleAsync(ProduceRequest request, CancellationToken ct)
    {
        var (channel, term) = (new PChannel(request.Channel), new Term(request.Term));
        switch (request)
        {
            case { Append: { } append }:
                return StreamingWire.ToWire(await handler.AppendAsync(channel, term, new VChannel(append.Vchannel),
                    [.. append.Messages.Select(StreamingWire.BodyFromWire)], StreamingWire.AttemptFromWire(append), ct));
            case { Signal: { } signal }:
                var tick = signal.AcceptsConfirmed
                    ? await handler.GetConfirmedTickAsync(channel, term, new Timestamp(signal.AtLeast), ct)
                    : await handler.SignalAsync(channel, term, new Timestamp(signal.AtLeast), ct);
                return new ProduceResponse { Tick = tick.Value };
            case { FindReceipt: { Idempotency: { } key } lookup }:
                var first = await handler.FindReceiptAsync(new VChannel(lookup.Vchannel), term, StreamingWire.FromWire(key), ct);
                return first is null ? new ProduceResponse() : StreamingWire.ToWire(first);
            case { FindTombstones: { } asked }:
                var documents = Tombstone.In(WriteReceipt.Decode(asked.Documents.Span)).Select(tombstone => tombstone.Document);
                var found = await handler.FindTombstonesAsync(new VChannel(asked.Vchannel), term, [.. documents], ct);
                return new ProduceResponse { Tombstones = StreamingWire.ToWire(Tombstone.ToReceipt(found.AsSpan())) };
            case { CheckKeys: { } claim }:
                var check = await handler.CheckKeysAsync(new VChannel(claim.Vchannel), term, StreamingWire.FromWire(claim), ct);
                return new ProduceResponse { Tick = check.At.Value, IsFree = check.IsFree };
            case { Reserve: { } turn }:
                await handler.ReserveAsync(new VChannel(turn.Vchannel), term, StreamingWire.FromWire(turn), ct);
                return new ProduceResponse();
            default:
                throw MiniMilvusException.Invalid("produce: expected an append or a signal, found neither");
        }
    }
}
