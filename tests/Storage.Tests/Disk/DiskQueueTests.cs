using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Tests.Disk;

public sealed class DiskQueueTests
{
    [Fact]
    public async Task Calls_block_in_parallel_outside_a_pool_that_has_no_threads_to_spare()
    {
        ThreadPool.GetMinThreads(out var parallel, out _);
        var queue = new DiskQueue(parallel);
        using var together = new Barrier(parallel);

        var calls = Enumerable.Range(0, 3 * parallel).Select(_ => queue.RunAsync(
            static all => (Met: all.SignalAndWait(TimeSpan.FromMinutes(1)), Thread.CurrentThread.IsThreadPoolThread), together).AsTask());

        Assert.All(await Task.WhenAll(calls), call => Assert.Equal((true, false), call));
    }
}
