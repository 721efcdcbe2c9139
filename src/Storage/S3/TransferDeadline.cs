namespace MiniMilvus.Storage.S3;

/// <summary>Expires when a request has made no progress for the timeout, so that a slow link finishes and a dead one fails.</summary>
internal sealed class TransferDeadline : IDisposable
{
    /// <summary>Less is no progress: a peer that sends a byte now and then must not hold a request forever (W13).</summary>
    private const int ProgressBytes = 16 << 10;

    private readonly TimeSpan _timeout;
    private readonly ITimer _timer;
    private long _uncounted;

    public TransferDeadline(TimeSpan timeout, TimeProvider time)
    {
        var expiry = new CancellationTokenSource(); // Not disposed, because a disposed timer may still fire.
        (Token, _timeout) = (expiry.Token, timeout);
        _timer = time.CreateTimer(_ => expiry.Cancel(), null, timeout, Timeout.InfiniteTimeSpan);
    }

    public CancellationToken Token { get; }

    public void Advance(int bytes)
    {
        if ((_uncounted += bytes) >= ProgressBytes)
        {
            _uncounted = 0;
            _timer.Change(_timeout, Timeout.InfiniteTimeSpan);
        }
    }

    public void Dispose() => _timer.Dispose();
}
