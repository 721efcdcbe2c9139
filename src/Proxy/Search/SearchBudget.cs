using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Bounds the results that one request holds. Query nodes limit each search, but hybrid searches, boosts and grouping run many of them.
/// </summary>
internal sealed class SearchBudget(ProxyOptions options)
{
    private const int ConcurrentSearchesMax = 4;

    /// <summary>The approximate size of a parsed filter, per byte of its text.</summary>
    private const int ParsedBytesPerByte = 16;

    private long _bytes;

    /// <summary>Starts the searches a few at a time, because a result is charged only when it is complete.</summary>
    public static async Task<List<TResult>> RunAllAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<TResult>> search)
    {
        var results = new List<TResult>();
        foreach (var chunk in items.Chunk(ConcurrentSearchesMax))
        {
            results.AddRange(await Task.WhenAll(chunk.Select(search)));
        }

        return results;
    }

    public SearchBudget Copy() => new(options) { _bytes = Interlocked.Read(ref _bytes) };

    /// <summary>Called before parsing. The limits of one filter do not bound a request that has many.</summary>
    public void ChargeFilters(long textBytes) => Charge(ParsedBytesPerByte * textBytes);

    public void Charge(SearchResult result)
    {
        var bytes = (long)sizeof(float) * result.Scores.Length;
        foreach (var column in result.Columns.Add(result.Keys))
        {
            for (var row = 0; row < column.Count; row++)
            {
                bytes += column.EncodedBytesAt(row);
            }
        }

        Charge(bytes);
    }

    public void Charge(long bytes)
    {
        if (Interlocked.Add(ref _bytes, bytes) > options.SearchBytesMax)
        {
            throw MiniMilvusException.Invalid(ErrorReason.MessageTooLarge,
                $"search: filters, results and highlights exceed {options.SearchBytesMax} bytes; ask for fewer searches, rows or fields");
        }
    }
}
