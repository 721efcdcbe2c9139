using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Grpc.Core;
using MiniMilvus.Contracts.Internal.Streaming;
using MiniMilvus.Core;
using MiniMilvus.Core.Concurrency;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;

namespace MiniMilvus.Transport;

/// <summary>
/// A streaming node in another process. Appends share one Produce stream, so many are in flight without a round trip each; when the stream
/// breaks, every append on it has an unknown outcome and says so, and the next call opens a new one. Where there was no connection at all,
/// nothing was written.
/// </summary>
/// <param name="close">Ends the connection when nobody needs it any more.</param>
internal sealed class RemoteStreamingHandler(CallInvoker invoker, Action<CallInvoker>? close = null) : IStreamingHandler, IDisposable
{
    private readonly HandlerService.HandlerServiceClient _client = new(invoker);
    private readonly Lane _appends = new();

    // A stream is answered in order, so a read on the stream of the appends would wait for their acks.
    private readonly Lane _reads = new();

    // A check of keys can wait for their load, which must delay neither of those.
    private readonly Lane _questions = new();
    private long _number;

    public async ValueTask<AppendOutcome> AppendAsync(
        PChannel pchannel, Term term, VChannel channel, ImmutableArray<MessageBody> messages, AppendAttempt attempt, CancellationToken ct)
    {
        var append = new Append { Vchannel = channel.Name, Client = attempt.Id.Client, Number = attempt.Id.Number };
        if (attempt.RepeatedSince is { } since)
        {
            append.RepeatedSince = since.Value;
        }

        if (attempt.Trace is var trace && trace != default)
        {
            append.Traceparent = $"00-{trace.TraceId}-{trace.SpanId}-01";
        }

        append.Condition = attempt.Condition is { } condition ? StreamingWire.ToWire(condition) : null;
        append.Idempotency = attempt.Key is { } key ? StreamingWire.ToWire(key) : null;
        append.Messages.AddRange(messages.Select(m => StreamingWire.ToWire(channel, m)));
        var response = await SendAsync(_appends, new ProduceRequest { Channel = pchannel.Name, Term = term.Value, Append = append }, ct);
        return StreamingWire.OutcomeOf(response);
    }

    public async ValueTask<Repeated?> FindReceiptAsync(VChannel shard, Term term, AppendKey key, CancellationToken ct)
    {
        var lookup = new ReceiptLookup { Vchannel = shard.Name, Idempotency = StreamingWire.ToWire(key) };
        return StreamingWire.OutcomeOf(await AskAsync(shard, term, new ProduceRequest { FindReceipt = lookup }, ct)) as Repeated;
    }

    public async ValueTask<ImmutableArray<Tombstone>> FindTombstonesAsync(
        VChannel shard, Term term, ImmutableArray<UInt128> documents, CancellationToken ct)
    {
        var asked = Tombstone.ToReceipt([.. documents.Select(document => new Tombstone(document, Version: 0))]);
        var lookup = new TombstoneLookup { Vchannel = shard.Name, Documents = StreamingWire.ToWire(asked) };
        var response = await AskAsync(shard, term, new ProduceRequest { FindTombstones = lookup }, ct);
        return Tombstone.In(WriteReceipt.Decode(response.Tombstones.Span));
    }

    public async ValueTask<KeyCheck> CheckKeysAsync(VChannel shard, Term term, KeyClaim claim, CancellationToken ct)
    {
        var response = await AskAsync(shard, term, new ProduceRequest { CheckKeys = StreamingWire.ToWire(shard, claim) }, ct);
        return new KeyCheck(response.IsFree, new Timestamp(response.Tick));
    }

    public async ValueTask ReserveAsync(VChannel shard, Term term, Turn turn, CancellationToken ct) =>
        await AskAsync(shard, term, new ProduceRequest { Reserve = StreamingWire.ToWire(shard, turn) }, ct);

    public ValueTask<Timestamp> SignalAsync(PChannel channel, Term term, Timestamp atLeast, CancellationToken ct) =>
        RequestTickAsync(_appends, channel, term, new Signal { AtLeast = atLeast.Value }, ct);

    public ValueTask<Timestamp> GetConfirmedTickAsync(PChannel channel, Term term, Timestamp wanted, CancellationToken ct) =>
        RequestTickAsync(_reads, channel, term, new Signal { AtLeast = wanted.Value, AcceptsConfirmed = true }, ct);

    public async ValueTask<TailSubscription> SubscribeAsync(PChannel channel, Core.LogPosition from, CancellationToken ct)
    {
        var call = Begin(() => _client.Consume(
            new ConsumeRequest { Channel = channel.Name, From = StreamingWire.ToWire(from) }, cancellationToken: ct));
        try
        {
            if (!await RemoteStream.MoveNextAsync(call.ResponseStream, ct))
            {
                throw MiniMilvusException.Unavailable($"pchannel {channel}: the tail stream closed before its first response");
            }

            return new TailSubscription(StreamingWire.FromWire(call.ResponseStream.Current.Start), FramesAsync(call, ct));
        }
        catch
        {
            call.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _appends.Producer?.Dispose();
        _reads.Producer?.Dispose();
        _questions.Producer?.Dispose();
        close?.Invoke(invoker);
    }

    /// <summary>Somebody may have found this node just before it was given up.</summary>
    private static T Begin<T>(Func<T> call)
    {
        try
        {
            return call();
        }
        catch (ObjectDisposedException e)
        {
            throw MiniMilvusException.Fenced("the streaming node is gone; nothing was written", e);
        }
    }

    private static async IAsyncEnumerable<TailFrame> FramesAsync(
        AsyncServerStreamingCall<ConsumeResponse> call, [EnumeratorCancellation] CancellationToken ct)
    {
        using (call)
        {
            while (await RemoteStream.MoveNextAsync(call.ResponseStream, ct))
            {
                var response = call.ResponseStream.Current;
                foreach (var stored in response.Messages)
                {
                    yield return new TailFrame(StreamingWire.FromWire(stored.Message, StreamingWire.FromWire(stored.Position)), default);
                }

                if (response.Tick is { } tick)
                {
                    yield return new TailFrame(
                        null, new TimeTick(new Term(tick.Term), new Timestamp(tick.Tick_), StreamingWire.FromWire(tick.Confirmed)));
                }
            }

            throw MiniMilvusException.Unavailable("the streaming node closed the tail stream");
        }
    }

    private async ValueTask<Timestamp> RequestTickAsync(Lane lane, PChannel channel, Term term, Signal signal, CancellationToken ct) =>
        new((await SendAsync(lane, new ProduceRequest { Channel = channel.Name, Term = term.Value, Signal = signal }, ct)).Tick);

    private ValueTask<ProduceResponse> AskAsync(VChannel shard, Term term, ProduceRequest request, CancellationToken ct)
    {
        (request.Channel, request.Term) = (shard.PChannel.Name, term.Value);
        return SendAsync(_questions, request, ct);
    }

    private async ValueTask<ProduceResponse> SendAsync(Lane lane, ProduceRequest request, CancellationToken ct)
    {
        Task<ProduceResponse> answer;
        using (await lane.Gate.EnterAsync(ct))
        {
            if (lane.Producer is null or { IsBroken: true })
            {
                lane.Producer?.Dispose();
                lane.Producer = new Producer(Begin(() => _client.Produce(cancellationToken: CancellationToken.None)));
            }

            request.Number = Interlocked.Increment(ref _number);
            answer = await lane.Producer.SendAsync(request);
        }

        var response = await answer.WaitAsync(ct);
        return response.Failure is { } failure ? throw StreamingWire.FromWire(failure) : response;
    }

    /// <summary>Holds the current stream for one kind of request.</summary>
    private sealed class Lane
    {
        public AsyncGate Gate { get; } = new();

        public Producer? Producer { get; set; }
    }

    /// <summary>One Produce stream and what waits for its answers.</summary>
    private sealed class Producer : IDisposable
    {
        private readonly AsyncDuplexStreamingCall<ProduceRequest, ProduceResponse> _call;
        private readonly ConcurrentDictionary<long, TaskCompletionSource<ProduceResponse>> _waiting = new();
        private volatile Exception? _broken;

        public Producer(AsyncDuplexStreamingCall<ProduceRequest, ProduceResponse> call)
        {
            _call = call;
            _ = ReadAsync();
        }

        public bool IsBroken => _broken is not null;

        public async ValueTask<Task<ProduceResponse>> SendAsync(ProduceRequest request)
        {
            var done = new TaskCompletionSource<ProduceResponse>(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting[request.Number] = done;
            try
            {
                await _call.RequestStream.WriteAsync(request);
            }
            catch (Exception e) when (e is RpcException or InvalidOperationException or OperationCanceledException)
            {
                Break(e);
            }

            if (_broken is { } broken)
            {
                done.TrySetException(Unknown(broken)); // It may have broken before this one was listed.
            }

            return done.Task;
        }

        public void Dispose()
        {
            _call.Dispose();
            Break(new ObjectDisposedException(nameof(Producer)));
        }

        private static MiniMilvusException Unknown(Exception e) => e is RpcException rpc && RpcErrors.IsUnsent(rpc)
            ? MiniMilvusException.Fenced($"cannot connect to the streaming node; nothing was written: {rpc.Status.Detail}", e)
            : MiniMilvusException.OutcomeUnknown(
                $"the streaming node's connection broke before it answered (W14){(e is RpcException r ? $": {r.Status.Detail}" : "")}", e);

        private async Task ReadAsync()
        {
            try
            {
                while (await _call.ResponseStream.MoveNext(CancellationToken.None))
                {
                    var response = _call.ResponseStream.Current;
                    if (_waiting.TryRemove(response.Number, out var done))
                    {
                        done.TrySetResult(response);
                    }
                }

                Break(MiniMilvusException.Unavailable("the streaming node closed the stream"));
            }
            catch (Exception e)
            {
                Break(e);
            }
        }

        private void Break(Exception reason)
        {
            _broken ??= reason;
            foreach (var (number, _) in _waiting)
            {
                if (_waiting.TryRemove(number, out var done))
                {
                    done.TrySetException(Unknown(reason));
                }
            }
        }
    }
}
