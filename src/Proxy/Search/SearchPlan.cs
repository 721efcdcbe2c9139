using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Search;

/// <summary>What a search's parameters ask for, checked against the collection.</summary>
internal sealed record SearchPlan
{
    public const int NoRounding = -1;
    private const int DecimalsMax = 6;

    public required RequestParams Parameters { get; init; }
    public required FieldSchema Field { get; init; }
    public required MetricType Metric { get; init; }
    public required int Limit { get; init; }
    /// <summary>Applied by <see cref="OffsetPages"/> alone.</summary>
    public int Offset { get; init; }
    public SearchOptions Options { get; init; }
    public int RoundDecimal { get; init; } = NoRounding;
    public Grouping? Grouping { get; init; }
    /// <summary>In which order the hits are returned; null = best first.</summary>
    public RowOrder? Order { get; init; }
    /// <summary>Selects the analyzer of the query text on a field with multi_analyzer_params.</summary>
    public string? AnalyzerName { get; init; }

    /// <param name="isPart">One search of a hybrid search: the offset is that of the whole, and clients repeat it here.</param>
    public static SearchPlan Of(RequestParams parameters, CollectionRecord collection, ProxyOptions options, bool isPart)
    {
        var field = VectorField(collection.Schema, parameters.Text("anns_field"));
        var (limit, offset) = Window(parameters, options, isPart);
        var grouping = Grouping.Of(parameters, collection.Schema);
        grouping?.CheckWindow(limit + offset, options);
        var order = OrderParser.Parse(parameters, collection.Schema);
        if (order is not null && (isPart || grouping is not null))
        {
            throw MiniMilvusException.Invalid(
                ErrorReason.NotSupported, "order_by_fields is not supported in a hybrid search or with group_by_field");
        }

        if ((grouping is not null || order is not null) && (parameters.Flag("iterator") || parameters.Flag("search_iter_v2")))
        {
            throw MiniMilvusException.Invalid(grouping is not null
                ? "Not allowed to do groupBy when doing iteration: a search iterator takes no group_by_field"
                : "a search iterator takes no order_by_fields");
        }

        var index = IndexOn(collection, field);
        var metric = MetricFor(index, parameters.Text("metric_type"));
        return new SearchPlan
        {
            Parameters = parameters,
            Field = field,
            Metric = metric,
            Limit = limit,
            Offset = offset,
            Options = SearchOptionsParser.Parse(parameters, metric, limit) with
            {
                // Reranking and grouping work on rows, each of which counts once, with its best vector.
                IsByElement = field.IsVectorList && metric.OfVectors() is null && !isPart && grouping is null,
            },
            RoundDecimal = Rounding(parameters),
            Grouping = grouping,
            Order = order,
            AnalyzerName = parameters.Text("analyzer_name"),
        };
    }

    /// <summary>A number of decimals, or −1 for all.</summary>
    public static int Rounding(RequestParams parameters)
    {
        var decimals = parameters.Integer("round_decimal") ?? NoRounding;
        return decimals is >= NoRounding and <= DecimalsMax
            ? (int)decimals
            : throw MiniMilvusException.Invalid($"round_decimal: expected {NoRounding} to {DecimalsMax}, found {decimals}");
    }

    private static (int Limit, int Offset) Window(RequestParams parameters, ProxyOptions options, bool isPart)
    {
        var limit = parameters.Integer("topk") ?? parameters.Integer("limit")
            ?? throw MiniMilvusException.Invalid("topk: expected a number of results, found none");
        var offset = isPart ? 0 : parameters.Integer("offset") ?? 0;
        if (limit < 1 || limit > options.ResultWindowMax)
        {
            throw MiniMilvusException.Invalid($"topk [{limit}] is invalid: expected 1 to {options.ResultWindowMax}");
        }

        return offset >= 0 && offset <= options.ResultWindowMax - limit
            ? ((int)limit, (int)offset)
            : throw MiniMilvusException.Invalid(
                $"topk + offset: expected at most {options.ResultWindowMax}, offset at least 0; found topk {limit} and offset {offset}");
    }

    private static FieldSchema VectorField(CollectionSchema schema, string? name)
    {
        if (name is null)
        {
            var vectors = schema.VectorFields.Take(2).ToList();
            return vectors.Count == 1
                ? vectors[0]
                : throw MiniMilvusException.Invalid($"anns_field: collection '{schema.Name}' has several vector fields "
                    + $"({string.Join(", ", schema.VectorFields.Select(f => f.Name))}); expected one of them, found none");
        }

        var field = schema.Find(name)
            ?? throw MiniMilvusException.Invalid(
                ErrorReason.FieldNotFound, $"failed to get field schema by name: field {name} not exist in collection '{schema.Name}'");
        return field.IsVector
            ? field
            : throw MiniMilvusException.Invalid($"anns_field: expected a vector field, found '{name}' of type {field.WireType}");
    }

    private static IndexRecord IndexOn(CollectionRecord collection, FieldSchema field) =>
        collection.Indexes.FirstOrDefault(i => i.Field == field.Id)
            ?? throw MiniMilvusException.NotFound(
                ErrorReason.IndexNotFound, $"index not found[collection={collection.Name}][field={field.Name}]");

    private static MetricType MetricFor(IndexRecord index, string? asked)
    {
        if (asked is null)
        {
            return index.Metric;
        }

        return MetricTypes.Find(asked) == index.Metric
            ? index.Metric
            : throw MiniMilvusException.Invalid(
                $"metric type not match: invalid parameter[expected={index.Metric.Name()}][actual={asked}]");
    }
}
