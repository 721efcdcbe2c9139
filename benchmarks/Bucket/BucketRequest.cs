namespace MiniMilvus.Benchmarks.Bucket;

/// <summary>A request for /bucket/root/key, with stopwatch timestamps and the size of the response body.</summary>
internal sealed record BucketRequest(string Method, string Path, long Start, long End, long Bytes)
{
    public bool ReadsData { get; } = Method is "GET" or "HEAD" && Path.Split('/') is [_, _, _, "segments" or "deletes", ..];

    /// <summary>The longest chain of non-overlapping requests. It also counts requests that only waited for a connection.</summary>
    public static int RoundTrips(IEnumerable<BucketRequest> requests)
    {
        var (count, end) = (0, 0L);
        foreach (var request in requests.OrderBy(r => r.End))
        {
            if (request.Start >= end)
            {
                (count, end) = (count + 1, request.End);
            }
        }

        return count;
    }
}
