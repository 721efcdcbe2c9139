using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Meta;

namespace MiniMilvus.Storage.Tests;

public sealed class MetaHistoryTests
{
    [Theory]
    [InlineData(64 << 10, 64)]
    [InlineData(512 << 10, 16)]
    public async Task History_of_large_values_is_bounded_by_bytes_but_keeps_the_last_revisions(int valueBytes, int kept)
    {
        using var store = new MemoryMetaStore(TimeProvider.System);
        var last = 0L;
        for (var i = 0; i < 100; i++)
        {
            last = (await store.TransactAsync([], [new MetaOperation.Put("record", new byte[valueBytes])], default)).Revision;
        }

        Assert.Equal(last - kept + 1, (await store.WatchAsync("", last - kept + 1, default).FirstAsync(b => !b.Events.IsEmpty)).Revision);
        var error = await Assert.ThrowsAsync<MiniMilvusException>(
            () => store.WatchAsync("", last - kept, default).FirstAsync().AsTask());
        Assert.Equal(ErrorKind.Conflict, error.Kind);
    }
}
