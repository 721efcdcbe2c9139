using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Figures;
using MiniMilvus.Storage.Catalog;
using SegmentState = MiniMilvus.Core.Catalog.SegmentState;

namespace MiniMilvus.Proxy.Ddl;

/// <summary>
/// Indexes. Progress counts rows of flushed segments. Unflushed rows are pending only while their graph has a backlog. Scalar indexes are
/// kept in the catalog and need no file.
/// </summary>
internal sealed class IndexHandler(Catalog catalog, AskOpenShards askOpenShards, ProxyOptions options)
{
    private static readonly string[] s_alterable = [.. MemoryHints.Keys, "indexoffsetcache.enabled"];

    public async ValueTask<Status> CreateAsync(string database, CreateIndexRequest request, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        var (field, parameters) = Resolve(collection.Schema, request);
        await catalog.ExecuteAsync(new CreateIndex(database, collection.Name, field.Name, request.IndexName, parameters), ct);
        return StatusMapper.Success();
    }

    /// <summary>The field that holds the indexed values, and the parameters that lead to them.</summary>
    public static (FieldSchema Field, ImmutableSortedDictionary<string, string> Parameters) Resolve(
        CollectionSchema schema, CreateIndexRequest request)
    {
        var parameters = request.ExtraParams.ToDictionary();
        var name = request.FieldName;
        if (schema.PartsOf(name).FirstOrDefault() is { } part)
        {
            throw MiniMilvusException.Invalid($"cannot create index on {name}, an array of structs: index a member, such as {part.Name}");
        }

        if (schema.Find(name) is { } field)
        {
            return (field, parameters);
        }

        // A key of the dynamic field is indexed by its name.
        var dynamic = schema.Fields.FirstOrDefault(f => f.IsDynamic)
            ?? throw MiniMilvusException.Invalid(ErrorReason.FieldNotFound, $"cannot create index on non-exist field: {name}");
        var hasPath = IndexParams.Of(parameters).Text(IndexParams.JsonPath) is not null;
        return (dynamic, hasPath ? parameters : parameters.SetItem(IndexParams.JsonPath, name));
    }

    /// <summary>Of what may be changed nothing has an effect here: it is kept and described.</summary>
    public async ValueTask<Status> AlterAsync(string database, AlterIndexRequest request, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        var set = request.ExtraParams.ToDictionary();
        if (set.Keys.Concat(request.DeleteKeys).FirstOrDefault(key => !s_alterable.Contains(key)) is { } fixedKey)
        {
            throw MiniMilvusException.Invalid(
                $"{fixedKey} is not a configable index property: expected one of {string.Join(", ", s_alterable)}; "
                + "to change others, drop the index");
        }

        await catalog.ExecuteAsync(new AlterIndex(database, collection.Name, request.IndexName, set, [.. request.DeleteKeys]), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<Status> DropAsync(string database, DropIndexRequest request, CancellationToken ct)
    {
        var collection = await catalog.FreshCollectionAsync(database, request.CollectionName, ct);
        await catalog.ExecuteAsync(new DropIndex(database, collection.Name, request.FieldName, request.IndexName), ct);
        return StatusMapper.Success();
    }

    public async ValueTask<DescribeIndexResponse> DescribeAsync(string database, DescribeIndexRequest request, CancellationToken ct)
    {
        var answer = new DescribeIndexResponse { Status = StatusMapper.Success() };

        // A client that waits for a new index sends a timestamp, so that continuing writes do not keep it waiting.
        answer.IndexDescriptions.AddRange(await DescriptionsAsync(
            database, request.CollectionName, request.FieldName, request.IndexName, withUnflushed: request.Timestamp == 0, ct));
        return answer;
    }

    public async ValueTask<GetIndexStatisticsResponse> StatisticsAsync(
        string database, GetIndexStatisticsRequest request, CancellationToken ct)
    {
        var answer = new GetIndexStatisticsResponse { Status = StatusMapper.Success() };
        answer.IndexDescriptions.AddRange(await DescriptionsAsync(
            database, request.CollectionName, "", request.IndexName, withUnflushed: request.Timestamp == 0, ct));
        return answer;
    }

    public async ValueTask<GetIndexStateResponse> StateAsync(string database, GetIndexStateRequest request, CancellationToken ct)
    {
        var found = await DescriptionsAsync(
            database, request.CollectionName, request.FieldName, request.IndexName, withUnflushed: true, ct);
        return new GetIndexStateResponse
        {
            Status = StatusMapper.Success(),
            State = found.All(d => d.State == IndexState.Finished) ? IndexState.Finished : IndexState.InProgress,
        };
    }

    public async ValueTask<GetIndexBuildProgressResponse> ProgressAsync(
        string database, GetIndexBuildProgressRequest request, CancellationToken ct)
    {
        var found = await DescriptionsAsync(
            database, request.CollectionName, request.FieldName, request.IndexName, withUnflushed: false, ct);
        return new GetIndexBuildProgressResponse
        {
            Status = StatusMapper.Success(), IndexedRows = found.Min(d => d.IndexedRows), TotalRows = found.Max(d => d.TotalRows)
        };
    }

    /// <summary>The rows of the flushed segments whose file of this index is still to be built.</summary>
    public static long RowsWithoutFile(List<SegmentRecord> flushed, CollectionRecord collection, IndexRecord index, ProxyOptions options)
    {
        var field = FieldOf(collection, index);
        var rows = flushed.Where(s => !s.IsSmall && s.Rows >= options.IndexRowsMin
            && s.SchemaVersion >= field.Since && !s.Indexes.Any(i => i.IndexId == index.Id)).Sum(s => s.Rows);
        return rows > 0 && IndexKind.Of(field, index).Structure != IndexStructure.Scan ? rows : 0; // A scan needs no file.
    }

    /// <summary>The indexes that match both names. Throws if there are none.</summary>
    private async ValueTask<ImmutableArray<IndexDescription>> DescriptionsAsync(
        string database, string collectionName, string fieldName, string indexName, bool withUnflushed, CancellationToken ct)
    {
        var snapshot = await catalog.FreshAsync(ct);
        var collection = Catalog.Require(snapshot, database, collectionName);
        var found = IndexTarget.Select(collection, fieldName, indexName);
        var isGrowing = withUnflushed && snapshot.SegmentsOf(collection.Id).Values.Any(s => s.State == SegmentState.Growing);
        var open = isGrowing ? await OpenShards.AskAsync(askOpenShards, snapshot, [collection], ct) : null;
        return found.Count > 0
            ? [.. found.Select(i => Describe(snapshot, collection, i, open?.GraphBacklogOf(collection, i) ?? 0))]
            : throw MiniMilvusException.NotFound(ErrorReason.IndexNotFound,
                $"index not found[collection={collectionName}]"
                + $"{(indexName.Length > 0 ? $"[index={indexName}]" : "")}{(fieldName.Length > 0 ? $"[field={fieldName}]" : "")}");
    }

    private static FieldSchema FieldOf(CollectionRecord collection, IndexRecord index) => collection.Schema.Find(index.Field)
        ?? throw MiniMilvusException.Internal($"index '{index.Name}' on field {index.Field}, which is not in the schema");

    private IndexDescription Describe(CatalogSnapshot snapshot, CollectionRecord collection, IndexRecord index, long graphBacklog)
    {
        var field = FieldOf(collection, index);
        var segments = Catalog.FlushedSegments(snapshot, collection).ToList();
        var total = segments.Sum(s => s.Rows);
        var withoutFile = RowsWithoutFile(segments, collection, index, options);
        var description = new IndexDescription
        {
            IndexName = index.Name,
            IndexID = index.Id,
            FieldName = IndexTarget.Of(collection.Schema, index).FieldName,
            TotalRows = total,
            IndexedRows = total - withoutFile,
            PendingIndexRows = withoutFile + graphBacklog,
            State = withoutFile + graphBacklog == 0 ? IndexState.Finished : IndexState.InProgress,
        };
        var parameters = index.Params.SetItem("index_type", index.IndexType);
        parameters = field.IsVector
            ? parameters.SetItem("metric_type", index.Metric.Name())
            : parameters.Remove("metric_type");
        description.Params.AddPairs(parameters);
        return description;
    }
}
