using MiniMilvus.Core.Memory;

namespace MiniMilvus.Core.Tests;

public sealed class MemoryQuotaTests : IDisposable
{
    private readonly MemoryQuota _quota = new(100);
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromMinutes(1), TimeProvider.System);

    public void Dispose() => _deadline.Dispose();

    [Fact]
    public void Only_a_charge_exceeds_the_limit()
    {
        using var first = _quota.TryReserve(60);
        Assert.Null(_quota.TryReserve(41));
        using var second = _quota.TryReserve(40);
        using var third = _quota.Charge(5);
        Assert.Equal(105, _quota.Used);
    }

    [Fact]
    public async Task Requests_are_granted_in_order_and_an_oversized_one_runs_alone()
    {
        var first = await ReserveAsync(10);
        var (oversized, small) = (ReserveAsync(500), ReserveAsync(1));
        Assert.Equal((10, true), (_quota.Used, _quota.IsWaitedFor));
        first.Dispose();
        Assert.Equal(500, _quota.Used);
        (await oversized).Resize(99);
        Assert.Equal((100, false), (_quota.Used, _quota.IsWaitedFor));
        Assert.Equal(1, (await small).Bytes);
    }

    [Fact]
    public async Task A_canceled_request_reserves_nothing_and_unblocks_the_next()
    {
        using var held = _quota.Charge(50);
        using var cancel = new CancellationTokenSource();
        var (large, small) = (_quota.ReserveAsync(60, cancel.Token).AsTask(), ReserveAsync(7));
        cancel.Cancel();
        Assert.Equal(57, _quota.Used);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => large);
        Assert.Equal(7, (await small).Bytes);
    }

    [Fact]
    public void A_disposed_reservation_stays_empty()
    {
        using var other = _quota.Charge(1);
        var reservation = _quota.Charge(30);
        reservation.Dispose();
        reservation.Dispose();
        reservation.Resize(20);
        reservation.Absorb(_quota.Charge(5));
        Assert.Equal((0, 1), (reservation.Bytes, _quota.Used));
    }

    [Fact]
    public void Absorbed_bytes_are_released_by_their_new_owner()
    {
        var (owner, part) = (_quota.Charge(30), _quota.Charge(20));
        owner.Absorb(part);
        part.Dispose();
        Assert.Equal((50, 50), (owner.Bytes, _quota.Used));
        Assert.Throws<ArgumentException>(() => owner.Absorb(new MemoryQuota(1).Charge()));
        Assert.Throws<ArgumentOutOfRangeException>(() => owner.Add(-51));
        owner.Dispose();
        Assert.Equal(0, _quota.Used);
    }

    [Fact]
    public void The_budget_adds_up_its_quotas()
    {
        var budget = MemoryBudget.Unbounded;
        using var first = budget.NewQuota(10).Charge(7);
        using (budget.NewQuota().Charge(5))
        using (budget.Charge(1))
        {
            Assert.Equal(13, budget.ReservedBytes);
        }

        Assert.Equal(7, budget.ReservedBytes);
    }

    [Fact]
    public void Becoming_full_and_free_again_is_reported_once_each()
    {
        var reports = new List<bool>();
        _quota.FullChanged += () => reports.Add(_quota.IsFull);
        using var held = _quota.Charge(99);
        Array.ForEach([100, 120, 99, 0], bytes => held.Resize(bytes));
        Assert.Equal([true, false], reports);
        Assert.Equal(120, _quota.Peak);
    }

    [Fact]
    public void A_share_grows_when_another_reservation_is_disposed()
    {
        using var held = _quota.Charge();
        using (_quota.Charge())
        {
            Assert.False(held.TryAddWithinShare(51));
        }

        Assert.False(held.TryAddWithinShare(101));
        Assert.True(held.TryAddWithinShare(100));
    }

    [Fact]
    public async Task Concurrent_requests_stay_within_the_limit_and_leak_nothing()
    {
        await Parallel.ForAsync(0, 20_000, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (i, _) =>
        {
            using var held = await ReserveAsync(i % 70);
            await Task.Yield();
            held.TryAdd(10);
        });
        Assert.InRange(_quota.Peak, 69, 100);
        Assert.Equal(0, _quota.Used);
    }

    private Task<Reservation> ReserveAsync(long bytes) => _quota.ReserveAsync(bytes, _deadline.Token).AsTask();
}
