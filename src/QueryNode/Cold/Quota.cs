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

    /// <param name="reader">Lets one request of a read queue at a time, so that other reads do not wait for a whole scan.</param>
    public async ValueTask<Lease> TakeAsync(long amount, AsyncGate reader, CancellationToken ct)
    {
        using var turn = await reader.EnterAsync(ct);
        return await TakeAsync(amount, ct);
    }

    internal readonly struct Lease(GrowingBudget budget, long amount) : IDisposable
    {
        public void Dispose() => budget.Release(amount);
    }
}
