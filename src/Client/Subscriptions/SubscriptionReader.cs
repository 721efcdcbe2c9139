using System.Runtime.CompilerServices;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Contracts.Subscriptions;
using MiniMilvus.Core.Concurrency;

namespace MiniMilvus.Client;

/// <summary>Joins successive Subscribe calls into one stream. Each call starts at the token of the last delivered event.</summary>
internal sealed class SubscriptionReader(
    SubscriptionService.SubscriptionServiceClient service, MilvusClientOptions settings, RetryLimits limits)
{
    private readonly TimeProvider _time = settings.TimeProvider;
    private readonly ILogger _logger = (settings.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger<MilvusClient>();

    public async IAsyncEnumerable<ChangeEvent> ReadAsync(
        SubscribeRequest start, Metadata? headers, [EnumeratorCancellation] CancellationToken ct)
    {
        var backoff = new Backoff(_time, settings.Retry.InitialBackoff, settings.Retry.MaxBackoff);
        var (failures, failingSince) = (0, 0L);
        for (string? token = null; ; await backoff.WaitAsync(ct).ConfigureAwait(false))
        {
            using var call = service.Subscribe(token is null ? start : new(start) { Token = token }, headers, cancellationToken: ct);
            while (await NextAsync(call.ResponseStream, hasStarted: token is not null).ConfigureAwait(false) is { } response)
            {
                limits.RecordAnswer();
                foreach (var wire in response.Events)
                {
                    ct.ThrowIfCancellationRequested();
                    (token, failures) = (wire.Token, 0);
                    backoff.Reset();
                    yield return new ChangeEvent(wire);
                    if (wire.Op == Event.Types.Op.Drop)
                    {
                        yield break;
                    }
                }
            }
        }

        // Returns null if the call failed and must be repeated.
        async ValueTask<SubscribeResponse?> NextAsync(IAsyncStreamReader<SubscribeResponse> stream, bool hasStarted)
        {
            try
            {
                return await stream.MoveNext(ct).ConfigureAwait(false)
                    ? Checked(stream.Current)
                    : throw new RpcException(new Status(StatusCode.Unavailable, "The server ended the subscription."));
            }
            catch (Exception e) when (IsTransient(e))
            {
                ct.ThrowIfCancellationRequested();
                failingSince = failures++ == 0 ? _time.GetTimestamp() : failingSince;
                if (!MayRetry(e, hasStarted, failures, failingSince))
                {
                    throw;
                }
                var reason = (e as RpcException)?.Status.Detail ?? e.Message;
                Log.Retrying(_logger, "Subscribe", failures, backoff.Next.TotalMilliseconds, reason);
                return null;
            }
        }
    }

    private static SubscribeResponse Checked(SubscribeResponse response) => response.Status is { Code: not 0 } status
        ? throw new MilvusException(status.Code, status.Reason, status.Retriable) { IsTooOld = response.TooOld }
        : response;

    /// <summary>gRPC reports an HTTP/2 stream that the server or a load balancer has reset as Internal or Cancelled.</summary>
    private static bool IsTransient(Exception error) => error is MilvusException { IsRetriable: true }
        or RpcException { StatusCode: StatusCode.Unavailable or StatusCode.Internal or StatusCode.Cancelled };

    /// <summary>A wrong address fails as quickly as in any other read, whereas a running stream waits for a server to restart.</summary>
    private bool MayRetry(Exception error, bool hasStarted, int failures, long failingSince) =>
        (limits.HasAttemptsAfter(failures) || limits.WaitsForRestart(error) || (hasStarted && limits.HasAttemptsAfter(1)))
        && limits.HasTimeAfter(_time.GetElapsedTime(failingSince));
}
