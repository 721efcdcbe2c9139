using MiniMilvus.Core.Errors;

namespace MiniMilvus.Woodpecker.Objects;

/// <summary>
/// Repeats the puts that a full bucket or metadata store rejects. A writer that gave up could not be replaced, because opening a log needs
/// puts too, and a log without a writer serves no fresh reads. New appends are rejected in the meantime.
/// </summary>
internal sealed class SpaceWait(TimeProvider time)
{
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);
    private volatile string? _error;
    private int _waiting;

    /// <summary>Null unless a put is waiting.</summary>
    public string? Rejection => Volatile.Read(ref _waiting) > 0 ? _error : null;

    public async ValueTask<T> RunAsync<T>(Func<ValueTask<T>> put, Func<bool> isOpen, CancellationToken ct)
    {
        var isWaiting = false;
        try
        {
            while (true)
            {
                try
                {
                    return await put();
                }
                catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull && isOpen())
                {
                    _error = e.Message;
                    Interlocked.Add(ref _waiting, isWaiting ? 0 : 1);
                    isWaiting = true;
                }

                await Task.Delay(s_pause, time, ct);
            }
        }
        finally
        {
            Interlocked.Add(ref _waiting, isWaiting ? -1 : 0);
        }
    }
}
