using System.Buffers;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Storage.Progress;
using static MiniMilvus.Storage.Progress.MetadataStoreKind;

namespace MiniMilvus.Maintenance.Tests;

public sealed class MetadataMoverTests
{
    /// <summary>Two kill points each for the target's mark, one batch of keys and the source's mark.</summary>
    private const int AfterRetirement = 6;

    private static readonly byte[] s_large = new byte[1 << 20];
    private MoveWorld _world = new();

    private IMetaStore Source => _world.Stores[Folder];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Move_killed_twice_at_any_step_leaves_at_most_one_usable_copy_and_can_be_repeated(bool isReturn) // (D2)
    {
        var (from, to) = isReturn ? (Etcd, Folder) : (Folder, Etcd);
        var isFirstDone = false;
        for (var first = 0; !isFirstDone; first++)
        {
            for (var (second, isSecondDone) = (0, false); !isSecondDone; second++)
            {
                await CreateAsync(keys: 150);
                await PutAsync(Source, "key/large/1", s_large);
                await PutAsync(Source, "key/large/2", s_large);
                await (isReturn ? _world.MoveAsync(Folder, Etcd) : Task.CompletedTask);
                var expected = await KeysAsync(_world.Stores[from]);

                await ServeAsync();
                isFirstDone = await _world.MoveAsync(from, to, first);
                await ServeAsync();
                isSecondDone = await _world.MoveAsync(from, to, second);
                await ServeAsync();
                Assert.True(await _world.MoveAsync(from, to));
                Assert.Equal(to, await ServeAsync());
                Assert.Contains($"was moved to the {to}", await _world.StartAsync(_world.Stores[from]), StringComparison.Ordinal);

                // The usable copy is complete. A server deletes one of its keys, which must not come back.
                async Task<MetadataStoreKind?> ServeAsync()
                {
                    var (inSource, inTarget) = (await _world.StartAsync(_world.Stores[from]), await _world.StartAsync(_world.Stores[to]));
                    Assert.False(inSource is null && inTarget is null, $"both copies are usable after kills at {first} and {second}");
                    if (inSource is not null && inTarget is not null)
                    {
                        Assert.Contains("repeat `minimilvus move --to", inTarget, StringComparison.Ordinal);
                        return null;
                    }

                    var usable = inSource is null ? from : to;
                    var found = await KeysAsync(_world.Stores[usable]);
                    Assert.True(expected.SequenceEqual(found), $"wrong keys after kills at {first} and {second}");
                    await _world.Stores[usable].DeleteAsync([expected[0].Key], default);
                    expected.RemoveAt(0);
                    return usable;
                }
            }
        }
    }

    [Fact]
    public async Task Backup_of_the_source_is_rejected_even_after_a_move_back_and_by_earlier_releases()
    {
        await CreateAsync();
        using var backup = await BackupAsync();
        await _world.MoveAsync(Folder, Bucket);
        Assert.Contains("was moved to the Bucket", await _world.StartAsync(backup), StringComparison.Ordinal);
        Assert.Equal(ProtocolVersion.Current, (await DeploymentMark.FindAsync(_world.Objects, default))!.Version);

        await _world.MoveAsync(Bucket, Folder);
        Assert.NotNull(await _world.StartAsync(backup));
        using var later = await BackupAsync();
        await _world.MoveAsync(Folder, Etcd);
        Assert.Contains("was moved to the Etcd", await _world.StartAsync(later), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("theirs", "another deployment (theirs)")]
    [InlineData("ours", "a backup or clone")]
    [InlineData(null, "the key 'foreign'")]
    public async Task Occupied_target_is_rejected_and_unchanged(string? deployment, string reason)
    {
        await CreateAsync();
        var target = _world.Stores[Etcd];
        var key = deployment is null ? "foreign" : DeploymentMark.MetaKey;
        await PutAsync(target, key, new DeploymentMark.Mark(deployment ?? "", IsPlaced: true).Encode());
        var before = (await target.RangeAsync("", default)).Revision;

        await AssertRejectedAsync(Etcd, reason);
        Assert.Equal(before, (await target.RangeAsync("", default)).Revision);
        Assert.Null(await _world.StartAsync(Source));
    }

    [Theory]
    [InlineData(AfterRetirement)]
    [InlineData(AfterRetirement + 2)]
    public async Task Decided_move_cannot_be_finished_on_another_target(int killAt)
    {
        await CreateAsync();
        await _world.MoveAsync(Folder, Etcd, killAt: 2);
        (var partial, _world.Stores[Etcd]) = (_world.Stores[Etcd], new MemoryMetaStore(TimeProvider.System));
        await _world.MoveAsync(Folder, Etcd, killAt);
        _world.Stores[Etcd] = partial;

        await AssertRejectedAsync(Etcd, "to the Etcd");
        await AssertRejectedAsync(Bucket, "to the Etcd");
        Assert.NotNull(await _world.StartAsync(partial));
    }

    [Fact]
    public async Task Move_is_not_finished_after_a_server_has_run_on_a_backup()
    {
        await CreateAsync();
        using var backup = await BackupAsync();
        await _world.MoveAsync(Folder, Etcd, AfterRetirement);
        await _world.Objects.PutAsync(new ProgressMark(1, "a", 1).ObjectKey, ReadOnlySequence<byte>.Empty, PutCondition.Always, default);

        await AssertRejectedAsync(Etcd, "older than its data");
        Assert.Null(await _world.StartAsync(backup));
    }

    [Fact]
    public async Task Late_put_of_an_earlier_move_revives_no_copy()
    {
        await CreateAsync();
        await _world.MoveAsync(Folder, Etcd);
        var late = await _world.Objects.GetAsync(DeploymentMark.ObjectKey, default);
        await _world.MoveAsync(Etcd, Bucket);
        await _world.Objects.PutAsync(DeploymentMark.ObjectKey, new(late), PutCondition.Always, default);

        Assert.NotNull(await _world.StartAsync(_world.Stores[Etcd]));
        Assert.Null(await _world.StartAsync(_world.Stores[Bucket]));
        await _world.MoveAsync(Etcd, Bucket);
        Assert.Equal(Bucket, (await DeploymentMark.FindAsync(_world.Objects, default))!.Move!.To);
    }

    [Fact]
    public async Task Timelines_keep_their_bounds_and_leased_keys_stay_behind()
    {
        await CreateAsync(keys: 50);
        var lease = await Source.GrantLeaseAsync(TimeSpan.FromDays(1), default);
        await Source.TransactAsync([], [new MetaOperation.Put("leased", default, lease)], default);
        var ends = new Dictionary<long, long>();
        foreach (var (from, to) in new[] { (Folder, Etcd), (Etcd, Bucket), (Bucket, Etcd) })
        {
            for (var start = 0; start < 2; start++)
            {
                await Timelines.BeginAsync(_world.Stores[from], 9 - ends.Count, default);
                var catalog = CatalogSnapshot.Of(await _world.Stores[from].RangeAsync("", default));
                ends.Add(catalog.Timeline, catalog.HistoryRevision);
            }

            await _world.MoveAsync(from, to);
            Assert.Null(await _world.Stores[to].GetAsync("leased", default));
            foreach (var (timeline, last) in ends)
            {
                Assert.True(await Timelines.ContainsAsync(_world.Stores[to], timeline, last, default));
                Assert.False(await Timelines.ContainsAsync(_world.Stores[to], timeline, last + 1, default));
            }
        }
    }

    private static async Task PutAsync(IMetaStore meta, string key, ReadOnlyMemory<byte> value) =>
        await meta.TransactAsync([], [new MetaOperation.Put(key, value)], default);

    private static async Task<List<(string Key, int Bytes)>> KeysAsync(IMetaStore meta) =>
        [.. (await meta.RangeAsync("key/", default)).Entries.Select(entry => (entry.Key, entry.Value.Length))];

    /// <summary>A deployment of release 0.4.0 with its metadata in the folder.</summary>
    private async Task CreateAsync(int keys = 1)
    {
        _world = new();
        await PutAsync(Source, DeploymentMark.MetaKey, new DeploymentMark.Mark("ours", IsPlaced: false, Version: 3).Encode());
        Assert.Null(await _world.StartAsync(Source));
        foreach (var number in Enumerable.Range(0, keys))
        {
            await PutAsync(Source, $"key/{number}", new byte[number]);
        }
    }

    private async Task<MemoryMetaStore> BackupAsync()
    {
        var backup = new MemoryMetaStore(TimeProvider.System);
        foreach (var entry in (await Source.RangeAsync("", default)).Entries)
        {
            await PutAsync(backup, entry.Key, entry.Value);
        }

        return backup;
    }

    private async Task AssertRejectedAsync(MetadataStoreKind to, string reason) => Assert.Contains(
        reason, (await Assert.ThrowsAsync<MiniMilvusException>(() => _world.MoveAsync(Folder, to))).Message, StringComparison.Ordinal);
}
