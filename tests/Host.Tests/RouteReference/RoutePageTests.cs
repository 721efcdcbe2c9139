using MiniMilvus.Proxy.Rest;
using MiniMilvus.Proxy.Rest.Routes;

namespace MiniMilvus.Host.Tests.RouteReference;

public sealed class RoutePageTests(RestServer server) : IClassFixture<RestServer>
{
    [Fact]
    public async Task Documentation_is_generated_from_the_routes()
    {
        await server.GetAsync("collections/create", $$"""{"collectionName": "{{MemberType.ExistingName}}", "dimension": 2}""");
        var unimplemented = UnimplementedRoutes.All.Select(route => route.Route).ToList();
        var routes = new SortedDictionary<string, IReadOnlyList<RouteMember>>(StringComparer.Ordinal);
        foreach (var (name, route) in RestRoutes.All.ExceptBy(unimplemented, route => route.Key)
            .Append(KeyValuePair.Create(SubscriptionRoutes.StreamRoute, SubscriptionRoutes.Stream)))
        {
            routes.Add(name, await MembersAsync($"{RestApi.Path}/{name}", route));
        }

        var version1 = new SortedDictionary<string, IReadOnlyList<RouteMember>>(StringComparer.Ordinal);
        foreach (var (name, route) in V1Routes.All)
        {
            version1.Add($"{route.Method} {name}", await MembersAsync($"{RestApi.FirstVersionPath}/{name}", route));
        }

        GeneratedPage.AssertCurrent("docs/rest-routes.md", RoutePage.Marker, new RoutePage().Render(routes, version1, unimplemented));
    }

    private Task<IReadOnlyList<RouteMember>> MembersAsync(string path, RestRoute route) =>
        new RouteProbe(server.Server.Service, path, route.Handler).MembersAsync();
}
