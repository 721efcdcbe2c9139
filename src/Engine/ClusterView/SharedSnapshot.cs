using MiniMilvus.LiveView.Cluster;

namespace MiniMilvus.Engine.ClusterView;

/// <summary>Lets concurrent viewers share one snapshot, so that the load on the cluster does not grow with their number.</summary>
/// <param name="take">Must finish in bounded time. Calls do not overlap.</param>
internal sealed class SharedSnapshot(Func<Task<ClusterSnapshot>> take, TimeProvider time)
{
    private static readonly TimeSpan s_ageMax = TimeSpan.FromMilliseconds(100);
    private readonly Lock _lock = new();
    private Task<ClusterSnapshot>? _latest;
    private long _takenAt;

    public Task<ClusterSnapshot> GetAsync(CancellationToken ct)
    {
        lock (_lock)
        {
            if (_latest is null || (_latest.IsCompleted && time.GetElapsedTime(_takenAt) >= s_ageMax))
            {
                _latest = TakeAsync();
            }

            return _latest.WaitAsync(ct);
        }
    }

    private async Task<ClusterSnapshot> TakeAsync()
    {
        try
        {
            return await take();
        }
        finally
        {
            _takenAt = time.GetTimestamp();
        }
    }
}
