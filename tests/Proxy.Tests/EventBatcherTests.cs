using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core;
using MiniMilvus.Proxy.Subscriptions;
using MiniMilvus.Proxy.Subscriptions.Events;

namespace MiniMilvus.Proxy.Tests;

public sealed class EventBatcherTests
{
    private static readonly ResumeToken s_token = new(new(7), new(100), new(300), [new LogPosition(1, 42)]);

    [Fact]
    public async Task Event_that_would_be_too_large_as_text_is_split_without_writing_it()
    {
        var measured = new List<uint>();
        var batcher = new EventBatcher(isResumed: false, bytesMax: 10_000, SizeAsText, (_, _, _, _) => Task.CompletedTask);

        Assert.True(await batcher.TryAddAsync(Rows(count: 2, bytes: 1000), s_token, default));
        Assert.False(await batcher.TryAddAsync(Rows(count: 8, bytes: 4000), s_token, default));
        Assert.True(await batcher.TryAddAsync(Rows(count: 4, bytes: 2000), s_token, default));
        Assert.True(await batcher.TryAddAsync(Rows(count: 1, bytes: 20_000), s_token, default));
        Assert.Equal([2u, 4u, 1u], measured);

        int SizeAsText(Event change)
        {
            measured.Add(change.RowCount);
            return 3 * change.CalculateSize();
        }
    }

    private static Event Rows(uint count, int bytes) => new() { RowCount = count, Partition = new string('p', bytes) };
}
