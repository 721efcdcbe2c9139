using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Contracts;
using MilvusStatus = MiniMilvus.Contracts.Wire.Common.Status;
using WireMutationResult = MiniMilvus.Contracts.Wire.Milvus.MutationResult;

namespace MiniMilvus.Client;

/// <summary>
/// Every request passes through here. The interceptor applies the timeout, retries, logs and traces, and turns a failed Milvus status into
/// a <see cref="MilvusException"/>.
/// </summary>
internal sealed class CallInterceptor(MilvusClientOptions settings, RetryLimits limits, CallInvoker invoker, Uri? endpoint) : Interceptor
{
    private static readonly string[] s_readPrefixes = ["Search", "HybridSearch", "Query", "Describe", "Get", "Has", "List", "Show"];

    /// <summary>A repeat of these requests succeeds, and changes nothing more.</summary>
    private static readonly string[] s_repeatableChanges =
    [
        "AcknowledgeSubscription", "AlterAlias", "AlterCollection", "CreateAlias", "CreateCollection", "CreateIndex", "CreatePartition",
        "DropSubscription", "Flush", "LoadCollection", "ReleaseCollection",
    ];

    private readonly TimeProvider _time = settings.TimeProvider;
    private readonly WriteKeys _keys = new(invoker, limits, settings.TimeProvider);
    private readonly CallTracing _tracing = new(endpoint, settings.Database);
    private readonly ILogger _logger = (settings.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger<MilvusClient>();

    /// <summary>The client awaits only the response, so the returned call does not expose headers, status or trailers.</summary>
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context,
        AsyncUnaryCallContinuation<TRequest, TResponse> continuation) =>
        new(
            ObserveAsync(context.Method.Name, request, context.Options, o => continuation(request, new(context.Method, context.Host, o))),
            null!, () => throw new NotSupportedException(), () => throw new NotSupportedException(), () => { });

    /// <summary>
    /// A retriable status promises that the request had no effect. A broken connection promises nothing: the server may have applied a
    /// request whose reply was lost (W14), so only reads and idempotent requests are retried then.
    /// </summary>
    private static bool IsSafeToRetry(string operation, Exception error, bool isIdempotent) => error switch
    {
        MilvusException { IsRetriable: true, IsOutcomeUnknown: false } => true,
        _ when isIdempotent => IsOutcomeUnknown(error),
        RpcException { StatusCode: StatusCode.Unavailable } rpc =>
            IsRead(operation) || (WasNeverSent(rpc) && operation != "CheckHealth"),
        _ => false,
    };

    private static bool IsRead(string operation) => s_readPrefixes.Any(prefix => operation.StartsWith(prefix, StringComparison.Ordinal));

    private static bool WasNeverSent(RpcException error) => error.Status.DebugException
        is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError };

    private static bool IsOutcomeUnknown(Exception error) =>
        error is MilvusException { IsOutcomeUnknown: true } or RpcException { StatusCode: StatusCode.Unavailable };

    private static (string Code, string Reason) Describe(Exception error) => error switch
    {
        MilvusException milvus => (milvus.ErrorCode.ToString(CultureInfo.InvariantCulture), milvus.Reason),
        RpcException rpc => (rpc.StatusCode.ToString(), rpc.Status.Detail),
        _ => (error.GetType().FullName!, error.Message),
    };

    private async Task<T> ObserveAsync<T>(string operation, object request, CallOptions options, Func<CallOptions, AsyncUnaryCall<T>> send)
    {
        var start = _time.GetTimestamp();
        using var span = _tracing.Start(operation, request);
        try
        {
            var response = await RetryAsync(operation, start, CallTracing.Propagate(span, options), send).ConfigureAwait(false);
            var elapsed = _time.GetElapsedTime(start);
            Log.Succeeded(_logger, operation, elapsed.TotalMilliseconds);
            return response;
        }
        catch (Exception e)
        {
            var ((code, reason), elapsed) = (Describe(e), _time.GetElapsedTime(start));
            Log.Failed(_logger, operation, elapsed.TotalMilliseconds, code, reason);
            CallTracing.Fail(span, code);
            throw;
        }
    }

    private async Task<T> RetryAsync<T>(string operation, long start, CallOptions options, Func<CallOptions, AsyncUnaryCall<T>> send)
    {
        // A gRPC deadline would read the system clock instead of the injected one.
        using var timeout = new CancellationTokenSource(settings.DefaultTimeout, _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(options.CancellationToken, timeout.Token);
        var bounded = options.WithCancellationToken(either.Token);
        var mustAskServer = typeof(T) == typeof(WireMutationResult) && limits.HasAttemptsAfter(1);
        var isIdempotent = s_repeatableChanges.Contains(operation);
        var countedAttempts = 0;
        WriteKey? key = null;
        Exception? doubt = null;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                if (mustAskServer)
                {
                    isIdempotent = await _keys.DoesServerDeduplicateAsync(bounded).ConfigureAwait(false);
                    mustAskServer = false;
                    if (isIdempotent && options.Headers?.Get(IdempotencyHeaders.Key) is null)
                    {
                        key = _keys.Generate();
                    }
                }
                using var call = send(key?.AddTo(bounded, doubt is not null) ?? bounded);
                var response = await call.ResponseAsync.ConfigureAwait(false);
                limits.RecordAnswer();
                MilvusException.ThrowIfFailed(response as MilvusStatus ?? StatusOf<T>.Read?.Invoke(response));
                if (response is WireMutationResult written)
                {
                    _keys.Observe(written.Timestamp);
                }
                return response;
            }
            catch (Exception e) when (e is OperationCanceledException or RpcException { StatusCode: StatusCode.Cancelled }
                && timeout.IsCancellationRequested && !options.CancellationToken.IsCancellationRequested)
            {
                var detail = $"{operation} did not complete within the client's DefaultTimeout of {settings.DefaultTimeout}.";
                throw new RpcException(new Status(StatusCode.DeadlineExceeded, detail, e));
            }
            catch (Exception e) when (IsSafeToRetry(operation, e, mustAskServer || isIdempotent)
                && (limits.WaitsForRestart(e) || limits.HasAttemptsAfter(countedAttempts + 1))
                && Backoff(attempt, start) is { } delay)
            {
                if (!limits.WaitsForRestart(e))
                {
                    countedAttempts++;
                }

                if (isIdempotent && IsOutcomeUnknown(e))
                {
                    doubt ??= e;
                }

                var (_, reason) = Describe(e);
                Log.Retrying(_logger, operation, attempt, delay.TotalMilliseconds, reason);
                await PauseAsync(delay, options.CancellationToken).ConfigureAwait(false);
            }
            catch (Exception e) when (doubt is not null && !options.CancellationToken.IsCancellationRequested && !IsOutcomeUnknown(e))
            {
                // This error would tell the caller that nothing was written, but an earlier attempt may have been applied.
                ExceptionDispatchInfo.Throw(doubt);
            }
        }
    }

    /// <summary>The delay before the next attempt, or null if that attempt would start after the timeout.</summary>
    private TimeSpan? Backoff(int attempt, long start)
    {
        var policy = settings.Retry;
        var ceiling = Math.Min(Math.ScaleB(policy.InitialBackoff.Ticks, attempt - 1), policy.MaxBackoff.Ticks);
        // Jitter keeps clients that were rejected together from retrying together.
        var jitter = new Random(_time.GetTimestamp().GetHashCode()).NextDouble();
        var delay = TimeSpan.FromTicks((long)(ceiling * (1 - (jitter / 2))));
        return limits.HasTimeAfter(_time.GetElapsedTime(start) + delay) ? delay : null;
    }

    /// <summary>Reports a cancellation as gRPC does, so that callers see one exception type whenever they cancel.</summary>
    private async Task PauseAsync(TimeSpan delay, CancellationToken ct)
    {
        try
        {
            await Task.Delay(delay, _time, ct).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            throw new RpcException(new Status(StatusCode.Cancelled, "Call canceled by the client.", e));
        }
    }

    /// <summary>Responses share no interface, but each either is a status or has one in a property of this name.</summary>
    private static class StatusOf<T>
    {
        public static readonly Func<T, MilvusStatus?>? Read = Find();

        // Building the descriptors would delay the first call, so they are only kept, not used.
        [DynamicDependency(nameof(IMessage.Descriptor), typeof(IMessage))]
        [UnconditionalSuppressMessage("Trimming", "IL2090", Justification = "A message's descriptor keeps its properties.")]
        private static Func<T, MilvusStatus?>? Find() =>
            typeof(T).GetProperty("Status")?.GetMethod?.CreateDelegate<Func<T, MilvusStatus?>>();
    }
}
