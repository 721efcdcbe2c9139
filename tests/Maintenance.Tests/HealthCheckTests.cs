using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Events;
using MiniMilvus.Host;
using MiniMilvus.Maintenance.Doctor;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.LogStore;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>Runs the whole health check while the deployment changes.</summary>
public sealed class HealthCheckTests : IProcessConnections, IDisposable
{
    private static readonly PChannel s_channel = new("by-dev_0");
    private readonly TemporaryFolder _folder = new();
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);

    public void Dispose() => _folder.Delete();

    IMetaStore IProcessConnections.ConnectMetadata(string address) => _meta;

    ILogStore IProcessConnections.ConnectLogStore(string address, string id) => throw new NotSupportedException();

    [Fact]
    public async Task Channel_that_moves_during_the_check_is_healthy()
    {
        var settings = new WoodpeckerOptions { DiskFreeBytesMin = 0, DiskUsedFractionMax = 1 };
        await using var logs = new LocalWoodpecker(
            new RealDisk(_folder.Path), _meta, settings, TimeProvider.System, NoStations.Instance, "writer");
        await logs.CreateAsync(s_channel.Name, default);
        await MoveAsync(logs, new Term(1));
        var options = new HostOptions { DataFolder = _folder.Path, CoordinatorAddress = "coordinator:1", Woodpecker = settings };
        var check = new HealthCheck(options, this, TimeProvider.System)
        {
            CheckLinks = async (_, _) =>
            {
                await MoveAsync(logs, new Term(2));
                return [];
            },
        };

        Assert.Equal((HealthLevel.Ok, "holds term 1, its session is alive; its log is at epoch 1"), await CheckChannelAsync(check));
        Assert.Equal(
            (HealthLevel.Ok, "holds term 2, its session is alive; its log is at epoch 2"),
            await CheckChannelAsync(new(options, this, TimeProvider.System)));
    }

    private static async Task<(HealthLevel, string)> CheckChannelAsync(HealthCheck check)
    {
        var finding = Assert.Single(await check.RunAsync(default), f => f.What == $"channel {s_channel}");
        return (finding.Level, finding.Found[finding.Found.IndexOf("holds", StringComparison.Ordinal)..]);
    }

    private async Task MoveAsync(LocalWoodpecker logs, Term term)
    {
        MetaOperation.Put session = new(CatalogKeys.Session(5), CatalogCodec.Encode(new NodeSession(5, NodeSession.StreamingNode, "")));
        var assigned = new ChannelAssignment(s_channel, term, 5, "");
        MetaOperation.Put owner = new(CatalogKeys.Assignment(s_channel), CatalogCodec.Encode(assigned));
        await _meta.TransactAsync([], [session, owner], default);
        await using var writer = await logs.OpenWriterAsync(s_channel.Name, term, default);
    }
}
