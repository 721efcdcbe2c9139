using System.Diagnostics;
using Microsoft.Extensions.VectorData;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Embedded;
using Records = MiniMilvus.VectorData.MilvusCollection<long, MiniMilvus.Benchmarks.Features.Document>;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>The Microsoft.Extensions.VectorData provider on a database in this process. Its reads always return whole records.</summary>
internal sealed class ProviderDriver(EmbeddedMilvus database) : Driver("provider", new CpuClock(Environment.ProcessId))
{
    private readonly Dictionary<string, Records> _collections = [];

    public override bool Offers(Operation operation) => operation.Collection.IsInProvider && operation
        is Search { Probe.Value: float[], Filter.Linq: not null, Batch: [], PageSize: null, RangeFilter: null }
            and Search { Group: null, Reranker: null, Order: null }
        or Query { IsCount: false, Filter.Linq: not null }
        or Write { Kind: not WriteKind.PartialUpsert }
        or Delete { Filter.Keys: not null }
        or Scan { AllFields: true }
        or Load;

    public override async Task LoadAsync(Workload workload, CollectionSpec collection)
    {
        var name = workload.NameOf(collection);
        if (!_collections.TryAdd(name, new Records(database.Client, name)))
        {
            return;
        }

        await _collections[name].EnsureCollectionExistsAsync();
        await _collections[name].UpsertAsync(collection.Rows(workload));
        var interval = TimeSpan.FromMilliseconds(50);
        await database.Client.GetCollection(name).FlushAsync(interval);
        await database.Client.GetCollection(name).WaitForIndexBuildAsync("", waitingInterval: interval);
        await Clock.WaitUntilQuietAsync(interval);
    }

    protected override Task<Call> TranslateAsync(Workload workload, Operation operation)
    {
        var name = workload.NameOf(operation.Collection);
        return Task.FromResult<Call>(operation switch
        {
            Search search => () => IdsAsync(Translate(_collections[name], search).Select(hit => hit.Record)),
            Query query => () => IdsAsync(Translate(_collections[name], query, query.Limit ?? workload.Rows)),
            Write write => WithoutAnswer(() => _collections[name].UpsertAsync(write.Documents)),
            Delete delete => WithoutAnswer(() => _collections[name].DeleteAsync(delete.Filter.Keys!)),
            Scan => () => IdsAsync(_collections[name].GetAsync(d => true, workload.Rows, new() { IncludeVectors = true })),
            Load => () => LoadAndCountAsync(workload, operation.Collection),
            _ => throw new UnreachableException(),
        });
    }

    private static IAsyncEnumerable<VectorSearchResult<Document>> Translate(Records records, Search search)
    {
        var vector = (float[])search.Probe.Value;
        if (search.Hybrid is { Value: string keywords })
        {
            return records.HybridSearchAsync(vector, keywords.Split(' '), search.Limit);
        }

        return records.SearchAsync(vector, search.Limit, new VectorSearchOptions<Document>
        {
            Filter = search.Filter == Condition.None ? null : search.Filter.Linq,
            Skip = search.Offset,
            ScoreThreshold = search.Radius,
            IncludeVectors = search.Output is ["*"],
        });
    }

    private static IAsyncEnumerable<Document> Translate(Records records, Query query, int limit)
    {
        if (query.Filter.Keys is { } keys)
        {
            return records.GetAsync(keys, new RecordRetrievalOptions { IncludeVectors = query.AllFields });
        }

        var options = new FilteredRecordRetrievalOptions<Document> { Skip = query.Offset, IncludeVectors = query.AllFields };
        if (query.Order is { } order)
        {
            options.OrderBy = by => order.IsDescending ? by.Descending(order.Key) : by.Ascending(order.Key);
        }

        return records.GetAsync(query.Filter.Linq!, limit, options);
    }

    private static async Task<long[]> IdsAsync(IAsyncEnumerable<Document> records) => await records.Select(d => d.Id).ToArrayAsync();

    private async Task<long[]> LoadAndCountAsync(Workload workload, CollectionSpec collection)
    {
        await LoadAsync(workload, collection);
        return [await database.Client.GetCollection(workload.NameOf(collection)).CountAsync()];
    }
}
