using Grpc.Core;
using MiniMilvus.Contracts.Internal.Coordinator;

namespace MiniMilvus.Transport;

/// <summary>
/// Combines a process's requests for timestamps and ids, with one RPC in flight. Requests that arrive during an RPC share the next one.
/// They never join the current one, whose timestamps may be older than one that has already been returned elsewhere (T8).
/// </summary>
internal sealed class AllocationBatcher(CoordinatorService.CoordinatorServiceClient client, TimeProvider time)
{
    /// <summary>In a batch's response: send this request alone, which also yields its own error.</summary>
    public const ulong SendAlone = 0;

    private readonly Lock _lock = new();
    private List<(Allocation Request, TaskCompletionSource<ulong> First)> _waiting = [];
    private bool _isSending;

    /// <summary>The first timestamp or id. Fails like a call of its own, so that each caller retries within its own time limit.</summary>
    public AsyncUnaryCall<ulong> Allocate(Allocation request, CancellationToken ct) =>
        new(AllocateAsync(request, ct), Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => Metadata.Empty, () => { });

    private async Task<ulong> AllocateAsync(Allocation request, CancellationToken ct)
    {
        var first = new TaskCompletionSource<ulong>(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isSender;
        lock (_lock)
        {
            _waiting.Add((request, first));
            (isSender, _isSending) = (!_isSending, true);
        }

        if (isSender)
        {
            _ = SendAllAsync(); // Its failures go to the callers.
        }

        using var cancelling = ct.Register(() => first.TrySetCanceled(ct));
        return await first.Task is not SendAlone and var granted ? granted
            : request.Ids is { } ids ? (ulong)(await client.AllocateIdsAsync(ids, cancellationToken: ct)).First
            : (await client.AllocateTimestampsAsync(request.Timestamps, cancellationToken: ct)).First;
    }

    private async Task SendAllAsync()
    {
        while (TakeWaiting() is { Count: > 0 } batch)
        {
            try
            {
                var firsts = await SendAsync(new AllocateBatchRequest { Allocations = { batch.Select(w => w.Request) } });
                foreach (var (index, waiting) in batch.Index())
                {
                    waiting.First.TrySetResult(firsts[index]);
                }
            }
            catch (Exception e)
            {
                batch.ForEach(w => w.First.TrySetException(e));
            }
        }
    }

    private List<(Allocation Request, TaskCompletionSource<ulong> First)> TakeWaiting()
    {
        lock (_lock)
        {
            var batch = _waiting;
            (_waiting, _isSending) = ([], batch.Count > 0);
            return batch;
        }
    }

    private async Task<IList<ulong>> SendAsync(AllocateBatchRequest request)
    {
        // No caller may cancel a shared call, so it needs a limit of its own (W13).
        using var timeout = new CancellationTokenSource(TransportLimits.CoordinatorWait, time);
        using var call = client.AllocateBatchAsync(request, cancellationToken: timeout.Token);
        return (await call.ResponseAsync).Firsts;
    }
}
