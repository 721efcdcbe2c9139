using System.Collections.Immutable;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Core.Time;
using MiniMilvus.Engine;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Host.Tests;

public sealed class LogReadinessTests
{
    [Fact]
    public async Task Proxy_starts_before_the_streaming_node_and_becomes_ready_after_it()
    {
        var folder = new TemporaryFolder();
        var options = TestHost.In(folder.Path);
        await using (var coordinator = await MiniMilvusServer.StartAsync(options with { Roles = Roles.Coordinator }, default))
        {
            options = options with { CoordinatorAddress = coordinator.RoleAddress };
            await using var proxy = await MiniMilvusServer.StartAsync(options with { Roles = Roles.Proxy }, default);
            using var http = new HttpClient { BaseAddress = new($"http://{proxy.HttpAddress}") };
            Assert.Equal(("starting", "OK"), (await GetAsync("healthz", default), await GetAsync("livez", default)));

            await using var node = await MiniMilvusServer.StartAsync(options with { Roles = Roles.StreamingNode }, default);
            using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
            while (await GetAsync("healthz", deadline.Token) != "OK")
            {
                await Task.Delay(20, deadline.Token);
            }

            async Task<string> GetAsync(string path, CancellationToken ct)
            {
                using var response = await http.GetAsync(path, ct);
                return await response.Content.ReadAsStringAsync(ct);
            }
        }

        folder.Delete();
    }

    [Theory]
    [InlineData("opens")]
    [InlineData("is corrupt")]
    [InlineData("times out")]
    public async Task Wait_ends_when_the_last_log(string outcome)
    {
        var time = new ManualTime();
        using var meta = new MemoryMetaStore(time);
        foreach (var channel in new PChannel[] { new("first"), new("last") })
        {
            var assignment = CatalogCodec.Encode(new ChannelAssignment(channel, new Term(1), 1, "owner"));
            await meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Assignment(channel), assignment)], default);
        }

        var catalog = new CatalogView(meta, time);
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var following = catalog.RunAsync(stop.Token);
        await catalog.RefreshAsync(stop.Token);
        var owners = new Owners { LastError = MiniMilvusException.Unavailable("not open") };
        var readiness = new LogReadiness(catalog, owners, time, NullLogger.Instance);
        var waiting = readiness.RunAsync(stop.Token);
        Assert.True(readiness.IsWaiting);

        owners.LastError = outcome switch { "opens" => null, "is corrupt" => MiniMilvusException.Corrupted("bad"), _ => owners.LastError };
        time.Advance(outcome == "times out" ? HostLimits.LoadTime : TimeSpan.FromSeconds(1));
        await waiting;

        Assert.False(readiness.IsWaiting);
        await stop.CancelAsync();
        await Task.WhenAny(following);
    }

    private sealed class Owners : IStreamingClient
    {
        public Exception? LastError { get; set; }

        public ValueTask<Timestamp> SignalAsync(PChannel channel, Timestamp atLeast, CancellationToken ct) =>
            channel.Name == "last" && LastError is { } error ? throw error : new(atLeast);

        public ValueTask<Written> AppendAsync(VChannel channel, ImmutableArray<MessageBody> messages, CancellationToken ct) =>
            throw new NotSupportedException();
    }
}
