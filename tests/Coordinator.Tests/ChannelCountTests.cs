using MiniMilvus.Coordinator.Channels;
using MiniMilvus.Core.Catalog;

namespace MiniMilvus.Coordinator.Tests;

public sealed class ChannelCountTests
{
    [Theory]
    [InlineData(true, null, 16)]
    [InlineData(true, 2, 2)]
    [InlineData(false, null, 2)]
    public async Task Only_a_new_cluster_without_the_setting_gets_16_logs(bool isCluster, int? setting, int expected)
    {
        using var world = new World();
        Assert.Equal(expected, await ChannelCount.ResolveAsync(world.Meta, Options(setting), isCluster, default));
    }

    [Theory]
    [InlineData(2, null, 2)]
    [InlineData(5, null, 5)]
    [InlineData(5, 3, 5)]
    [InlineData(5, 8, 8)]
    public async Task Existing_deployment_keeps_its_logs_unless_the_setting_adds_some(int existing, int? setting, int expected)
    {
        using var world = new World { Options = Options(existing) };
        await (await world.StartAsync()).RegisterAsync(NodeSession.StreamingNode, "a", world.Stop);
        Assert.Equal(expected, await ChannelCount.ResolveAsync(world.Meta, Options(setting), isCluster: true, default));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Cluster_keeps_16_logs_after_a_crash_during_their_first_assignment(bool restartsAsCluster)
    {
        using var world = new World { Options = Options(3) };
        await ChannelCount.ResolveAsync(world.Meta, Options(null), isCluster: true, default);
        await (await world.StartAsync()).RegisterAsync(NodeSession.StreamingNode, "a", world.Stop); // Assigns only three.
        Assert.Equal(16, await ChannelCount.ResolveAsync(world.Meta, Options(null), restartsAsCluster, default));
    }

    [Fact]
    public async Task Restart_takes_five_writes_until_all_logs_have_an_owner_and_a_tick()
    {
        using var world = new World { Options = Options(16) };
        await (await world.StartAsync()).RegisterAsync(NodeSession.StreamingNode, "", world.Stop);
        var before = world.Meta.Writes;
        var next = await world.StartAsync();
        await next.RegisterAsync(NodeSession.StreamingNode, "", world.Stop);
        foreach (var channel in next.PChannels)
        {
            await next.AllocateTicksAsync(channel, new(2), count: 1, default);
        }

        Assert.Equal(5, world.Meta.Writes - before); // Timestamps, ids, the old session, the new one, and the assignments.
    }

    private static CoordinatorOptions Options(int? channels) => channels is { } count ? new() { PChannels = count } : new();
}
