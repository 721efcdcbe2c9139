using MiniMilvus.Core.Memory;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>Reading ahead in a store: order, bounds, and that what is told of a unit is as new as the question (W10, Q8).</summary>
public sealed class BlockPrefetchTests
{
    private const int Window = 8;
    private static readonly CancellationToken Never = CancellationToken.None;

    /// <summary>
    /// Answers in any order, units that are larger than thought, failures, a writer at work, another reader in the same budget.
    /// </summary>
    [Fact]
    public void Prefetch_returns_blocks_in_order_and_within_its_bounds() => Pump.Run(async () =>
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var random = new Random(seed);
            var units = new PrefetchUnits(
                random.Next(0, 60), unit => 1 + (int)(unit * 37 % 130)) { Holds = true, Failures = random.Next(4) };
            var budget = new MemoryQuota(bytesMax: random.Next(0, 1500));
            using var otherReader = budget.Charge();
            await using var prefetch = new BlockPrefetch(
                units, budget, Window, random.Next(1, Window + 1), units: random.Next(Math.Min(5, units.Units) + 1));
            for (var next = 0L; next < 100;)
            {
                var before = units.Units;
                var take = prefetch.ReadAsync(next, Never).AsTask();
                while (!take.IsCompleted)
                {
                    Assert.InRange(units.InFlight, 0, Window + 1);
                    Assert.InRange(budget.Used, 0, 1500);
                    if (units.Held > 0)
                    {
                        units.Release(random.Next(units.Held));
                    }

                    await Task.Yield();
                }

                if (await take is { } found)
                {
                    Assert.True(found.Span.SequenceEqual(units.Content(next)), $"seed {seed}, unit {next}");
                    next++;
                }
                else
                {
                    Assert.True(next >= before, $"seed {seed}: unit {next} was there when it was asked for, and was called absent");
                    units.Units += random.Next(1, 12);
                }

                units.Units += random.Next(6) == 0 ? 3 : 0;
            }
        }
    });

    [Fact]
    public async Task Prefetch_miss_is_read_again_on_demand()
    {
        var units = new PrefetchUnits(5, _ => 10);
        await using var prefetch = new BlockPrefetch(units, new MemoryQuota(10_000), Window, 1, units: 6);
        for (var i = 0; i < 5; i++)
        {
            Assert.NotNull(await prefetch.ReadAsync(i, Never));
        }

        Assert.Equal(1, units.AskedForNothing); // the sixth, ahead of its turn
        units.Units = 6;
        Assert.NotNull(await prefetch.ReadAsync(5, Never));
    }

    [Fact]
    public async Task Each_block_is_fetched_once_wherever_the_log_ends()
    {
        for (var count = 1; count <= 40; count++)
        {
            var units = new PrefetchUnits(count, _ => 10);
            await using var prefetch = new BlockPrefetch(units, new MemoryQuota(10_000), Window, window: 2, units: 0);
            for (var i = 0; i < count; i++)
            {
                Assert.NotNull(await prefetch.ReadAsync(i, Never));
            }

            Assert.Equal(count, units.Asked - units.AskedForNothing);
        }
    }

    [Fact]
    public async Task Prefetch_wastes_few_requests_near_the_tail()
    {
        var units = new PrefetchUnits(1000, _ => 10);
        await using var prefetch = new BlockPrefetch(units, new MemoryQuota(10_000), Window, 1, 0);
        for (var i = 0; i < 1000; i++)
        {
            Assert.NotNull(await prefetch.ReadAsync(i, Never));
        }

        Assert.InRange(units.AskedForNothing, 1, Window); // a miss calls the scouts nearer
        var (asked, forNothing) = (units.Asked, units.AskedForNothing);
        Assert.InRange(asked, 1000, 1000 + Window);
        for (var i = 0; i < 10; i++)
        {
            Assert.Null(await prefetch.ReadAsync(1000 + i, Never)); // waits at the tail
            units.Units++;
            Assert.NotNull(await prefetch.ReadAsync(1000 + i, Never));
        }

        Assert.Equal((asked + 20, forNothing + 10), (units.Asked, units.AskedForNothing));
    }

    [Fact]
    public void Expected_blocks_are_prefetched_without_a_probe_until_one_is_missing() => Pump.Run(async () =>
    {
        var found = await ReadAllAsync(expected: 0);
        foreach (var expected in new[] { 30, 100, 1000 })
        {
            var sooner = await ReadAllAsync(expected);
            Assert.True(
                sooner.Waits < found.Waits, $"{expected} expected: {sooner.Waits} waits for the store, and {found.Waits} where none were");
            Assert.InRange(sooner.AskedForNothing, 1, 1 + Window); // its own turn, and what a window holds
            Assert.Equal(Window + 1, sooner.InFlightMost);
        }

        static async Task<(int Waits, int AskedForNothing, int InFlightMost)> ReadAllAsync(int expected)
        {
            var units = new PrefetchUnits(100, _ => 10) { Holds = true };
            await using var prefetch = new BlockPrefetch(units, new MemoryQuota(10_000), Window, 1, 0);
            var waits = 0;
            for (var i = 0; i <= 100; i++)
            {
                prefetch.Expect(expected);
                var take = prefetch.ReadAsync(i, Never).AsTask();
                waits += take.IsCompleted ? 0 : 1;
                while (!take.IsCompleted)
                {
                    for (var held = units.Held; held > 0; held--)
                    {
                        units.Release(0);
                    }

                    await Task.Yield();
                }

                Assert.Equal(i < 100, await take is not null);
            }

            return (waits, units.AskedForNothing, units.InFlightMost);
        }
    });

    [Fact]
    public void Prefetch_window_grows_only_if_the_reader_waits_for_the_store() => Pump.Run(async () =>
    {
        foreach (var (isSlow, expected) in new[] { (false, Window + 1), (true, 2) })
        {
            var units = new PrefetchUnits(200, _ => 10) { Holds = true };
            await using var prefetch = new BlockPrefetch(units, new MemoryQuota(10_000), Window, 1, units: 200);
            for (var i = 0; i < 100; i++)
            {
                var take = prefetch.ReadAsync(i, Never).AsTask();
                for (var rest = isSlow ? 20 : 0; !take.IsCompleted || rest > 0; rest--)
                {
                    if (units.Held > 0)
                    {
                        units.Release(0);
                    }

                    await Task.Yield();
                }

                await take;
            }

            Assert.Equal(expected, units.InFlightMost);
        }
    });

    [Fact]
    public async Task Demanded_reads_continue_if_the_read_budget_is_exhausted()
    {
        var budget = new MemoryQuota(1000);
        using var all = budget.Charge(1000);
        var units = new[] { new PrefetchUnits(50, _ => 10), new PrefetchUnits(50, _ => 10) };
        await using var first = new BlockPrefetch(units[0], budget, Window, Window, 50);
        await using var second = new BlockPrefetch(units[1], budget, Window, Window, 50);
        for (var i = 0; i < 50; i++)
        {
            Assert.NotNull(await first.ReadAsync(i, Never));
            Assert.NotNull(await second.ReadAsync(i, Never));
        }

        Assert.Equal((50, 50), (units[0].Asked, units[1].Asked));
        Assert.Equal(1000, budget.Used);
    }

    [Fact]
    public async Task Reader_gets_at_most_its_share_of_the_read_budget()
    {
        var budget = new MemoryQuota(1000);
        var units = new[] { new PrefetchUnits(50, _ => 90) { Holds = true }, new PrefetchUnits(50, _ => 90) { Holds = true } };
        await using var first = new BlockPrefetch(units[0], budget, 50, 50, 50);
        await using var second = new BlockPrefetch(units[1], budget, 50, 50, 50);
        var takes = new[] { first.ReadAsync(0, Never).AsTask(), second.ReadAsync(0, Never).AsTask() };
        Assert.Equal((6, 6), (units[0].InFlight, units[1].InFlight)); // what was asked for, and 500 bytes ahead
        units[0].Release(0);
        units[1].Release(0);
        await Task.WhenAll(takes);
    }

    [Fact]
    public void Disposed_prefetch_cancels_its_requests_and_releases_its_budget() => Pump.Run(async () =>
    {
        var units = new PrefetchUnits(50, _ => 10) { Holds = true };
        var budget = new MemoryQuota(10_000);
        var prefetch = new BlockPrefetch(units, budget, Window, Window, 50);
        using var cancel = new CancellationTokenSource();
        var take = prefetch.ReadAsync(0, cancel.Token).AsTask();
        Assert.Equal(Window + 1, units.InFlight);
        Assert.Equal(Window * 100, budget.Used);
        cancel.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => take);
        await prefetch.DisposeAsync();
        Assert.Equal((0, 0L), (units.InFlight, budget.Used));
    });

    [Fact]
    public async Task Failed_prefetch_is_read_again_on_demand()
    {
        var units = new PrefetchUnits(20, _ => 10) { Failures = 3 };
        await using var prefetch = new BlockPrefetch(units, new MemoryQuota(10_000), Window, Window, 20);
        for (var i = 0; i < 10; i++)
        {
            Assert.True((await prefetch.ReadAsync(i, Never))!.Value.Span.SequenceEqual(units.Content(i)));
        }

        Assert.Equal(0, units.Failures);
        Assert.Equal(10 + 3 + Window, units.Asked);
    }
}
