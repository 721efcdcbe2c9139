using System.Runtime.CompilerServices;
using Grpc.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.Simulation.Network;

/// <summary>Calls a store with the default timeouts of the S3 and etcd clients. A request that times out may still be executed.</summary>
internal sealed class StoreClient(SimNetwork network, SimProcess caller, string store) : IDisposable
{
    private static readonly TimeSpan s_requestTimeout = TimeSpan.FromSeconds(10);
    private readonly SimChannel _channel = new(network, caller, store, new(TimeSpan.FromSeconds(5), TimeSpan.FromSeconds(15)));

    public SimProcess Caller => caller;

    /// <param name="isWatch">A watch has no timeout, and fails only with its connection.</param>
    public async ValueTask<T> CallAsync<T>(Func<CancellationToken, ValueTask<T>> call, CancellationToken ct, bool isWatch = false)
    {
        using var stream = new SimStream(_channel.ConnectAsync(), async (s, _) => s.Respond(new StrongBox<T>(await call(s.Aborted))), ct);
        using var timeout = caller.Time.CreateTimer(
            _ => stream.Dispose(), null, isWatch ? Timeout.InfiniteTimeSpan : s_requestTimeout, Timeout.InfiniteTimeSpan);
        try
        {
            return ((StrongBox<T>)(await stream.Responses.TakeAsync())!).Value!;
        }
        catch (RpcException e)
        {
            ct.ThrowIfCancellationRequested();
            throw MiniMilvusException.Unavailable($"{store}: {e.Status.DebugException?.Message ?? "no answer"}");
        }
    }

    public void Dispose() => _channel.Dispose();
}

internal static class VoidCalls
{
    /// <summary>Lets a call without a result use <see cref="StoreClient.CallAsync"/>.</summary>
    public static async ValueTask<bool> WithResult(this ValueTask call)
    {
        await call;
        return true;
    }
}
