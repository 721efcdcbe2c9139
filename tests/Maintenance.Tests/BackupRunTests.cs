using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

public sealed class BackupRunTests
{
    [Theory]
    [InlineData(false, new long[] { 1 })]
    [InlineData(true, new long[] { 1, 2 })]
    public async Task Finished_collection_is_copied_again_only_if_an_alias_has_moved_to_it(bool movesAlias, long[] expected)
    {
        await using var world = await LoggedWorld.StartAsync();
        var (segment, store, reports) = (await world.BeginSegmentAsync(), new MemoryObjectStore(), 0);
        await world.InsertAsync(segment, 1);
        var run = world.NewBackupRun(async _ =>
        {
            if (reports++ == 0)
            {
                await world.InsertAsync(segment, 2);
                var alias = new AliasRecord("default", "live", LoggedWorld.Collection, default);
                await world.PutAsync(movesAlias ? CatalogKeys.Alias("default", "live") : "other", CatalogCodec.Encode(alias));
                throw MiniMilvusException.Unavailable("injected: garbage collection has overtaken the next collection");
            }
        });

        await run.RunAsync(catalog => [.. catalog.Collections.Values], _ => new(store), new BackupPoint.Latest(), default);

        Assert.Equal(expected, (await LoggedWorld.RestoredAsync(store)).Select(row => row.Key));
        Assert.Equal(expected.Length, Assert.Single(run.Finished).Value.Manifest.Rows);
    }
}
