using System.ComponentModel.DataAnnotations;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Http;
using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Tests;

/// <summary>No port is opened here. The chaos tests run a cluster whose nodes advertise other addresses than they bind.</summary>
public sealed class AdvertisedAddressTests
{
    [Theory]
    [InlineData("", "127.0.0.1:7000")]
    [InlineData("node-1.example.org", "node-1.example.org:7000")]
    [InlineData("node-1:80", "node-1:80")]
    [InlineData("[fd00::1]", "[fd00::1]:7000")]
    [InlineData("10.0.0.2:19540", "10.0.0.2:19540")]
    public void Setting_replaces_the_host_and_optionally_the_port(string setting, string expected)
    {
        var options = new HostOptions { RoleAdvertise = setting };
        Assert.Empty(options.Validate(new ValidationContext(options)));
        Assert.Equal(expected, AdvertisedAddress.Of(options, "127.0.0.1:7000"));
    }

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("[::]:19540")]
    [InlineData("http://node-1")]
    [InlineData("node-1:")]
    [InlineData("node-1:0")]
    [InlineData("node-1:70000")]
    [InlineData("node-1,node-2")]
    [InlineData("fd00::1")]
    public void Unusable_address_is_rejected(string setting)
    {
        var options = new HostOptions { RoleAdvertise = setting };
        Assert.Equal(["RoleAdvertise"], Assert.Single(options.Validate(new ValidationContext(options))).MemberNames);
    }

    [Fact]
    public void Advertised_address_opens_the_role_port_and_allows_a_wildcard_with_a_secret()
    {
        var options = new HostOptions { RoleAdvertise = "node-1", RoleListen = "0.0.0.0", RoleSecret = "s" };
        Assert.True(new PortPolicy(options).HasRolePort);
        Assert.Equal("0.0.0.0:0", AdvertisedAddress.LocalOf(options, "node-1:7000"));
        var e = Assert.Throws<MiniMilvusException>(() => new PortPolicy(options with { RoleSecret = "" }));
        Assert.StartsWith("setting RoleSecret", e.Message, StringComparison.Ordinal);
    }
}
