using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.StreamingNode.Append;
using static MiniMilvus.StreamingNode.Tests.OwnerWorld;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>S17: the owner omits the delete that an insert implies only for keys that are certainly new.</summary>
public sealed class InsertedKeysTests
{
    [Theory]
    [InlineData(1 << 20, "3")]
    [InlineData(1, "3 4")]
    public async Task Next_owner_omits_new_keys_only_if_it_has_the_whole_history_of_the_shard(long tailBytes, string deleted)
    {
        await using var world = new OwnerWorld { Options = new() { TailBufferBytes = tailBytes } };
        var owner = await OpenEmptyAsync(world);
        await InsertAsync(owner, 1, 2);
        await InsertAsync(owner, 2, 2);
        await InsertAsync(await world.OpenAsync(term: 2, withCollection: false), 3, 2);
        Assert.Equal(["2", deleted], await DeletesAsync(world));
    }

    [Fact]
    public async Task Repeated_announcement_does_not_make_a_shard_look_empty()
    {
        await using var world = new OwnerWorld { Options = new() { TailBufferBytes = 1 } };
        await InsertAsync(await OpenEmptyAsync(world), 1, 1);
        await InsertAsync(await OpenEmptyAsync(world, term: 2), 1, 1);
        Assert.Equal(["1"], await DeletesAsync(world));
        var announcements = (await world.StoredAsync()).Select(message => message.Body).OfType<CreateCollectionBody>();
        Assert.Equal([true, false], announcements.Select(create => create.StartsEmpty));
    }

    [Fact]
    public async Task Shard_that_outgrows_the_quota_is_forgotten_and_returns_its_memory()
    {
        await using var world = new OwnerWorld { Memory = new MemoryBudget(32 * 32 * 100, () => 0), Options = new() };
        var owner = await OpenEmptyAsync(world);
        await InsertAsync(owner, 0, 60);
        Assert.Equal(60 * 32, world.Memory.InsertedKeys.Used);
        await InsertAsync(owner, 60, 60);
        await InsertAsync(owner, 119, 2);
        Assert.Equal(["119 120"], await DeletesAsync(world));
        Assert.Equal(0, world.Memory.InsertedKeys.Used);
    }

    [Fact]
    public async Task Asking_whether_keys_are_new_writes_nothing()
    {
        await using var world = new OwnerWorld();
        var owner = await OpenEmptyAsync(world);
        await InsertAsync(owner, 1, 1);
        var entries = (await world.StoredAsync()).Count;
        await AskAsync(2);
        Assert.Equal(ErrorReason.WriteConflict, (await Assert.ThrowsAsync<MiniMilvusException>(() => AskAsync(1))).Reason);
        Assert.Equal(entries, (await world.StoredAsync()).Count);

        async Task AskAsync(long key) =>
            await owner.AppendAsync(Channel, [Delete(key) with { IsImplied = true, IfUnchangedSince = Timestamp.Zero }], default);
    }

    private static async Task<ChannelOwner> OpenEmptyAsync(OwnerWorld world, long term = 1)
    {
        var owner = await world.OpenAsync(term, withCollection: false);
        await owner.AppendAsync(Channel, [new CreateCollectionBody(Collection, Schema) { StartsEmpty = true }], default);
        return owner;
    }

    private static async Task InsertAsync(ChannelOwner owner, int first, int count)
    {
        var insert = Rows(first, count);
        var implied = new DeleteBody(Collection, Partition, insert.Rows.PrimaryKeyColumn) { IsImplied = true };
        await owner.AppendAsync(Channel, [implied, insert], default);
    }

    private static async Task<IEnumerable<string>> DeletesAsync(OwnerWorld world) =>
        (await world.StoredAsync()).Select(message => message.Body).OfType<DeleteBody>()
            .Select(delete => string.Join(' ', ((ScalarColumn<long>)delete.Keys).Values.ToArray()));
}
