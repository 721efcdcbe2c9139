using System.Globalization;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Events;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Query;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Storage.Catalog;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>
/// What every RPC has in common: the database, the caller's deadline, one log line and one measurement, and errors as Milvus gives them:
/// gRPC OK with a Status. Never gRPC INTERNAL: clients retry that for minutes.
/// </summary>
internal sealed class RpcGuard(
    CatalogView catalog, MessageRoom room, TimeProvider time, ProxyMetrics metrics, IStationSink stations,
    ILogger<MilvusGrpcService> logger)
{
    private const string DatabaseHeader = "dbname";

    /// <param name="work">Answers with its status set.</param>
    /// <param name="failed">The answer that carries only a status.</param>
    /// <param name="request">A request that may have filters. Their memory is reserved before any handler parses them.</param>
    /// <param name="read">The target of a search or query, which is profiled.</param>
    public async Task<TResponse> RunAsync<TResponse>(
        string rpc, ServerCallContext context, Func<CancellationToken, ValueTask<TResponse>> work, Func<WireStatus, TResponse> failed,
        IMessage? request = null, (string Database, string Collection)? read = null)
        where TResponse : IMessage
    {
        var start = time.GetTimestamp();
        var ct = context.CancellationToken;
        var profile = read is null ? null : ReadProfile.Begin(time);
        Exception? error = null;
        CallerDeadline.Set(context.Deadline);
        try
        {
            if (rpc is not (nameof(MilvusGrpcService.CheckHealth) or nameof(MilvusGrpcService.GetComponentStates)
                or nameof(MilvusGrpcService.GetVersion)))
            {
                await catalog.RequireLeaseAsync(ct); // Q12
            }

            await room.Current.ReserveAsync(FilterMemory.Of(request), presentBytes: 0, ct);
            var response = await work(ct);
            Finish(rpc, start, 0);
            Log.Served(logger, rpc, time.GetElapsedTime(start).TotalMilliseconds, 0);
            return response;
        }
        catch (MiniMilvusException e) when (e.Kind is not ErrorKind.Internal)
        {
            error = e;
            var status = StatusMapper.Of(e);
            Finish(rpc, start, status.Code);
            Log.Refused(logger, rpc, time.GetElapsedTime(start).TotalMilliseconds, status.Code, e.Message);
            return failed(status);
        }
        catch (OperationCanceledException) when (ct.IsCancellationRequested)
        {
            Finish(rpc, start, -1);
            Log.Cancelled(logger, rpc, time.GetElapsedTime(start).TotalMilliseconds);
            throw new RpcException(new Status(StatusCode.Cancelled, $"{rpc} was cancelled by its caller"));
        }
        catch (Exception e) when (e is not RpcException)
        {
            error = e;
            Finish(rpc, start, StatusMapper.UnexpectedCode);
            Log.Unexpected(logger, rpc, time.GetElapsedTime(start).TotalMilliseconds, e);
            return failed(e is MiniMilvusException known ? StatusMapper.Of(known) : StatusMapper.Unexpected(rpc, e));
        }
        finally
        {
            if (read is { } target)
            {
                var collection = catalog.Current.FindCollection(target.Database, target.Collection);
                stations.Finish(new FinishedRead(rpc, collection, FinishedRead.OutcomeOf(error, ct), profile!.Measure()));
            }
        }
    }

    /// <summary>For an answer that has no place for a status of Milvus's.</summary>
    public RpcException Unimplemented(string rpc)
    {
        Log.Unimplemented(logger, rpc);
        metrics.Served(rpc, "unimplemented", TimeSpan.Zero);
        return new RpcException(new Status(StatusCode.Unimplemented, NotImplemented(rpc)));
    }

    public Task<TResponse> RefuseUnimplementedAsync<TResponse>(string rpc)
        where TResponse : IMessage, new()
    {
        var failure = Unimplemented(rpc);
        var refusal = StatusMapper.Of(MiniMilvusException.Invalid(ErrorReason.NotSupported, NotImplemented(rpc)));
        if (refusal is TResponse whole)
        {
            return Task.FromResult(whole);
        }

        var response = new TResponse();
        if (response.Descriptor.FindFieldByName("status") is not { } field || field.MessageType != WireStatus.Descriptor)
        {
            return Task.FromException<TResponse>(failure);
        }

        field.Accessor.SetValue(response, refusal);
        return Task.FromResult(response);
    }

    /// <summary>The one in the message, else the one in the headers, else the default.</summary>
    public static string Database(ServerCallContext context, string inMessage)
    {
        if (inMessage.Length > 0)
        {
            return inMessage;
        }

        var header = Headers(context).GetValue(DatabaseHeader);
        return string.IsNullOrEmpty(header) ? Catalog.DefaultDatabase : header;
    }

    public static Metadata Headers(ServerCallContext context)
    {
        try
        {
            return context.RequestHeaders;
        }
        catch (FormatException e)
        {
            throw new RpcException(
                new Status(StatusCode.InvalidArgument, $"metadata: expected Base64 in headers that end with -bin: {e.Message}", e));
        }
    }

    private static string NotImplemented(string rpc) => $"{rpc} is not implemented by this server";

    private void Finish(string rpc, long start, int code) =>
        metrics.Served(
            rpc, code == 0 ? "success" : code < 0 ? "cancelled" : code.ToString(CultureInfo.InvariantCulture), time.GetElapsedTime(start));
}
