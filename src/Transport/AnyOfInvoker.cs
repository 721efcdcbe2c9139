using System.Collections.Immutable;
using Grpc.Core;

namespace MiniMilvus.Transport;

/// <summary>
/// Calls the active coordinator, which is at one of several addresses. Calls go to the address that answered last, and to the next one when
/// a connection fails. A call that never left this process is resent there; any other fails, and the caller decides.
/// </summary>
/// <remarks>
/// A frozen coordinator fails no connection, because its kernel still accepts them. So while a call is slow, the other addresses are
/// probed. Once one of them proves to be active, all calls and streams to the others are abandoned. A coordinator that is merely slow has
/// no successor and keeps its calls.
/// </remarks>
/// <param name="isActive">Probes one address, within a bounded time.</param>
internal sealed class AnyOfInvoker(ImmutableArray<CallInvoker> all, Func<CallInvoker, Task<bool>> isActive, TimeProvider time) : CallInvoker
{
    private readonly Lock _lock = new();
    private readonly bool[] _isProbing = new bool[all.Length];

    /// <summary>By address: cancelled, and replaced, when another address has become active.</summary>
    private readonly CancellationTokenSource[] _replaced = [.. all.Select(_ => new CancellationTokenSource())];
    private int _current;

    /// <summary>One invoker for each address.</summary>
    public ImmutableArray<CallInvoker> All => all;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        var call = (AsyncUnaryCall<TResponse>?)null;
        return new AsyncUnaryCall<TResponse>(
            CallAsync(), Task.FromResult(Metadata.Empty), () => call!.GetStatus(), () => call!.GetTrailers(), () => call!.Dispose());

        async Task<TResponse> CallAsync()
        {
            for (var attempt = 1; ; attempt++)
            {
                var (at, replaced) = Current();
                call = all[at].AsyncUnaryCall(method, host, options, request);
                using var abandon = replaced.Register(call.Dispose);
                try
                {
                    await ProbeWhilePendingAsync(call.ResponseAsync, at);
                    return await call.ResponseAsync;
                }
                catch (RpcException e) when (RpcErrors.IsUnanswered(e))
                {
                    Leave(at);
                    if (attempt == all.Length || !RpcErrors.IsUnsent(e))
                    {
                        throw;
                    }
                }
                catch (RpcException e) when (e.StatusCode == StatusCode.Unavailable)
                {
                    ProbeOthers(at); // It may have lost its lease without knowing yet.
                    throw;
                }
            }
        }
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        var (at, replaced) = Current();
        var call = all[at].AsyncServerStreamingCall(method, host, options, request);
        var dispose = Track(call, call.ResponseHeadersAsync, at, replaced);
        return new(call.ResponseStream, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, dispose);
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        var (at, replaced) = Current();
        var call = all[at].AsyncDuplexStreamingCall(method, host, options);
        var dispose = Track(call, call.ResponseHeadersAsync, at, replaced);
        return new(call.RequestStream, call.ResponseStream, call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, dispose);
    }

    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        all[_current].BlockingUnaryCall(method, host, options, request);

    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        all[_current].AsyncClientStreamingCall(method, host, options);

    private (int At, CancellationToken Replaced) Current()
    {
        lock (_lock)
        {
            return (_current, _replaced[_current].Token);
        }
    }

    /// <returns>The action that disposes the stream.</returns>
    private Action Track(IDisposable stream, Task begun, int at, CancellationToken replaced)
    {
        var abandon = replaced.Register(stream.Dispose);
        _ = WatchAsync(begun, at);
        return () =>
        {
            abandon.Unregister();
            stream.Dispose();
        };
    }

    private async Task WatchAsync(Task begun, int at)
    {
        await ProbeWhilePendingAsync(begun, at);
        if (begun.Exception?.InnerException is RpcException e && RpcErrors.IsUnanswered(e))
        {
            Leave(at);
        }
    }

    /// <summary>Returns when the reply has arrived or failed.</summary>
    private async Task ProbeWhilePendingAsync(Task reply, int at)
    {
        while (true)
        {
            await reply.WaitAsync(TransportLimits.CoordinatorProbeInterval, time)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            if (reply.IsCompleted)
            {
                return;
            }

            ProbeOthers(at);
        }
    }

    private void ProbeOthers(int at)
    {
        for (var other = 0; other < all.Length; other++)
        {
            if (other != at && !Interlocked.Exchange(ref _isProbing[other], true))
            {
                _ = ProbeAsync(other);
            }
        }
    }

    private async Task ProbeAsync(int at)
    {
        try
        {
            if (await isActive(all[at]))
            {
                SwitchTo(at);
            }
        }
        finally
        {
            Volatile.Write(ref _isProbing[at], false);
        }
    }

    private void SwitchTo(int active)
    {
        var abandoned = new List<CancellationTokenSource>();
        lock (_lock)
        {
            _current = active;
            foreach (var other in Enumerable.Range(0, all.Length).Where(i => i != active))
            {
                abandoned.Add(_replaced[other]);
                _replaced[other] = new CancellationTokenSource();
            }
        }

        abandoned.ForEach(calls => calls.Cancel());
    }

    private void Leave(int at)
    {
        lock (_lock)
        {
            _current = _current == at ? (at + 1) % all.Length : _current;
        }
    }
}
