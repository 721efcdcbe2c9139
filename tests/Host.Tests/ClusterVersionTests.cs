using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Http;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Transport;

namespace MiniMilvus.Host.Tests;

public sealed class ClusterVersionTests : IDisposable
{
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);

    public void Dispose() => _meta.Dispose();

    /// <summary>The mark stops an older standby, which reads it when it takes over.</summary>
    [Theory, InlineData(1), InlineData(8), InlineData(9)]
    public async Task Coordinator_stores_its_version(int stored)
    {
        Assert.Equal("here", await RaiseAsync(stored));

        Assert.Equal(new("here", IsPlaced: true, Version: 9), await DeploymentMark.FindAsync(_meta, default));
    }

    [Theory, InlineData(8, true), InlineData(9, false)]
    public async Task Users_of_an_earlier_release_count_as_a_login(int stored, bool needsChoice)
    {
        await _meta.TransactAsync([], [new MetaOperation.Put(Storage.Catalog.CatalogKeys.Access, "{}"u8.ToArray())], default);
        await RaiseAsync(stored);

        var error = await Record.ExceptionAsync(() => Engine.Security.LoginChoice.RequireAsync(_meta, new(), default));

        Assert.Equal(needsChoice, error is MiniMilvusException);
    }

    [Fact]
    public async Task Release_that_is_older_than_the_cluster_rejects_the_metadata()
    {
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => RaiseAsync(stored: 10));
        Assert.Equal(
            (ErrorKind.Invalid, "metadata deployment: expected cluster version 9 or earlier, found 10; upgrade this process"),
            (e.Kind, e.Message));
    }

    [Theory]
    [InlineData("9", "", "served")]
    [InlineData("9", "here", "served")]
    [InlineData("9", "elsewhere", "expected deployment here, found elsewhere")]
    [InlineData(null, "", "expected protocol version 9, found 1; stop all processes")]
    [InlineData("8", "here", "expected protocol version 9, found 8; stop all processes")]
    [InlineData("10", "here", "expected protocol version 9, found 10; stop all processes")]
    public async Task Only_a_caller_of_the_same_version_and_cluster_is_served(string? protocol, string cluster, string expected)
    {
        var context = new DefaultHttpContext();
        context.SetEndpoint(new Endpoint(null, new(RoleService.Mark), null));
        context.Request.Headers[CallerHeaders.Version] = protocol;
        context.Request.Headers[CallerHeaders.Cluster] = cluster;
        var isServed = false;

        await new CallerCheck("here").InvokeAsync(context, _ =>
        {
            isServed = true;
            return Task.CompletedTask;
        });

        Assert.Contains(expected, isServed ? "served" : context.Response.Headers[GrpcRefusal.MessageHeader].ToString());
    }

    private async Task<string?> RaiseAsync(int stored)
    {
        var mark = Encoding.UTF8.GetBytes($$"""{"id":"here","isPlaced":true,"version":{{stored}}}""");
        await _meta.TransactAsync([], [new MetaOperation.Put(DeploymentMark.MetaKey, mark)], default);
        return await ClusterVersion.RaiseAsync(_meta, NullLogger.Instance, default);
    }
}
