using System.Runtime.CompilerServices;
using MiniMilvus.Client;
using MiniMilvus.VectorData.Filters;
using MiniMilvus.VectorData.Mapping;

namespace MiniMilvus.VectorData.Operations;

/// <summary>Sends requests to one collection, loads it when a read finds it released, and wraps the client's exceptions.</summary>
internal sealed class RemoteCollection
{
    /// <summary>The number of rows read, or of keys named, in one request.</summary>
    public const int PageRows = 1000;

    public const int IndexNotFoundCode = 700;

    private const int NotLoadedCode = 101;
    private const int NotFullyLoadedCode = 103;

    private static readonly TimeSpan s_loadTimeout = TimeSpan.FromMinutes(10);

    private readonly MilvusClient _client;
    private readonly MilvusCollection _collection;

    public RemoteCollection(MilvusClient client, string name)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(name);
        (_client, _collection, Name) = (client, client.GetCollection(StoredNames.OfCollection(name)), name);
    }

    /// <summary>The name that the program uses, which may differ from the stored one.</summary>
    public string Name { get; }

    public static async Task LoadAsync(MilvusCollection collection, CancellationToken ct)
    {
        try
        {
            await collection.LoadAsync(ct).ConfigureAwait(false);
        }
        catch (MilvusException e) when (e.ErrorCode == IndexNotFoundCode)
        {
            // Another program may have added a vector field and not indexed it yet. A loaded collection stays usable.
            if (!await IsLoadRequestedAsync(collection, ct).ConfigureAwait(false))
            {
                throw;
            }
        }

        await collection.WaitForCollectionLoadAsync(timeout: s_loadTimeout, cancellationToken: ct).ConfigureAwait(false);
    }

    public Task<T> RunAsync<T>(string operation, Func<MilvusCollection, Task<T>> call, CancellationToken ct) =>
        StoreErrors.WrapAsync(operation, Name, () => call(_collection), ct);

    public Task RunAsync(string operation, Func<MilvusCollection, Task> call, CancellationToken ct) => RunAsync(operation, async c =>
    {
        await call(c).ConfigureAwait(false);
        return true;
    }, ct);

    public Task<T> RunLoadedAsync<T>(string operation, Func<MilvusCollection, Task<T>> call, CancellationToken ct) =>
        RunAsync(operation, async c =>
        {
            try
            {
                return await call(c).ConfigureAwait(false);
            }
            catch (MilvusException e) when (e.ErrorCode is NotLoadedCode or NotFullyLoadedCode)
            {
                await LoadAsync(c, ct).ConfigureAwait(false);
                return await call(c).ConfigureAwait(false);
            }
        }, ct);

    public Task<bool> ExistsAsync(CancellationToken ct) => RunAsync("HasCollection", c => _client.HasCollectionAsync(c.Name, ct), ct);

    public Task DropAsync(CancellationToken ct) => RunAsync("DropCollection", c => c.DropAsync(ct), ct);

    public Task DeleteAsync(FilterTemplate filter, CancellationToken ct) =>
        RunLoadedAsync("Delete", c => c.DeleteAsync(filter.Text, filter.Parameters, cancellationToken: ct), ct);

    /// <summary>Reads the matching rows page by page, in key order. An offset needs a limit of at most one page.</summary>
    public async IAsyncEnumerable<IReadOnlyList<FieldData>> QueryAsync(
        FilterTemplate filter, List<string> fields, int offset, int limit, ConsistencyLevel level,
        [EnumeratorCancellation] CancellationToken ct)
    {
        if (limit <= PageRows)
        {
            // An iterator would take up to three round trips.
            yield return await QueryPageAsync(filter, fields, offset, limit, level, ct).ConfigureAwait(false);
            yield break;
        }

        var parameters = ParametersOf(filter, fields, offset, limit, level);
        IAsyncEnumerator<IReadOnlyList<FieldData>>? pages = null;
        try
        {
            // Only the first page may be retried after a load; starting again later would repeat rows.
            var hasPage = await RunLoadedAsync("Query", c =>
            {
                pages = c.QueryWithIteratorAsync(filter.Text, PageRows, parameters, ct).GetAsyncEnumerator(ct);
                return pages.MoveNextAsync().AsTask();
            }, ct).ConfigureAwait(false);
            for (; hasPage; hasPage = await RunAsync("Query", _ => pages!.MoveNextAsync().AsTask(), ct).ConfigureAwait(false))
            {
                yield return pages!.Current;
            }
        }
        finally
        {
            if (pages is not null)
            {
                await pages.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    public Task<IReadOnlyList<FieldData>> QueryPageAsync(
        FilterTemplate filter, List<string> fields, int offset, int limit, ConsistencyLevel level, CancellationToken ct)
    {
        var parameters = ParametersOf(filter, fields, offset, limit, level);
        return RunLoadedAsync("Query", c => c.QueryAsync(filter.Text, parameters, ct), ct);
    }

    public Task<IReadOnlyList<FieldData>> QuerySortedAsync(
        FilterTemplate filter, List<string> fields, SortOrder order, int offset, int limit, ConsistencyLevel level, CancellationToken ct) =>
        RunLoadedAsync("Query", async c =>
        {
            await RequireSortingAsync(c, ct).ConfigureAwait(false);
            var parameters = new QueryParameters
            {
                FilterTemplates = filter.Parameters,
                OutputFields = fields,
                OrderByFields = order.Terms,
                Offset = offset,
                Limit = limit,
                ConsistencyLevel = level,
            };
            return await c.QueryAsync(filter.Text, parameters, ct).ConfigureAwait(false);
        }, ct);

    private static QueryParameters ParametersOf(FilterTemplate filter, List<string> fields, int offset, int limit, ConsistencyLevel level)
    {
        return new QueryParameters
        {
            FilterTemplates = filter.Parameters,
            OutputFields = fields,
            Offset = offset > 0 ? offset : null,
            Limit = limit,
            ConsistencyLevel = level,
        };
    }

    /// <summary>Milvus 2.6 silently ignores an order. A server that applies orders rejects one on a field that cannot exist.</summary>
    private async Task RequireSortingAsync(MilvusCollection collection, CancellationToken ct)
    {
        if (_client.IsKnownToSort)
        {
            return;
        }

        try
        {
            await collection.QueryAsync("", new QueryParameters { OrderByFields = ["?"], Limit = 1 }, ct).ConfigureAwait(false);
        }
        catch (MilvusException e) when (e.Message.Contains("order_by", StringComparison.Ordinal))
        {
            _client.IsKnownToSort = true;
            return;
        }

        throw new NotSupportedException("OrderBy needs a server that applies order_by_fields, and this one ignores it.");
    }

    private static async Task<bool> IsLoadRequestedAsync(MilvusCollection collection, CancellationToken ct)
    {
        try
        {
            await collection.GetLoadingProgressAsync(ct).ConfigureAwait(false);
            return true;
        }
        catch (MilvusException e) when (e.ErrorCode == NotLoadedCode)
        {
            return false;
        }
    }
}
