using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Engine.Composition;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Host.Tests;

public sealed class AssignmentResolverTests
{
    /// <summary>D11: the old owner's tail buffer may still have the entries that a repair has discarded.</summary>
    [Fact]
    public async Task Owner_from_before_a_repair_is_never_resolved()
    {
        var time = new ManualTime();
        var channel = new PChannel("p_0");
        using var meta = new MemoryMetaStore(time);
        using var stop = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        var catalog = new CatalogView(meta, time);
        var following = catalog.RunAsync(stop.Token);
        await AssignAsync(term: 1, node: 7);
        await meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.FirstNode, CatalogCodec.Encode(10L))], stop.Token);
        await catalog.RefreshAsync(stop.Token);

        var resolving = new AssignmentResolver(catalog, "own", connect: _ => null!, time).ResolveAsync(channel, stop.Token);
        await AssignAsync(term: 2, node: 10);

        Assert.Equal(10, (await resolving).Assignment.NodeId);
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => following);

        async Task AssignAsync(long term, long node)
        {
            var assignment = CatalogCodec.Encode(new ChannelAssignment(channel, new Term(term), node, $"node-{node}"));
            await meta.TransactAsync([], [new MetaOperation.Put(CatalogKeys.Assignment(channel), assignment)], stop.Token);
        }
    }
}
