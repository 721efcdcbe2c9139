using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.ExceptionServices;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using MilvusStatus = MiniMilvus.Contracts.Wire.Common.Status;
using WireMutationResult = MiniMilvus.Contracts.Wire.Milvus.MutationResult;

namespace MiniMilvus.Client;

/// <summary>
/// Every request passes through here. The interceptor applies the timeout, retries, logs and traces, and turns a failed Milvus status into
/// a <see cref="MilvusException"/>.
/// </summary>
internal sealed class CallInterceptor(MilvusClientOptions settings, CallInvoker invoker, Uri? endpoint) : Interceptor
{
    private static readonly string[] s_readPrefixes = ["Search", "HybridSearch", "Query", "Describe", "Get", "Has", "List", "Show"];

    private readonly TimeProvider _time = settings.TimeProvider;
    private readonly WriteKeys _keys = new(invoker, settings.TimeProvider);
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
    /// write whose reply was lost (W14), so only reads and writes with an idempotency key are retried then.
    /// </summary>
    private static bool IsSafeToRetry(string operation, Exception error, bool isIdempotent) => error switch
    {
        MilvusException { IsRetriable: true, IsOutcomeUnknown: false } => true,
        _ when isIdempotent => IsOutcomeUnknown(error),
        RpcException { StatusCode: StatusCode.Unavailable } => s_readPrefixes.Any(p => operation.StartsWith(p, StringComparison.Ordinal)),
        _ => false,
    };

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
        var needsKey = typeof(T) == typeof(WireMutationResult) && settings.Retry.MaxAttempts > 1;
        WriteKey? key = null;
        Exception? doubt = null;
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                if (needsKey)
                {
                    (key, needsKey) = (await _keys.NewAsync(bounded).ConfigureAwait(false), false);
                }
                using var call = send(key?.AddTo(bounded, doubt is not null) ?? bounded);
                var response = await call.ResponseAsync.ConfigureAwait(false);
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
            catch (Exception e) when (IsSafeToRetry(operation, e, needsKey || key is not null) && Backoff(attempt, start) is { } delay)
            {
                doubt ??= key is not null && IsOutcomeUnknown(e) ? e : null;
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

    /// <summary>The delay before the next attempt, or null if the attempts or the time are used up.</summary>
    private TimeSpan? Backoff(int attempt, long start)
    {
        var policy = settings.Retry;
        var ceiling = Math.Min(Math.ScaleB(policy.InitialBackoff.Ticks, attempt - 1), policy.MaxBackoff.Ticks);
        // Jitter keeps clients that were rejected together from retrying together.
        var jitter = new Random(_time.GetTimestamp().GetHashCode()).NextDouble();
        var delay = TimeSpan.FromTicks((long)(ceiling * (1 - (jitter / 2))));
        var hasTime = settings.DefaultTimeout == Timeout.InfiniteTimeSpan || _time.GetElapsedTime(start) + delay < settings.DefaultTimeout;
        return attempt < policy.MaxAttempts && hasTime ? delay : null;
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
