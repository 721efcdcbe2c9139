using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Backups;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

public sealed class BackupTickTests
{
    /// <summary>The second look reads the backup's catalog. The change before the third rules out the later tick.</summary>
    [Fact]
    public async Task Backup_that_shows_an_alias_as_dropped_has_the_writes_before_the_drop()
    {
        await using var world = await LoggedWorld.StartAsync();
        var segment = await world.BeginSegmentAsync();
        await world.InsertAsync(segment, 1);
        world.BeforeLook = async look =>
        {
            if (look is 2 or 3)
            {
                await world.InsertAsync(segment, look);
                await world.ChangeAsync(collection => FormerName.Add(collection, $"alias_{look}", new Timestamp(world.Tick)));
            }
        };
        var store = new MemoryObjectStore();

        await world.BackUpAsync(store, new BackupPoint.Latest());

        Assert.Equal([1, 2], (await LoggedWorld.RestoredAsync(store)).Select(r => r.Key).Order());
    }
}
