using System.Collections.Immutable;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Access;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using MiniMilvus.Proxy.Reading;
using MiniMilvus.Proxy.Values;

namespace MiniMilvus.Proxy.Query;

/// <summary>
/// Query: rows by filter, in key order or a given one; or count(*). Iterators are queries with a lower bound on the key, at the first
/// page's timestamp.
/// </summary>
internal sealed class QueryHandler(
    Catalog catalog, CatalogGuard guard, ReadTimestampResolver timestamps, Retriever retriever, ProxyOptions options)
{
    private readonly NodeIterators _nodeIterators = new();
    private readonly FilterCache _filters = new();
    public const string Count = "count(*)";

    /// <param name="client">The client's user-agent header.</param>
    public async ValueTask<QueryResults> QueryAsync(
        string database, QueryRequest request, string client, ReadableSince readableSince, CancellationToken ct)
    {
        RowScope.RequireWhole(request.Namespace, request.RlsPrincipal);
        var isNode = NodeIterators.IsClient(client);
        var (source, answer) = await guard.ReadAsync(database, request.CollectionName, AttemptAsync, ct);
        if (isNode)
        {
            _nodeIterators.Advance(source, request, answer);
        }

        return answer;

        async ValueTask<(CollectionRecord, QueryResults)> AttemptAsync(string _)
        {
            var collection = await catalog.CollectionAsync(database, request.CollectionName, ct);
            var isNodePage = isNode && _nodeIterators.IsPage(collection, request);
            return (collection, await QueryAsync(collection, request, isNodePage, readableSince(collection), ct));
        }
    }

    private async ValueTask<QueryResults> QueryAsync(
        CollectionRecord collection, QueryRequest request, bool isNodePage, Timestamp readableSince, CancellationToken ct)
    {
        var isCount = request.OutputFields.Any(IsCount);
        var parameters = RequestParams.Of(request.QueryParams);
        Catalog.RequireSame(collection, parameters);
        var (limit, offset) = Window(parameters);
        var times = new TimestampOutput(collection, parameters);
        var filter = _filters.Parse(request.Expr, collection, request.ExprTemplateValues, times.Zone);
        var order = OrderParser.Parse(parameters, collection.Schema);
        if (order is not null && parameters.Flag("iterator"))
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "order_by_fields is not supported in an iterator");
        }

        if (parameters.Text("group_by_fields") is not null)
        {
            throw MiniMilvusException.Invalid(ErrorReason.NotSupported, "group_by_fields is not supported by this server");
        }

        if (isCount)
        {
            CheckCount(request, limit);
        }
        else if (filter.IsNone && limit is null)
        {
            throw MiniMilvusException.Invalid("query: an empty expression requires a limit, found none");
        }

        var output = isCount ? null : OutputFields.Of(request.OutputFields, collection.Schema, withKey: true);
        Retriever.CheckLoaded(collection);
        var level = new ConsistencyRequest((ConsistencyLevel)request.ConsistencyLevel, request.GuaranteeTimestamp,
            request.UseDefaultConsistency, parameters.Flag("iterator"))
        {
            TravelTimestamp = request.TravelTimestamp,
            ReadableSince = readableSince,
        };
        var read = Retriever.RequestFor(collection) with
        {
            Partitions = Catalog.PartitionsToRead(collection, request.PartitionNames, level.ExactTimestamp),
            Where = filter,
            Order = isCount ? null : order,
            OutputFields = output?.Ids ?? [],
            Limit = isCount ? null : limit ?? options.UnlimitedRowsMax + 1L,
            Offset = offset,
            CountOnly = isCount,
            IgnoreGrowing = parameters.Flag("ignore_growing"),
        };
        return times.Format(Answer(collection, output, limit, await timestamps.ReadAsync(level, collection, ReadAsync, ct)));

        async ValueTask<RetrieveResult> ReadAsync(ReadSnapshot snapshot)
        {
            var names = request.PartitionNames;
            read = snapshot.HasLeftFirstPage ? read with { Partitions = Catalog.PartitionsToRead(collection, names) } : read;
            var result = await RetrieveAsync(read, snapshot);
            return level is { IsIterator: true, IsExact: false }
                && await catalog.PartitionsSinceAsync(collection, names, read.Partitions, result.Snapshot, ct) is { } more
                ? await RetrieveAsync(read with { Partitions = more }, snapshot)
                : result;
        }

        ValueTask<RetrieveResult> RetrieveAsync(RetrieveRequest rows, ReadSnapshot snapshot) =>
            (level.IsIterator || isNodePage) && limit is not null && order is null && Catalog.HasSeveralPartitions(collection)
                ? IteratorPage.ReadAsync(collection, rows, isNodePage, page => retriever.RetrieveAsync(collection, page, snapshot, ct))
                : retriever.RetrieveAsync(collection, rows, snapshot, ct);
    }

    private QueryResults Answer(CollectionRecord collection, OutputFields? output, long? limit, RetrieveResult result)
    {
        var answer = new QueryResults
        {
            Status = StatusMapper.Success(),
            CollectionName = collection.Name,
            SessionTs = result.Snapshot.Value,
            PrimaryFieldName = collection.Schema.PrimaryKey.Name,
        };
        if (output is null)
        {
            var field = new FieldSchema { Id = new FieldId(0), Name = Count, Type = DataType.Int64 };
            answer.FieldsData.Add(new ScalarColumn<long>(field.Id, DataType.Int64, new[] { result.Count }).ToWire(field));
            answer.OutputFields.Add(Count);
            return answer;
        }

        if (limit is null && result.Columns.Length > 0 && result.Columns[0].Count > options.UnlimitedRowsMax)
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.MessageTooLarge, $"query: more than {options.UnlimitedRowsMax} rows match; specify a limit");
        }

        output.AddTo(answer.FieldsData, result.Columns);
        answer.OutputFields.AddRange(output.Names);
        return answer;
    }

    private (long? Limit, long Offset) Window(RequestParams parameters)
    {
        var limit = parameters.Integer("limit");
        var offset = parameters.Integer("offset") ?? 0;
        // Some clients send −1 for "no limit".
        limit = limit == -1 ? null : limit;
        if (offset < 0)
        {
            throw MiniMilvusException.Invalid($"offset: expected at least 0, found {offset}");
        }

        if (limit is <= 0 || (limit is { } given && given > options.ResultWindowMax - offset))
        {
            throw MiniMilvusException.Invalid(
                $"limit + offset: expected 1 to {options.ResultWindowMax}, found limit {limit} and offset {offset}");
        }

        return (limit, offset);
    }

    private static void CheckCount(QueryRequest request, long? limit)
    {
        if (request.OutputFields.Count > 1)
        {
            throw MiniMilvusException.Invalid($"{Count}: expected no other output field, found {string.Join(", ", request.OutputFields)}");
        }

        if (limit is not null)
        {
            throw MiniMilvusException.Invalid($"{Count}: expected no limit, found {limit}");
        }
    }

    public static bool IsCount(string name) =>
        string.Equals(name.Replace(" ", "", StringComparison.Ordinal), Count, StringComparison.OrdinalIgnoreCase);
}
