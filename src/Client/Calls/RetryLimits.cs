using Grpc.Core;

namespace MiniMilvus.Client;

/// <summary>
/// Decides how long the calls and subscriptions of one client are retried. A server that has answered before and is now down is probably
/// restarting, whereas an address that has never answered is probably wrong.
/// </summary>
internal sealed class RetryLimits(MilvusClientOptions settings)
{
    private const int DefaultAttemptsMax = 7;
    private const int NotReadyCode = 1;
    private const int StillLoadingCode = 103;

    private volatile bool _hasServerAnswered;

    public void RecordAnswer() => _hasServerAnswered = true;

    /// <summary>Whether a failure is retried until the timeout, without counting as an attempt.</summary>
    public bool WaitsForRestart(Exception error) => settings.Retry.MaxAttempts is null && error switch
    {
        RpcException => _hasServerAnswered,
        MilvusException milvus => milvus.IsOutcomeUnknown || milvus.ErrorCode is NotReadyCode or StillLoadingCode,
        _ => false,
    };

    public bool HasAttemptsAfter(int attempts) => attempts < (settings.Retry.MaxAttempts ?? DefaultAttemptsMax);

    public bool HasTimeAfter(TimeSpan elapsed) => settings.DefaultTimeout == Timeout.InfiniteTimeSpan || elapsed < settings.DefaultTimeout;
}
