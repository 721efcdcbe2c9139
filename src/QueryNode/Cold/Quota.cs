using MiniMilvus.Core.Concurrency;
using MiniMilvus.QueryNode.Growing;

namespace MiniMilvus.QueryNode.Cold;

/// <summary>A weighted semaphore that admits requests in order. A request for more than the whole quota runs alone.</summary>
internal sealed class Quota(long max)
{
    private readonly GrowingBudget _budget = new(max);
    private readonly AsyncGate _queue = new();

    public long Used => _budget.Used;

    public async ValueTask<Lease> TakeAsync(long amount, CancellationToken ct)
    {
        using var turn = await _queue.EnterAsync(ct);
        await _budget.ReserveAsync(amount, ct);
        return new Lease(_budget, amount);
    }

    internal readonly struct Lease(GrowingBudget budget, long amount) : IDisposable
    {
        public void Dispose() => budget.Release(amount);
    }
}
