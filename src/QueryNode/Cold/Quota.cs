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

    /// <summary>Limits what one read may wait for at once, so that other reads do not queue behind a whole scan.</summary>
    public Quota NewQueue() => new(_budget.BytesMax);

    public async ValueTask<Lease> TakeAsync(long amount, Quota queue, CancellationToken ct)
    {
        using var place = await queue.TakeAsync(amount, ct);
        return await TakeAsync(amount, ct);
    }

    internal readonly struct Lease(GrowingBudget budget, long amount) : IDisposable
    {
        public void Dispose() => budget.Release(amount);
    }
}
