using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Writes;
using WireStatus = MiniMilvus.Contracts.Wire.Common.Status;

namespace MiniMilvus.Proxy.Rest;

/// <summary>One request: its parameters, and the gRPC service to which it is handed on, with the same access control.</summary>
/// <param name="service">Serves gRPC calls, too.</param>
/// <param name="access">Null when nobody has to log in.</param>
internal sealed class RestRequest(
    MilvusGrpcService service, AccessInterceptor? access, HttpContext http, JsonMembers body, TimeProvider time, CancellationToken ct)
{
    public const string DatabaseHeader = "DB-Name";
    private const string Int64Header = "Accept-Type-Allow-Int64";

    private bool _isChecked;
    private string? _database;

    public MilvusGrpcService Service => service;

    public JsonMembers Body => body;

    public TimeProvider Time => time;

    public CancellationToken Aborted => ct;

    public string Database => _database ??= body.Text("dbName") is { Length: > 0 } named ? named
        : http.Request.Headers[DatabaseHeader].ToString() is { Length: > 0 } header ? header
        : Catalog.DefaultDatabase;

    public string Collection => body.RequiredText("collectionName");

    /// <summary>Whether the client reads 64-bit integers as numbers; else they are texts, which JavaScript does not round.</summary>
    public bool TakesInt64 => http.Request.Headers[Int64Header].ToString().ToUpperInvariant() is not ("FALSE" or "F" or "0");

    /// <summary>Rejects the request if the route has left a part of it unread.</summary>
    public void RequireWhole(bool isDestructive = false)
    {
        if (!_isChecked && UnappliedParts.Of(http.Request, body, _database, isDestructive).FirstOrDefault() is { } part)
        {
            throw RestException.Invalid(part);
        }

        _isChecked = true;
    }

    /// <summary>
    /// Calls the service as gRPC does. Throws when the answer's status is no success. A route must have read all its members before its
    /// first call, so that a request is rejected before any part of it is applied.
    /// </summary>
    /// <param name="name">The RPC whose privileges apply. Required unless <paramref name="rpc"/> is that method of a service.</param>
    public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        UnaryServerMethod<TRequest, TResponse> rpc, TRequest request, string? name = null, RequestConverter? converter = null)
        where TRequest : class, IMessage
        where TResponse : class, IMessage
    {
        return SendAsync<TRequest, TResponse>(CheckAndCallAsync, request, name ?? rpc.Method.Name, converter);

        Task<TResponse> CheckAndCallAsync(TRequest authorized, ServerCallContext call)
        {
            RequireWhole(DestructiveRequests.Contains(typeof(TRequest)));
            return rpc(authorized, call);
        }
    }

    /// <summary>A command, whose answer is that it was carried out.</summary>
    public async ValueTask<RestAnswer> DoAsync<TRequest, TResponse>(UnaryServerMethod<TRequest, TResponse> rpc, TRequest request)
        where TRequest : class, IMessage
        where TResponse : class, IMessage
    {
        await CallAsync(rpc, request);
        return RestAnswer.Done;
    }

    /// <summary>The current schema, by a linearizable read.</summary>
    public async ValueTask<CollectionSchema> SchemaAsync() => (await DescribeAsync()).Schema;

    /// <summary>
    /// The schema by which query vectors and keys are read, as this proxy knows it: reads do not wait for the coordinator.
    /// </summary>
    public async ValueTask<CollectionSchema> KnownSchemaAsync() => (await DescribeKnownAsync()).Schema;

    /// <summary>Sends a write whose rows or keys are converted with the collection's schema.</summary>
    /// <param name="empty">The request without them.</param>
    /// <param name="fill">Adds them, given the schema and its timestamp.</param>
    public async ValueTask<MutationResult> WriteAsync<TRequest>(
        UnaryServerMethod<TRequest, MutationResult> rpc, TRequest empty, Action<TRequest, CollectionSchema, ulong> fill)
        where TRequest : class, IMessage<TRequest>
    {
        var isSent = false;
        try
        {
            return await WriteRowsAsync((schema, timestamp) =>
            {
                var request = Convert(schema, timestamp);
                isSent = true;
                return CallAsync(rpc, request, converter: TryConvert);
            });
        }
        catch (RestException unconverted) when (!isSent && http.Request.Headers.ContainsKey(IdempotencyHeaders.Key))
        {
            // The empty request is invalid, so it succeeds only as the repeat of a write that fitted an earlier schema or name (S14).
            try
            {
                return await CallAsync(rpc, empty, converter: TryConvert);
            }
            catch (RestException e) when (e.Code == RestException.InvalidParameter)
            {
                throw new RestException(unconverted.Code, unconverted.Message, unconverted.HttpStatus);
            }
        }

        TRequest Convert(CollectionSchema schema, ulong timestamp)
        {
            var request = empty.Clone();
            fill(request, schema, timestamp);
            return request;
        }

        IMessage? TryConvert(CollectionSchema schema)
        {
            try
            {
                return Convert(schema, 0);
            }
            catch (Exception e) when (e is RestException || JsonText.IsFaulty(e))
            {
                return null;
            }
        }
    }

    /// <summary>
    /// Converts and writes rows with the cached schema. If they do not fit it, or the shards have a newer one (S11), nothing was written,
    /// and they are converted again with the current schema.
    /// </summary>
    /// <param name="write">Receives the schema and its timestamp.</param>
    private async ValueTask<MutationResult> WriteRowsAsync(Func<CollectionSchema, ulong, ValueTask<MutationResult>> write)
    {
        for (var used = await DescribeKnownAsync(); ;)
        {
            try
            {
                return await write(used.Schema, used.UpdateTimestamp);
            }
            catch (RestException e) when (e.Code is RestException.WrongRows or StatusMapper.SchemaMismatchCode)
            {
                var current = await DescribeAsync();
                if (current.UpdateTimestamp == used.UpdateTimestamp && current.Schema.Equals(used.Schema))
                {
                    throw;
                }

                used = current;
            }
        }
    }

    private async ValueTask<TResponse> SendAsync<TRequest, TResponse>(
        UnaryServerMethod<TRequest, TResponse> rpc, TRequest request, string name, RequestConverter? converter = null)
        where TRequest : class, IMessage
        where TResponse : class, IMessage
    {
        var context = new RpcContext(name, http, ct) { Converter = converter };
        try
        {
            var response = await (access?.UnaryServerHandler(request, context, rpc) ?? rpc(request, context));
            var status = StatusOf(response);
            return status.Code == 0 ? response : throw new RestException(status.Code, status.Reason);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.PermissionDenied)
        {
            throw new RestException(StatusMapper.UnexpectedCode, e.Status.Detail, StatusCodes.Status403Forbidden);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unauthenticated)
        {
            throw new RestException(RestException.NotAuthenticated, e.Status.Detail, StatusCodes.Status401Unauthorized);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unavailable)
        {
            throw new RestException(StatusCodes.Status503ServiceUnavailable, e.Status.Detail, StatusCodes.Status503ServiceUnavailable);
        }
        catch (RpcException e) when (e.StatusCode is StatusCode.Unimplemented)
        {
            throw new RestException(StatusMapper.NotSupportedCode, e.Status.Detail);
        }
    }

    /// <summary>A route may need the schema to read its other members, so these two calls do not check the request.</summary>
    private ValueTask<DescribeCollectionResponse> DescribeAsync() =>
        SendAsync(service.DescribeCollection, Description, nameof(service.DescribeCollection));

    public ValueTask<DescribeCollectionResponse> DescribeKnownAsync() =>
        SendAsync(service.DescribeKnownCollection, Description, nameof(service.DescribeCollection));

    private DescribeCollectionRequest Description => new() { DbName = Database, CollectionName = Collection };

    private static WireStatus StatusOf(IMessage response) => response switch
    {
        WireStatus status => status,
        AlterCollectionSchemaResponse { AlterStatus: { } status } => status,
        _ => (WireStatus)MessageFields.Read(response, "Status")!,
    };
}
