using Google.Protobuf;
using Grpc.Core;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Proxy.Errors;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>What Milvus has and this server has not: refused with the code and the words that gRPC's clients get.</summary>
internal static class UnimplementedRoutes
{
    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("collections/struct_fields/add", r => RejectAsync(r, r.Service.AddCollectionStructField, new AddCollectionStructFieldRequest
        {
            DbName = r.Database, CollectionName = r.Collection,
        })),
        ("file_resources/add", r => RejectAsync(r, r.Service.AddFileResource, new AddFileResourceRequest())),
        ("file_resources/remove", r => RejectAsync(r, r.Service.RemoveFileResource, new RemoveFileResourceRequest())),
        ("file_resources/list", r => RejectAsync(r, r.Service.ListFileResources, new ListFileResourcesRequest())),
        ("quotacenter/describe", _ => throw new RestException(
            StatusMapper.NotSupportedCode, "quotacenter/describe is not supported: this server has no quota center")),
    ];

    /// <summary>The service rejects the call whatever its members are, and its reason is the more useful one.</summary>
    private static ValueTask<RestAnswer> RejectAsync<TRequest, TResponse>(
        RestRequest r, UnaryServerMethod<TRequest, TResponse> rpc, TRequest request)
        where TRequest : class, IMessage
        where TResponse : class, IMessage
    {
        r.Body.Accept(r.Body.Names);
        return r.DoAsync(rpc, request);
    }
}
