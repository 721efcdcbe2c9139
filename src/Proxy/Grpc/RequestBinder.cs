using System.Buffers;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Writes;

namespace MiniMilvus.Proxy.Grpc;

/// <summary>
/// Binds a service so that an insert or upsert with invalid UTF-8 is rejected with its field and row, and so that
/// <see cref="UnknownFields"/> are found. Only the deserializer of a method sees the bytes of a request.
/// </summary>
internal sealed class RequestBinder(ServiceBinderBase inner) : ServiceBinderBase
{
    /// <summary>Called by the gRPC server through <see cref="BindServiceMethodAttribute"/>.</summary>
    public static void BindService(ServiceBinderBase binder, MilvusService.MilvusServiceBase service) =>
        MilvusService.BindService(new RequestBinder(binder), service);

    /// <inheritdoc cref="BindService"/>
    public static void BindSubscriptions(ServiceBinderBase binder, SubscriptionService.SubscriptionServiceBase service) =>
        SubscriptionService.BindService(new RequestBinder(binder), service);

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler)
    {
        var requests = method.RequestMarshaller;
        if (typeof(TRequest) == typeof(InsertRequest) || UnknownFields.AreChecked(typeof(TRequest)))
        {
            var checking = new Marshaller<TRequest>(requests.ContextualSerializer, context => Deserialize(requests, context));
            method = new Method<TRequest, TResponse>(method.Type, method.ServiceName, method.Name, checking, method.ResponseMarshaller);
        }

        inner.AddMethod(method, handler);
    }

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) => inner.AddMethod(method, handler);

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) => inner.AddMethod(method, handler);

    private static T Deserialize<T>(Marshaller<T> requests, DeserializationContext context)
    {
        try
        {
            return UnknownFields.AreChecked(typeof(T)) ? UnknownFields.Parse<T>(context) : requests.ContextualDeserializer(context);
        }
        catch (InvalidProtocolBufferException e) when (e.InnerException is DecoderFallbackException
            && (typeof(T) == typeof(InsertRequest) || typeof(T) == typeof(UpsertRequest))
            && InvalidTextLocator.Describe(UnsafeByteOperations.UnsafeWrap(context.PayloadAsReadOnlySequence().ToArray())) is { } message)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, message));
        }
    }
}
