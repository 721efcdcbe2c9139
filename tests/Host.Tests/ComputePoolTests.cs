using System.Runtime.CompilerServices;
using MiniMilvus.Engine.Machine;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Host.Tests;

public sealed class ComputePoolTests
{
    private const int Backlog = 4096;
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Work_from_many_callers_is_all_done_on_the_threads_of_the_pool()
    {
        using var pool = new ThreadComputePool("work", 3);
        var done = await Task.WhenAll(
            Enumerable.Range(0, 1_000)
                .Select(i => Task.Run(() => pool.RunAsync(() => (i, Thread.CurrentThread.Name!), CancellationToken.None)))).WaitAsync(Soon);
        Assert.Equal(Enumerable.Range(0, 1_000), done.Select(d => d.i));
        Assert.All(done, d => Assert.StartsWith("work-", d.Item2, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Queued_work_is_cancelled_without_waiting_for_a_thread()
    {
        using var hold = new ManualResetEventSlim();
        using var pool = new ThreadComputePool("work", 1);
        using var deadline = new CancellationTokenSource();
        var running = pool.RunAsync(() => hold.Wait(Soon), CancellationToken.None);
        var queued = pool.RunAsync(() => true, deadline.Token);
        await deadline.CancelAsync();
        var isCancelled = queued.IsCanceled;
        hold.Set();
        Assert.True(isCancelled && await running);
    }

    [Fact]
    public async Task Short_work_is_done_by_its_caller_while_few_callers_are_at_it()
    {
        using var pool = new ThreadComputePool("work", 1);
        using var hold = new ManualResetEventSlim();
        using var begun = new CountdownEvent(Environment.ProcessorCount);
        Task<string> NameAsync() => pool.RunShortAsync(() => Thread.CurrentThread.Name ?? "", CancellationToken.None);
        var own = Thread.CurrentThread.Name ?? "";
        Assert.Equal(own, await NameAsync());

        var callers = Enumerable.Range(0, begun.InitialCount)
            .Select(_ => Task.Run(() => pool.RunShortAsync(() => begun.Signal() | hold.Wait(Soon), CancellationToken.None))).ToList();
        Assert.True(begun.Wait(Soon));
        Assert.Equal("work-0", await NameAsync().WaitAsync(Soon));
        hold.Set();
        await Task.WhenAll(callers).WaitAsync(Soon);

        var failed = pool.RunShortAsync<int>(() => throw new InvalidDataException("found nothing"), CancellationToken.None);
        await Assert.ThrowsAsync<InvalidDataException>(() => failed);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => pool.RunShortAsync(() => 1, new CancellationToken(true)));
        Assert.NotEqual("work-0", await NameAsync());
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Background_work_leaves_a_thread_idle_until_no_searches_come()
    {
        using var searches = new ThreadComputePool("search", 1);
        using var pool = new ThreadComputePool("work", 2, 0, searches);
        for (var i = 0; i < 20; i++)
        {
            await searches.RunShortAsync(() => i, CancellationToken.None);
            var names = Enumerable.Range(0, 4).Select(_ => pool.RunAsync(() => Thread.CurrentThread.Name, CancellationToken.None));
            Assert.All(await Task.WhenAll(names).WaitAsync(Soon), name => Assert.Equal("work-0", name));
        }

        using var both = new CountdownEvent(2);
        var together = Enumerable.Range(0, 2).Select(_ => pool.RunAsync(() => both.Signal() | both.Wait(Soon), CancellationToken.None));
        Assert.All(await Task.WhenAll(together), Assert.True);
    }

    [Fact]
    public async Task Long_queue_does_not_block_the_calling_thread()
    {
        using var pool = new ThreadComputePool("work", 1);
        using var hold = new ManualResetEventSlim();
        using var begun = new ManualResetEventSlim();
        var first = pool.RunAsync(() => { begun.Set(); return hold.Wait(Soon); }, CancellationToken.None);
        Assert.True(begun.Wait(Soon));
        var queued = Enumerable.Range(0, Backlog).Select(i => pool.RunAsync(() => i, CancellationToken.None)).ToList();
        using var stop = new CancellationTokenSource();
        var refused = pool.RunAsync(() => -1, stop.Token);
        var waiting = pool.RunAsync(() => -2, CancellationToken.None);
        stop.CancelAfter(TimeSpan.FromMilliseconds(50));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => refused.WaitAsync(Soon));
        Assert.False(waiting.IsCompleted);
        hold.Set();
        Assert.True(await first);
        Assert.Equal(-2, await waiting.WaitAsync(Soon));
        Assert.Equal(Enumerable.Range(0, Backlog), await Task.WhenAll(queued).WaitAsync(Soon));
    }

    [Fact]
    public async Task What_was_queued_is_done_before_the_pool_ends_and_nothing_is_taken_afterwards()
    {
        var pool = new ThreadComputePool("work", 1, BackgroundThread.Graphs);
        var queued = Enumerable.Range(0, 100).Select(i => pool.RunAsync(() => i, CancellationToken.None)).ToList();
        await Task.Run(pool.Dispose).WaitAsync(Soon);
        Assert.All(queued, q => Assert.True(q.IsCompletedSuccessfully));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => pool.RunAsync(() => 0, CancellationToken.None));
    }

    [Fact]
    public async Task A_failure_is_its_callers_and_the_thread_goes_on()
    {
        using var pool = new ThreadComputePool("work", 1);
        await Assert.ThrowsAsync<InvalidDataException>(
            () => pool.RunAsync<int>(() => throw new InvalidDataException("found nothing"), CancellationToken.None));
        Assert.Equal(7, await pool.RunAsync(() => 7, CancellationToken.None).WaitAsync(Soon));
    }

    /// <summary>Writes are refused while memory is full: who kept it for work that has ended would keep them refused for ever.</summary>
    [Fact]
    public async Task A_thread_that_waits_keeps_nothing_of_its_last_work()
    {
        using var pool = new ThreadComputePool("test", 1);
        var held = await RunAsync(pool);
        for (var i = 0; i < 100 && held.IsAlive; i++)
        {
            await Task.Delay(20); // until the thread waits again
            GC.Collect();
        }

        Assert.False(held.IsAlive);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<WeakReference> RunAsync(ThreadComputePool pool)
    {
        var large = new byte[1 << 20];
        await pool.RunAsync(() => large[0]++, CancellationToken.None);
        return new WeakReference(large);
    }
}
