using Grpc.Core;
using MiniMilvus.Client;
using MiniMilvus.Rag.Server;

namespace MiniMilvus.Rag.Web;

/// <summary>
/// Runs work again that failed because the server was killed under it, as soon as the server is back. The library writes each passage under
/// an id of its own, so a repetition changes nothing.
/// </summary>
internal sealed class RestartRetry(IDatabaseServer server)
{
    private const int AttemptsMax = 5;

    /// <summary>A broken connection is noticed before the end of the process is.</summary>
    private static readonly TimeSpan NoticeTime = TimeSpan.FromSeconds(1);

    public Task RunAsync(Func<CancellationToken, Task> work, CancellationToken ct) => RunAsync(async again =>
    {
        await work(again);
        return true;
    }, ct);

    public async Task<T> RunAsync<T>(Func<CancellationToken, Task<T>> work, CancellationToken ct)
    {
        for (var attempt = 1; ; attempt++)
        {
            var before = server.State;
            try
            {
                return await work(ct);
            }
            catch (Exception e) when (e is RpcException or MilvusException && attempt < AttemptsMax && before.ProcessId is not null)
            {
                if (!await IsBackAsync(before, ct))
                {
                    throw;
                }
            }
        }
    }

    /// <summary>Whether another process has taken the place of the one that was there before.</summary>
    private async Task<bool> IsBackAsync(ServerState before, CancellationToken ct)
    {
        using var noticed = CancellationTokenSource.CreateLinkedTokenSource(ct);
        noticed.CancelAfter(NoticeTime);
        while (true)
        {
            var changed = server.Changed;
            var now = server.State;
            if (now.Problem is not null || (now.IsUp && now.ProcessId != before.ProcessId))
            {
                return now.IsUp;
            }
            try
            {
                await changed.WaitAsync(now.IsUp ? noticed.Token : ct);
            }
            catch (OperationCanceledException) when (!ct.IsCancellationRequested)
            {
                return false;
            }
        }
    }
}
