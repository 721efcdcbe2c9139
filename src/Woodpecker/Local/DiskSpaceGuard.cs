using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Backends;

namespace MiniMilvus.Woodpecker.Local;

/// <summary>
/// Throttles and then rejects appends as the disk fills, without failing the writer. Free space is cached, by default for one second.
/// </summary>
internal sealed class DiskSpaceGuard(IDisk disk, WoodpeckerOptions options, TimeProvider time)
{
    private readonly Lock _lock = new();
    private volatile Sample? _last;

    /// <summary>Read on every append, so it takes no lock while the cached value is fresh.</summary>
    public DiskHeadroom Headroom
    {
        get
        {
            if (FindFresh() is { } fresh)
            {
                return fresh.Headroom;
            }

            lock (_lock)
            {
                if (FindFresh() is { } meanwhile)
                {
                    return meanwhile.Headroom;
                }

                var at = time.GetTimestamp();
                _last = new Sample(Probe(), at);
                return _last.Headroom;
            }
        }
    }

    private Sample? FindFresh() => _last is { } last && time.GetElapsedTime(last.At) < options.DiskSpaceLookInterval ? last : null;

    private DiskHeadroom Probe()
    {
        try
        {
            var (free, total) = disk.Space();
            var refusal = options.RefusesWith(free, total)
                ? $"the log's disk is nearly full: expected at least {options.DiskFreeBytesMin} bytes free and at most "
                    + $"{options.DiskUsedFractionMax:P0} used, found {free} of {total} free; retry when space is available"
                : null;
            return new DiskHeadroom(options.DiskPressure(free, total), refusal);
        }
        catch (IOException e)
        {
            return new DiskHeadroom(1, $"the log's disk did not report its free space; retry later: {e.Message}");
        }
    }

    private sealed record Sample(DiskHeadroom Headroom, long At);
}
