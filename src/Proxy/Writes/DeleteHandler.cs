using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Writes;

/// <summary>Handles delete requests, by primary keys or by a filter.</summary>
internal sealed class DeleteHandler(
    PlanServices services, WriteRunner runner, VersionedWriter versioned, RowLocks locks, ITimestampOracle oracle, ProxyMetrics metrics)
{
    /// <param name="user">The user whose share its tombstones count toward, if any.</param>
    public async ValueTask<MutationResult> DeleteAsync(WriteCall call, DeleteRequest request, string? user, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        var collection = await services.Catalog.CollectionAsync(call.Database, request.CollectionName, ct);
        var filter = Parse(request, collection);
        if (request.HasVersion)
        {
            return await call.ApplyAsync(collection, keyed => versioned.DeleteAsync(collection, request, filter, user, keyed, ct), ct);
        }

        return await call.ApplyAsync(collection, keyed => DeleteAsync(collection, request, filter, keyed, ct), ct);
    }

    /// <summary>Null if the filter is not valid for the collection.</summary>
    public static FilterExpression? TryParse(DeleteRequest request, CollectionRecord collection)
    {
        try
        {
            return Parse(request, collection);
        }
        catch (MiniMilvusException e) when (e.Kind == ErrorKind.Invalid)
        {
            return null;
        }
    }

    /// <summary>Null unless the filter is a list of primary keys.</summary>
    public static Column? KeysOf(CollectionRecord collection, FilterExpression filter) =>
        FilterExpression.TryGetPrimaryKeys(filter, collection.Schema) is { } keys
            ? KeyColumns.Of(collection.Schema.PrimaryKey, keys)
            : null;

    public static MutationResult Result(CollectionRecord collection, int count, Timestamp tick) => new()
    {
        Status = StatusMapper.Success(),
        IDs = KeyColumns.Of(collection.Schema.PrimaryKey, []).ToIds(),
        DeleteCnt = count,
        Acknowledged = true,
        Timestamp = tick.Value,
    };

    private static FilterExpression Parse(DeleteRequest request, CollectionRecord collection) =>
        FilterText.Parse(request.Expr, collection, request.ExprTemplateValues, TimeZones.Of(collection))
            ?? throw MiniMilvusException.Invalid("delete: expected an expression, found an empty one");

    private async ValueTask<MutationResult> DeleteAsync(
        CollectionRecord collection, DeleteRequest request, FilterExpression filter, KeyedRequest? keyed, CancellationToken ct)
    {
        var keys = KeysOf(collection, filter);
        if (keys is not null)
        {
            await locks.WaitAsync(collection.Id, keys, ct);
        }

        if (keys is not null || collection.IsLoaded) // Otherwise the delete is rejected.
        {
            await versioned.ForgetAsync(collection, request.PartitionName, filter, keyed, ct);
        }

        var done = await runner.RunAsync(collection, new DeletePlan(services, request.PartitionName, filter, keys), keyed, ct);
        var tick = done.Tick == Timestamp.Zero ? (await oracle.AllocateTimestampsAsync(1, ct)).First : done.Tick;
        metrics.Deleted(keyed is { IsRepeat: true } ? 0 : done.Rows);
        return Result(collection, done.Rows, tick);
    }
}
