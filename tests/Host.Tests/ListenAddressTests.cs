using System.Net;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cli;
using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Tests;

public sealed class ListenAddressTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Delete();

    [Theory]
    [InlineData("0.0.0.0", Roles.All, false)]
    [InlineData("::", Roles.Proxy, false)]
    [InlineData("0.0.0.0", Roles.Coordinator, true)] // A standby opens its health port before the server starts.
    public async Task Server_does_not_listen_beyond_loopback_until_the_login_is_decided(string listen, Roles roles, bool isStandby)
    {
        var data = Path.Combine(_folder.Path, "data");
        var options = TestHost.In(data) with { Listen = listen, Roles = roles, Coordinator = new() { EnableActiveStandby = isStandby } };
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(30));

        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => RunVerb.ServeAsync(options, TextWriter.Null, TextWriter.Null, deadline.Token));

        Assert.Contains("MINIMILVUS__Common__Security__AuthorizationEnabled", error.Message);
        Assert.False(Directory.Exists(data));
    }

    [Theory]
    [InlineData("0.0.0.0", "true")]
    [InlineData("0.0.0.0", "false")]
    [InlineData("127.0.0.2", null)]
    [InlineData("::1", null)]
    public void Either_decision_allows_any_address_and_loopback_needs_none(string listen, string? login)
    {
        var settings = Settings.Of([new("Listen", listen), new("Common:Security:AuthorizationEnabled", login)], "test");

        Assert.Equal(IPAddress.Parse(listen), ListenAddress.Of(settings.Options));
    }

    [Fact]
    public void Default_of_the_image_allows_any_address_unless_root_has_a_password()
    {
        var open = new HostOptions { Listen = "0.0.0.0", Security = new() { DefaultAccess = Security.DefaultAccess.Everybody } };

        Assert.Equal(IPAddress.Any, ListenAddress.Of(open));
        Assert.Throws<MiniMilvusException>(
            () => ListenAddress.Of(open with { Security = open.Security with { DefaultRootPassword = "a long password" } }));
    }
}
