using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Query;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Subscriptions.Reading;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Subscriptions;

/// <summary>The subscription API. Its semantics are stated in <c>subscription.proto</c>.</summary>
[BindServiceMethod(typeof(RequestBinder), nameof(RequestBinder.BindSubscriptions))]
public sealed class SubscriptionGrpcService : SubscriptionService.SubscriptionServiceBase, IDisposable
{
    private readonly CancellationTokenSource _stopping = new();
    private readonly ProxyDependencies _given;
    private readonly ILogger _logger;
    private readonly RpcGuard _guard;
    private readonly SubscriberRegistry _registry;
    private readonly SubscriptionHandler _handler;
    private readonly MessageDump _dump;

    internal SubscriptionGrpcService(ProxyDependencies given, SubscriptionSources sources, ProxyMetrics metrics)
    {
        var (coordinator, options, time) = (given.Coordinator, given.Options, given.Time);
        (_given, _logger) = (given, given.Loggers.CreateLogger<SubscriptionGrpcService>());
        var catalog = new Catalog(coordinator, given.Catalog, options, time);
        var tails = new SharedTails(channel => new SharedTail(channel, sources.Log, given.Streaming, coordinator, time, _logger));
        var reader = new QueryFanOut(
            given.QueryNodes, given.Streaming, new ReadFloors(given.Catalog), options, time, given.Loggers.CreateLogger<QueryFanOut>());
        _guard = new RpcGuard(given.Catalog, given.Room, time, metrics, given.Stations, given.Loggers.CreateLogger<MilvusGrpcService>());
        _registry = new SubscriberRegistry(sources.Meta, given.Catalog, coordinator, options, time);
        _dump = new MessageDump(catalog, sources, tails, _registry, new DatabaseRestrictions(given.Catalog), options, time);
        _handler = new SubscriptionHandler(
            catalog, sources, tails, new StartingPoint(catalog, coordinator, sources, time),
            new NamedSubscriptions(sources.Meta, given.Catalog, options), _registry, new Retriever(reader),
            new DatabaseRestrictions(given.Catalog), given.Access.FormerOwners, options, time);
    }

    public override Task Subscribe(
        SubscribeRequest request, IServerStreamWriter<SubscribeResponse> responseStream, ServerCallContext context) =>
        SubscribeAsync(request, responseStream.WriteAsync, sizeOf: null, context);

    public override Task Export(ExportRequest request, IServerStreamWriter<SubscribeResponse> responseStream, ServerCallContext context)
    {
        var snapshot = new SubscribeRequest { DbName = request.DbName, CollectionName = request.CollectionName, Snapshot = true };
        if (request.Token.Length > 0)
        {
            snapshot.Token = request.Token;
        }

        return SubscribeAsync(snapshot, responseStream.WriteAsync, sizeOf: null, context, request);
    }

    public override Task<WireStatus> AcknowledgeSubscription(AcknowledgeSubscriptionRequest request, ServerCallContext context) =>
        _guard.RunAsync(nameof(AcknowledgeSubscription), context, async ct =>
        {
            await _handler.AcknowledgeAsync(RpcGuard.Database(context, request.DbName), request, new(context, _given.Access), ct);
            return StatusMapper.Success();
        }, status => status);

    public override Task<ListSubscriptionsResponse> ListSubscriptions(ListSubscriptionsRequest request, ServerCallContext context) =>
        _guard.RunAsync(nameof(ListSubscriptions), context,
            ct => _handler.ListAsync(RpcGuard.Database(context, request.DbName), request, new(context, _given.Access), ct),
            status => new ListSubscriptionsResponse { Status = status });

    public override Task<WireStatus> DropSubscription(DropSubscriptionRequest request, ServerCallContext context) =>
        _guard.RunAsync(nameof(DropSubscription), context, async ct =>
        {
            await _handler.DropAsync(RpcGuard.Database(context, request.DbName), request, new(context, _given.Access), ct);
            return StatusMapper.Success();
        }, status => status);

    /// <summary>Ends all streams with a retriable error. A stopping server would otherwise wait for them.</summary>
    public void EndStreams() => _stopping.Cancel();

    public void Dispose()
    {
        _stopping.Cancel();
        _registry.Dispose();
    }

    /// <param name="sizeOf">The bytes that <paramref name="write"/> sends for an event. Null for gRPC.</param>
    internal Task SubscribeAsync(
        SubscribeRequest request, Func<SubscribeResponse, CancellationToken, Task> write, Func<Event, int>? sizeOf,
        ServerCallContext context, ExportRequest? export = null) =>
        StreamAsync(
            export is null ? nameof(Subscribe) : nameof(Export), request, context, write,
            (caller, ct) => _handler.SubscribeAsync(RpcGuard.Database(context, request.DbName), request, export, caller, write, sizeOf, ct),
            (status, isTooOld) => new SubscribeResponse { Status = status, TooOld = isTooOld });

    internal Task DumpAsync(DumpMessagesRequest request, IServerStreamWriter<DumpMessagesResponse> responses, ServerCallContext context) =>
        StreamAsync<DumpMessagesResponse>(
            nameof(MilvusGrpcService.DumpMessages), request, context, responses.WriteAsync,
            (caller, ct) => _dump.RunAsync(request, caller, responses.WriteAsync, ct),
            (status, _) => new DumpMessagesResponse { Status = status });

    /// <summary>Reports the subscribers until cancelled.</summary>
    internal async Task RunAsync(CancellationToken ct)
    {
        while (true)
        {
            try
            {
                await Task.Delay(_given.Options.SubscriberReportInterval, _given.Time, ct);
                await _registry.ReportAsync(ct);
            }
            catch (OperationCanceledException) when (ct.IsCancellationRequested)
            {
                return;
            }
            catch (MiniMilvusException e)
            {
                Log.SubscriptionStepFailed(_logger, "reporting subscribers", e.Message);
            }
        }
    }

    /// <summary>Runs a stream, and sends its failure as the last response.</summary>
    private async Task StreamAsync<TResponse>(
        string rpc, IMessage request, ServerCallContext context, Func<TResponse, CancellationToken, Task> write,
        Func<Caller, CancellationToken, Task> run, Func<WireStatus, bool, TResponse> failed)
    {
        var caller = new Caller(context, _given.Access);
        caller.Authorize(request);
        var isTooOld = false;
        var status = await _guard.RunAsync(rpc, context, async ct =>
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(ct, _stopping.Token);
            try
            {
                await run(caller, either.Token);
                return StatusMapper.Success();
            }
            catch (Exception e) when (either.IsCancellationRequested)
            {
                ct.ThrowIfCancellationRequested(); // A write to a closed connection can fail with any exception.
                throw MiniMilvusException.Unavailable("the proxy is stopping; resume with the last token", e);
            }
            catch (InvalidOperationException) when (context.Status.StatusCode == StatusCode.DeadlineExceeded)
            {
                throw new RpcException(context.Status); // The response ends just before the call is cancelled.
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.Truncated)
            {
                isTooOld = true;
                throw e.Kind == ErrorKind.Invalid ? e : ResumeToken.TooOld(e.Message);
            }
            catch (MiniMilvusException e) when (e.Kind is ErrorKind.OutcomeUnknown or ErrorKind.Fenced)
            {
                throw MiniMilvusException.Unavailable(e.Message, e); // Starting a stream again is always safe.
            }
        }, failure => failure);
        if (status.Code != 0)
        {
            await write(failed(status, isTooOld), context.CancellationToken);
        }
    }
}
