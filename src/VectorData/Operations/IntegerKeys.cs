using MiniMilvus.Client;
using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>
/// Generates int and long keys. The server cannot: its keys do not fit an int, and an upsert into a collection with auto id changes them.
/// So each handle counts up from a random start, looks its keys up, and starts again elsewhere if one is taken.
/// </summary>
internal sealed class IntegerKeys(RemoteCollection remote, RecordMapper mapper, Func<ulong> random)
{
    /// <summary>Lookups in a row that may find no free key, before the range counts as full.</summary>
    private const int FailuresMax = 100;

    private readonly Lock _gate = new();
    private long? _next;

    /// <summary>Above row numbers, apart from Unix times in any unit, and exact in JavaScript.</summary>
    private (long First, long End) Range => mapper.Model.KeyProperty.Type == typeof(int)
        ? (500_000_000, 1_000_000_000)
        : (1L << 52, 1L << 53);

    /// <summary>Returns keys that are neither stored nor pending, which means that the caller is about to write them.</summary>
    public async Task<List<long>> NewAsync(int count, Func<long, bool> isPending, CancellationToken ct)
    {
        var keys = new List<long>(count);
        var chosen = new HashSet<long>(count);
        for (var failures = 0; keys.Count < count;)
        {
            var candidates = Take(Math.Min(count - keys.Count, RemoteCollection.PageRows));
            var stored = await FindStoredAsync(candidates, ct).ConfigureAwait(false);
            var free = candidates.FindAll(key => !stored.Contains(key) && !isPending(key) && !chosen.Contains(key));
            keys.AddRange(free);
            chosen.UnionWith(free);
            if (free.Count < candidates.Count)
            {
                Restart();
            }

            failures = free.Count == 0 ? failures + 1 : 0;
            if (failures == FailuresMax)
            {
                throw StoreErrors.Create("Upsert", remote.Name, $"found no unused key from {Range.First} to {Range.End}; use long keys.");
            }
        }

        return keys;
    }

    private List<long> Take(int count)
    {
        var (first, end) = Range;
        lock (_gate)
        {
            if (_next is not { } start || start + count > end)
            {
                start = first + (long)(random() % (ulong)(end - first - count));
            }

            _next = start + count;
            return [.. Enumerable.Range(0, count).Select(offset => start + offset)];
        }
    }

    private void Restart()
    {
        lock (_gate)
        {
            _next = null;
        }
    }

    private async Task<HashSet<long>> FindStoredAsync(List<long> keys, CancellationToken ct)
    {
        var filter = FilterTemplate.All.WithKeys(mapper.Key, [.. keys.Cast<object>()]);
        var stored = new HashSet<long>();
        var pages = remote.QueryAsync(filter, [mapper.Key.Name], offset: 0, RemoteCollection.PageRows, ConsistencyLevel.Strong, ct);
        await foreach (var page in pages.ConfigureAwait(false))
        {
            stored.UnionWith(page.OfType<FieldData<long>>().SelectMany(column => column.Data));
        }

        return stored;
    }
}
