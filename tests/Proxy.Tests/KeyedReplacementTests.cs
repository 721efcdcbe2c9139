using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Errors;
using static MiniMilvus.Proxy.Tests.Wire;

namespace MiniMilvus.Proxy.Tests;

/// <summary>S14 and S19 together: a replacement with an idempotency key that one of three shards does not accept at first.</summary>
public sealed class KeyedReplacementTests : IAsyncDisposable
{
    private const int Shards = 3, RowCount = 12;
    private readonly Harness _world = new();

    public static TheoryData<int, bool> Cases => new() { { 0, false }, { 1, false }, { 2, false }, { 0, true }, { 2, true } };

    public async ValueTask DisposeAsync() => await _world.DisposeAsync();

    [Theory, MemberData(nameof(Cases))]
    public async Task Repeat_after_a_conflict_returns_the_timestamp_of_the_last_write(int shard, bool isAutoId)
    {
        _world.Log.HasChanged = await CreateAsync(isAutoId, shard);

        var first = await ReplaceAsync(version: 1, key: "k");

        Ok(first.Status);
        Assert.Equal(_world.Log.Appends.Max(append => append.Tick.Value), first.Timestamp);
        Assert.Equal(first, await ReplaceAsync(version: 1, key: "k"));
        await AssertOnlyRowsAsync(first);
    }

    [Theory, MemberData(nameof(Cases))]
    public async Task Repeat_after_a_failure_and_another_replacement_leaves_one_version(int shard, bool isAutoId)
    {
        var fails = await CreateAsync(isAutoId, shard);
        _world.Log.Fate = channel => fails(channel) ? MiniMilvusException.Unavailable("no owner") : null;
        Assert.Equal(10001, (await ReplaceAsync(version: 1, key: "k")).Status.Code);
        Ok((await ReplaceAsync(version: 2, key: "other")).Status);

        var completed = await ReplaceAsync(version: 1, key: "k");

        Ok(completed.Status);
        await AssertOnlyRowsAsync(completed);
        var later = await ReplaceAsync(version: 3, key: "later");
        Assert.Equal(completed, await ReplaceAsync(version: 1, key: "k"));
        await AssertOnlyRowsAsync(later);
    }

    /// <returns>A test that holds once, for the failing shard.</returns>
    private async Task<Func<Core.VChannel, bool>> CreateAsync(bool isAutoId, int failingShard)
    {
        await _world.LoadedAsync(Create("c", Shards, fields: [Int64Key(autoId: isAutoId), Vector()]));
        var failing = (await _world.Coordinator.FindAsync("default", "c")).Channels[failingShard];
        var failuresLeft = 1;
        return channel => channel == failing && failuresLeft-- > 0;
    }

    /// <summary>The versions share no key, and the filter selects the rows of all of them.</summary>
    private Task<MutationResult> ReplaceAsync(int version, string key)
    {
        var ids = Longs("id", [.. Enumerable.Range(100 * version, RowCount).Select(id => (long)id)]);
        var request = UpsertOf("c", RowCount, ids, Vectors("vector", 2, new float[2 * RowCount]));
        request.ReplaceFilter = "id != 0";
        var call = _world.Call();
        call.RequestHeaders.Add(IdempotencyHeaders.Key, key);
        return _world.Service.Upsert(request, call);
    }

    private async Task AssertOnlyRowsAsync(MutationResult expected)
    {
        var found = await _world.Service.Query(QueryOf("c", "id != 0", "id"), _world.Call());
        Assert.Equal(RowCount, expected.IDs.IntId.Data.Count);
        Assert.Equal(expected.IDs.IntId.Data.Order(), found.FieldsData[0].Scalars.LongData.Data.Order());
    }
}
