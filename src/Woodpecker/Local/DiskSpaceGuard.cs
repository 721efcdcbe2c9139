using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;

namespace MiniMilvus.Woodpecker.Local;

/// <summary>
/// Throttles and then rejects appends as the disk fills, without failing the writer. Free space is cached, by default for one second.
/// </summary>
internal sealed class DiskSpaceGuard(IDisk disk, WoodpeckerOptions options, TimeProvider time)
{
    private readonly Lock _lock = new();
    private volatile Sample? _lastSample;

    /// <summary>Read on every append, so it takes no lock while the cached value is fresh.</summary>
    public DiskHeadroom Headroom
    {
        get
        {
            if (FindFreshSample() is { } fresh)
            {
                return fresh.Headroom;
            }

            lock (_lock)
            {
                if (FindFreshSample() is { } refreshed)
                {
                    return refreshed.Headroom;
                }

                var timestamp = time.GetTimestamp();
                _lastSample = new Sample(Probe(), timestamp);
                return _lastSample.Headroom;
            }
        }
    }

    private Sample? FindFreshSample() =>
        _lastSample is { } last && time.GetElapsedTime(last.Timestamp) < options.DiskSpaceLookInterval ? last : null;

    private DiskHeadroom Probe()
    {
        try
        {
            var (free, total) = disk.Space();
            var isNearlyFull = options.RefusesWith(free, total);
            var rejection = isNearlyFull
                ? $"the log's disk is nearly full: expected at least {options.DiskFreeBytesMin} bytes free and at most "
                    + $"{options.DiskUsedFractionMax:P0} used, found {free} of {total} free; retry when space is available"
                : null;
            return new DiskHeadroom(options.DiskPressure(free, total), rejection);
        }
        catch (IOException e)
        {
            return new DiskHeadroom(Pressure: 1, $"the log's disk did not report its free space; retry later: {e.Message}");
        }
    }

    private sealed record Sample(DiskHeadroom Headroom, long Timestamp);
}
