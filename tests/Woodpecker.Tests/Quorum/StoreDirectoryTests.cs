using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

public sealed class StoreDirectoryTests
{
    private static readonly TimeSpan s_interval = TimeSpan.FromSeconds(1);
    private readonly ManualTime _time = new();
    private readonly List<string> _called = [];
    private int _looks;

    private MemoryMetaStore Meta { get; } = new(TimeProvider.System);

    [Fact]
    public async Task Calls_to_a_dead_store_share_one_look_at_the_metadata_in_an_interval()
    {
        await PutAsync("host:1");
        var store = new StoreDirectory(
            (prefix, ct) =>
            {
                _looks += prefix == StoreJson.Stores ? 1 : 0;
                return Meta.RangeAsync(prefix, ct);
            },
            (address, _) =>
            {
                _called.Add(address);
                throw MiniMilvusException.Unavailable("it is dead");
            },
            _time).Connect("a1");
        for (var i = 0; i < 100; i++)
        {
            await CallAsync();
        }

        Assert.Equal((100, 1), (_called.Count, _looks));

        await PutAsync("host:2");
        _time.Advance(s_interval);
        while (_called[^1] != "host:2")
        {
            await CallAsync(); // no call waits for the look, which the first of them begins
        }

        Assert.Equal(2, _looks);

        Task CallAsync() => Expect.KindAsync(ErrorKind.Unavailable, async () => await store.RemoveAsync(new ReplicaId("log", 0), default));
    }

    private async Task PutAsync(string address)
    {
        var record = new StoreRecord("a1", address, "", Epoch: 1, IsFull: false, IsDraining: false);
        await Meta.TransactAsync([], [new MetaOperation.Put(StoreJson.Stores + record.Id, StoreJson.Write(record))], default);
    }
}
