using System.Text;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Coordinator.Ddl;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Engine.Lifecycle;
using MiniMilvus.Host.Http;
using MiniMilvus.Host.Wiring;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Host.Tests;

public sealed class ClusterVersionTests : IDisposable
{
    private const string OldSession = """{"NodeId":7,"Role":"querynode","Address":"host:1"}""";
    private const string OldStore = """{"version":1,"id":"a","address":"host:1","zone":"","epoch":1,"isFull":false,"isDraining":false}""";
    private static readonly TimeSpan s_delay = new HostOptions().ClusterVersionDelay;
    private static readonly TimeSpan s_second = TimeSpan.FromSeconds(1);
    private readonly ManualTime _time = new();
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);

    public void Dispose() => _meta.Dispose();

    [Fact]
    public async Task Version_rises_only_after_the_last_older_process_has_been_gone_for_the_delay()
    {
        var version = await OpenAsync(Roles.Coordinator);
        var running = version.RunAsync(default);
        await AssertStaysAsync(s_delay - s_second); // Older nodes may still be reconnecting to a new coordinator.
        var stream = new TaskCompletionSource();
        var older = CallAsync(version, "7", stream.Task);
        await AssertStaysAsync(3 * s_delay);
        stream.SetResult();
        Assert.Equal("served", await older);
        _ = CallAsync(version, "8", new TaskCompletionSource().Task);
        await AssertStaysAsync(s_delay - s_second);

        _time.Advance(s_second);

        await running.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.Equal(8, await DeploymentMark.FindVersionAsync(_meta, default));
        Assert.Contains("expected protocol version 8 or later, found 1", await CallAsync(version, protocol: null));
        Assert.Contains("expected protocol version 8 or later, found 7", await CallAsync(version, "7"));
        Assert.Equal("served", await CallAsync(version, "8"));
        Assert.Equal("served", await CallAsync(version, "9"));

        async Task AssertStaysAsync(TimeSpan duration)
        {
            for (var passed = TimeSpan.Zero; passed < duration; passed += s_second)
            {
                _time.Advance(s_second);
                await Task.WhenAny(running, _time.DueWithinAsync(s_second));
                Assert.False(running.IsCompleted);
            }

            Assert.Equal(7, await DeploymentMark.FindVersionAsync(_meta, default));
        }
    }

    /// <summary>The mark also stops an older standby, which reads it when it takes over.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(6)]
    public async Task Coordinator_stores_the_oldest_version_before_it_serves(int stored)
    {
        var version = await OpenAsync(Roles.Coordinator, stored);

        Assert.Equal(7, await DeploymentMark.FindVersionAsync(_meta, default));
        Assert.Contains("expected protocol version 7 or later, found 1; upgrade this process", await CallAsync(version, protocol: null));
        Assert.Contains("expected protocol version 7 or later, found 6; upgrade this process", await CallAsync(version, "6"));
        Assert.Equal("served", await CallAsync(version, "7"));
    }

    [Fact]
    public async Task Deployment_without_a_mark_admits_no_older_process()
    {
        await DeploymentMark.RequireAsync(_meta, new MemoryObjectStore(), "here", "id", _ => new(false), default);

        var options = new HostOptions { Roles = Roles.Coordinator };
        var version = await ClusterVersion.OpenAsync(options, _meta, Stores(), _time, NullLogger.Instance, default);

        Assert.Equal(8, await DeploymentMark.FindVersionAsync(_meta, default));
        Assert.Contains("expected protocol version 8 or later, found 1", await CallAsync(version, protocol: null));
    }

    [Theory]
    [InlineData("other", "", 8)]
    [InlineData("sessions/7", OldSession, 7)]
    [InlineData("woodpecker/stores/a", OldStore, 7)]
    public async Task Single_server_raises_the_version_at_startup_unless_it_knows_of_other_processes(string key, string value, int expected)
    {
        await PutAsync(key, value);
        await OpenAsync(Roles.All);
        Assert.Equal(expected, await DeploymentMark.FindVersionAsync(_meta, default));
    }

    [Fact]
    public async Task Release_that_is_older_than_the_cluster_rejects_the_metadata()
    {
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => OpenAsync(Roles.Coordinator, stored: 9));
        Assert.Equal(
            (ErrorKind.Invalid, "metadata deployment: expected cluster version 8 or earlier, found 9; upgrade this process"),
            (e.Kind, e.Message));
    }

    [Fact]
    public async Task Analyzer_version_4_is_rejected_until_the_cluster_version_rises()
    {
        await OpenAsync(Roles.Coordinator, stored: 7);
        await AddAsync(3);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => AddAsync(4));
        Assert.StartsWith("field 'f' with analyzer_version 4: expected cluster version 8, found 7", e.Message);
        await DeploymentMark.RaiseVersionAsync(_meta, 8, default);
        await AddAsync(4);

        async Task AddAsync(int version) => await FormatGate.RequireAsync(_meta,
            new AddField("d", "c", new() { Id = new(101), Name = "f", Type = DataType.VarChar, AnalyzerVersion = version }), default);
    }

    /// <returns>"served", or the reason for the rejection.</returns>
    private static async Task<string> CallAsync(ClusterVersion version, string? protocol, Task? duration = null)
    {
        var (context, isServed) = (new DefaultHttpContext(), false);
        context.SetEndpoint(new Endpoint(null, new(RoleService.Mark), null));
        context.Request.Headers[CallerHeaders.Version] = protocol;
        await version.InvokeAsync(context, _ =>
        {
            isServed = true;
            return duration ?? Task.CompletedTask;
        });
        return isServed ? "served" : context.Response.Headers[GrpcRefusal.MessageHeader].ToString();
    }

    private async Task<ClusterVersion> OpenAsync(Roles roles, int stored = 1)
    {
        await PutAsync(DeploymentMark.MetaKey, $$"""{"id":"here","isPlaced":true,"version":{{stored}}}""");
        return await ClusterVersion.OpenAsync(new HostOptions { Roles = roles }, _meta, Stores(), _time, NullLogger.Instance, default);
    }

    private StoreDirectory Stores() => new(_meta.RangeAsync, (_, _) => throw new NotSupportedException(), _time);

    private async Task PutAsync(string key, string value) =>
        await _meta.TransactAsync([], [new MetaOperation.Put(key, Encoding.UTF8.GetBytes(value))], default);
}
