using MiniMilvus.Proxy.Rest;

namespace MiniMilvus.Host.Http;

/// <summary>Where the REST API is, and before whom.</summary>
internal sealed class RestEndpoint
{
    private static readonly RestEndpoint s_mark = new();
    private static readonly string[] s_paths = [RestApi.Path, RestApi.FirstVersionPath];

    /// <param name="api">Returns null until the proxy has started.</param>
    public static void Map(IEndpointRouteBuilder endpoints, Func<RestApi?> api)
    {
        foreach (var path in s_paths)
        {
            endpoints.Map(path + "/{**route}", context => api() is { } rest
                ? rest.InvokeAsync(context)
                : RestApi.RefuseAsync(context, StatusCodes.Status503ServiceUnavailable, $"proxy at {context.Request.Host} is starting"))
                .WithMetadata(s_mark);
        }
    }

    public static bool Has(PathString path) => s_paths.Any(p => path.StartsWithSegments(p));
}
