namespace MiniMilvus.Proxy.Search;

/// <summary>Runs the searches of one hybrid or boosted search.</summary>
internal static class SubSearches
{
    private const int ConcurrentSearchesMax = 4;

    /// <summary>Starts the searches a few at a time, because the result of another process is reserved only when it has arrived.</summary>
    public static async Task<List<TResult>> RunAllAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<TResult>> search)
    {
        var results = new List<TResult>();
        foreach (var chunk in items.Chunk(ConcurrentSearchesMax))
        {
            results.AddRange(await Task.WhenAll(chunk.Select(search)));
        }

        return results;
    }
}
