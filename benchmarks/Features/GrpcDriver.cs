using System.Diagnostics;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>gRPC through the .NET client. Searches and queries are <see cref="GrpcReads"/>.</summary>
internal sealed class GrpcDriver(FeatureServer server) : Driver("gRPC", server.Clock)
{
    private readonly GrpcReads _reads = new(server.Channel);

    public override bool Offers(Operation operation) => operation is not Import;

    public override Task LoadAsync(Workload workload, CollectionSpec collection) => server.LoadAsync(workload, collection);

    protected override async Task<Call> TranslateAsync(Workload workload, Operation operation)
    {
        var name = workload.NameOf(operation.Collection);
        var collection = server.Client.GetCollection(name);
        return operation switch
        {
            Search { PageSize: { } pageSize } search => () => IterateAsync(collection, search, pageSize),
            Search search => _reads.Translate(name, search),
            Query query => _reads.Translate(name, query),
            Write write => Translate(collection, write),
            Delete delete => WithoutAnswer(() => collection.DeleteAsync(delete.Filter.Text)),
            Scan scan => () => ScanAsync(collection, scan),
            Subscribe subscribe => await TranslateSubscriptionAsync(workload, subscribe),
            Load => () => LoadAndCountAsync(workload, operation.Collection),
            Maintain maintain => async () => [await maintain.Run(server, name)],
            ChangeCatalog change => async () => [await change.Run(server, name) ? 1 : 0],
            _ => throw new UnreachableException(),
        };
    }

    private static Call Translate(MilvusCollection collection, Write write)
    {
        var columns = Columns.Of(write.Fields, write.Documents);
        var parameters = new UpsertParameters { PartialUpdate = write.Kind == WriteKind.PartialUpsert };
        return write.Kind == WriteKind.Insert
            ? WithoutAnswer(() => collection.InsertAsync(columns))
            : WithoutAnswer(() => collection.UpsertAsync(columns, parameters));
    }

    private static async Task<long[]> IterateAsync(MilvusCollection collection, Search search, int pageSize)
    {
        var (field, value, _) = search.Probe;
        var pages = value is string text
            ? collection.SearchWithIteratorAsync(field, text, search.Limit, pageSize)
            : collection.SearchWithIteratorAsync<float>(field, (float[])value, SimilarityMetricType.Cosine, search.Limit, pageSize);
        return await pages.SelectMany(page => page.Ids.LongIds!).ToArrayAsync();
    }

    private static async Task<long[]> ScanAsync(MilvusCollection collection, Scan scan)
    {
        var parameters = new QueryParameters { OutputFields = { scan.AllFields ? "*" : "id" } };
        return await collection.QueryWithIteratorAsync(parameters: parameters).SelectMany(page => page.Column<long>("id").Data)
            .ToArrayAsync();
    }

    private async Task<Call> TranslateSubscriptionAsync(Workload workload, Subscribe subscribe)
    {
        var (name, token) = await server.PrepareAsync(workload, subscribe);
        var start = token is null ? SubscriptionStart.Snapshot : SubscriptionStart.After(token);
        return async () =>
        {
            using var timeout = new CancellationTokenSource(server.Http.Timeout);
            return await server.Client.GetCollection(name).SubscribeAsync(start, cancellationToken: timeout.Token)
                .Where(change => change.Operation == ChangeOperation.Insert)
                .SelectMany(change => change.Fields.Column<long>("id").Data)
                .Take(workload.Rows)
                .ToArrayAsync();
        };
    }

    private async Task<long[]> LoadAndCountAsync(Workload workload, CollectionSpec collection)
    {
        await LoadAsync(workload, collection);
        return [await server.Client.GetCollection(workload.NameOf(collection)).CountAsync()];
    }
}
