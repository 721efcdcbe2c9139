using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace MiniMilvus.Host.Http;

/// <summary>
/// Registers the methods of a gRPC service. The library's own provider instantiates its generic call pipeline for each pair of message
/// types, which takes half of a native server's startup for our 200 methods. Here all unary methods share the pipeline for object.
/// </summary>
internal sealed class GrpcMethods<[DynamicallyAccessedMembers(GrpcMethods<object>.Members)] TService>
    : ServiceBinderBase, IServiceMethodProvider<TService>
    where TService : class
{
    private const DynamicallyAccessedMemberTypes Members = DynamicallyAccessedMemberTypes.PublicConstructors
        | DynamicallyAccessedMemberTypes.PublicMethods | DynamicallyAccessedMemberTypes.NonPublicMethods;

    private readonly object[] _metadata = [new HttpMethodMetadata([HttpMethods.Post], acceptCorsPreflight: true)];
    private ServiceMethodProviderContext<TService> _context = null!;

    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<TService> context)
    {
        _context = context;
        var bind = BindingOf(typeof(TService));
        bind.BindType.GetMethod(bind.BindMethodName, [typeof(ServiceBinderBase), typeof(TService)])!.Invoke(null, [this, null]);

        static BindServiceMethodAttribute BindingOf(Type type) =>
            type.GetCustomAttribute<BindServiceMethodAttribute>(inherit: false) ?? BindingOf(type.BaseType!);
    }

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        AddUnary(method, method.RequestMarshaller.ContextualDeserializer, Untyped(method.ResponseMarshaller));

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) => _context.AddServerStreamingMethod(
        method, _metadata, Find(method).CreateDelegate<ServerStreamingServerMethod<TService, TRequest, TResponse>>());

    public override void AddMethod<TRequest, TResponse>(
        Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) => _context.AddDuplexStreamingMethod(
        method, _metadata, Find(method).CreateDelegate<DuplexStreamingServerMethod<TService, TRequest, TResponse>>());

    private static MethodInfo Find(IMethod method) => typeof(TService).GetMethod(method.Name)!;

    private static Response Untyped<T>(Marshaller<T> marshaller) =>
        new(call => ((Task<T>)call).Result!, (message, context) => marshaller.ContextualSerializer((T)message, context));

    private void AddUnary(IMethod method, Func<DeserializationContext, object> parse, Response response)
    {
        // A server only parses requests and only writes responses, so one marshaller serves for both.
        var messages = new Marshaller<object>(response.Write, parse);
        MethodInvoker? handler = null;
        _context.AddUnaryMethod<object, object>(
            new(method.Type, method.ServiceName, method.Name, messages, messages), _metadata, async (service, request, context) =>
            {
                var call = (Task)(handler ??= MethodInvoker.Create(Find(method))).Invoke(service, request, context)!;
                await call;
                return response.Of(call);
            });
    }

    private sealed record Response(Func<Task, object> Of, Action<object, SerializationContext> Write);
}
