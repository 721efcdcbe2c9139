using Grpc.Core;
using Microsoft.Extensions.DependencyInjection;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class StartingTests
{
    /// <summary>A service is made once: one that is made too early would have no role for as long as the process lives.</summary>
    [Theory]
    [InlineData(typeof(CoordinatorGrpcService))]
    [InlineData(typeof(AssignmentGrpcService))]
    [InlineData(typeof(HandlerGrpcService))]
    [InlineData(typeof(QueryNodeGrpcService))]
    public async Task Call_that_comes_before_the_role_has_started_is_to_be_made_again(Type service)
    {
        var services = new ServiceCollection();
        new RoleServices(Roles.All).AddTo(services);
        await using var provider = services.BuildServiceProvider();
        var error = Assert.Throws<RpcException>(() => provider.GetService(service));
        Assert.Equal(StatusCode.Unavailable, error.StatusCode);
    }
}
