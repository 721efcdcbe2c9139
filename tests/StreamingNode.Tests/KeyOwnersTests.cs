using MiniMilvus.Core.Memory;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Streaming;
using MiniMilvus.Storage.Disk;
using MiniMilvus.StreamingNode.Append;
using MiniMilvus.StreamingNode.Keys;
using static MiniMilvus.StreamingNode.Tests.OwnerWorld;

namespace MiniMilvus.StreamingNode.Tests;

/// <summary>S17 and S21: the owner of a log takes a key for new or free only if that is certain.</summary>
public sealed class KeyOwnersTests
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
    public async Task Table_that_moves_to_files_gives_the_same_answers_and_leaves_no_file()
    {
        const int Batch = 5000, Batches = 12;
        var (quota, disk) = (new MemoryQuota(1), new SimulatedDisk(TimeProvider.System, seed: 1).Mount());
        using var owners = new KeyOwners(quota, default);
        var shard = owners.Track(Channel, Schema);
        owners.EndLoad(shard);
        for (var batch = 0; batch < Batches; batch++)
        {
            // Each batch repeats half of the previous one, in the other of two partitions.
            owners.Load(shard, new(batch % 2), Rows(batch * Batch / 2, Batch).Rows);
            await owners.SpillAsync(owners.FindOversized()!, disk, default);
            Assert.InRange(quota.Used, 0, 1000);
        }

        var keys = Rows(0, Batches * Batch).Rows.PrimaryKeyColumn;
        Assert.Equal(Enumerable.Range(0, Batches * Batch / 2), SuspectsOf(partition: 1));
        Assert.Equal(Enumerable.Range(Batch / 2, Batches * Batch / 2), SuspectsOf(partition: 0));
        Assert.Empty(await disk.ListFilesAsync("", default));

        List<int> SuspectsOf(long partition) => shard.Table.FindSuspects(new(new(partition), keys, null, KeyScope.OtherPartitions));
    }

    [Fact]
    public async Task Key_that_another_partition_got_after_the_check_makes_the_append_stale()
    {
        await using var world = new OwnerWorld();
        var owner = await OpenEmptyAsync(world);
        var claim = new KeyClaim(Partition, Rows(1, 2).Rows.PrimaryKeyColumn, Tenants: null, KeyScope.OtherPartitions);
        var check = await owner.CheckKeysAsync(Channel, claim, default);
        var attempt = new AppendAttempt { Condition = new AppendCondition(check.At, Against.Nothing) { Scope = claim.Scope } };
        await InsertAsync(owner, 1, 1);
        await owner.AppendAsync(Channel, [Rows(2, 1) with { Partition = new(9) }], default);

        Assert.True(check.IsFree);
        Assert.IsType<Written>(await owner.AppendAsync(Channel, [Rows(1, 1)], attempt, default));
        Assert.IsType<Stale>(await owner.AppendAsync(Channel, [Rows(2, 1)], attempt, default));
        Assert.False((await owner.CheckKeysAsync(Channel, claim, default)).IsFree);
        await owner.AppendAsync(Channel, [new DropPartitionBody(Collection, new(9))], default);
        Assert.True((await owner.CheckKeysAsync(Channel, claim, default)).IsFree);
    }

    [Fact]
    public void Table_suspects_exactly_the_keys_of_other_tenants_at_16_bytes_each()
    {
        const int Batch = 1000, Batches = 100;
        using var table = new KeyTable();
        for (var batch = 0; batch < Batches; batch++)
        {
            table.Add(Partition, Texts(batch, row => $"doc/{row}"), Texts(batch, row => $"tenant {row % 7}"));
            Assert.InRange(table.Bytes, 0, 16L * Batch * (batch + 1));
        }

        for (var batch = 0; batch <= Batches; batch++)
        {
            var claim = new KeyClaim(Partition, Texts(batch, row => $"doc/{row}"), Texts(batch, _ => "tenant 0"), KeyScope.OtherTenants);
            var foreign = Enumerable.Range(0, batch < Batches ? Batch : 0).Where(row => ((batch * Batch) + row) % 7 != 0);
            Assert.Equal(foreign, table.FindSuspects(claim));
        }

        static StringColumn Texts(int batch, Func<int, string> text) =>
            new(default, Enumerable.Range(batch * Batch, Batch).Select(text).ToArray());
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
