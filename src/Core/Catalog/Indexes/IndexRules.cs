using System.Collections.Immutable;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Schema;

namespace MiniMilvus.Core.Catalog;

/// <summary>Validates new indexes. Stored indexes are not validated again.</summary>
public static class IndexRules
{
    private const string CastType = "json_cast_type";
    private const string CastFunction = "json_cast_function";

    private static readonly string[] s_castTypes = ["BOOL", "DOUBLE", "VARCHAR", "ARRAY_BOOL", "ARRAY_DOUBLE", "ARRAY_VARCHAR", "JSON"];
    private static readonly string[] s_distinguishing = [CastType, CastFunction, "min_gram", "max_gram"];

    /// <summary>The index that the parameters define, without an id. Throws Invalid if its type or metric does not fit the field.</summary>
    public static IndexRecord Define(FieldSchema field, string name, ImmutableSortedDictionary<string, string> given)
    {
        var parameters = IndexParams.Of(given);
        var type = parameters.Text("index_type")?.ToUpperInvariant() ?? IndexKind.Auto;
        IndexKind.Of(field, type, parameters);
        var metric = Metric(field, field.IsVector ? parameters.Text("metric_type") ?? "" : "");
        return new IndexRecord
        {
            Id = 0,
            Name = name,
            Field = field.Id,
            IndexType = type,
            Metric = metric,
            Params = given.SetItem("index_type", type).SetItem("metric_type", metric.Name()),
        };
    }

    /// <summary>Validates the parameters of a JSON or NGRAM index.</summary>
    public static void Check(CollectionSchema schema, FieldSchema field, IndexRecord index)
    {
        var given = IndexParams.Of(index.Params);
        var isJson = field is { Type: DataType.Json, IsArray: false };
        var cast = given.Text(CastType)?.ToUpperInvariant();
        if (!IndexTarget.Of(schema, index).IsValid)
        {
            throw Invalid($"json_path: expected a path into field '{field.Name}', such as {field.Name}[\"key\"], "
                + $"found '{given.Text(IndexParams.JsonPath)}'");
        }

        if (isJson && cast is not null && !s_castTypes.Contains(cast))
        {
            throw Invalid($"{CastType}: expected one of {string.Join(", ", s_castTypes)}, found '{given.Text(CastType)}'");
        }

        if (isJson && given.Text(CastFunction) is { } function && !(given.CastsStringsToDouble && cast is null or "DOUBLE"))
        {
            throw Invalid($"{CastFunction}: expected STRING_TO_DOUBLE with {CastType} DOUBLE, found '{function}' with {cast}");
        }

        if (index.IndexType == IndexKind.Ngram)
        {
            CheckNgram(field, given, isJson, cast);
        }
    }

    public static bool HaveSameParameters(IndexRecord a, IndexRecord b)
    {
        var (first, second) = (IndexParams.Of(a.Params), IndexParams.Of(b.Params));
        return s_distinguishing.All(key => string.Equals(first.Text(key), second.Text(key), StringComparison.OrdinalIgnoreCase));
    }

    private static MetricType Metric(FieldSchema field, string text) => text.ToUpperInvariant() switch
    {
        "" or "BM25" when field.Function is not null => MetricType.BM25,
        _ when field.Function is not null =>
            throw IndexParams.Refused($"index metric type of BM25 function output field must be BM25, got {text}"),
        "" or "IP" when field.Type == DataType.SparseFloatVector => MetricType.IP,
        _ when field.Type == DataType.SparseFloatVector =>
            throw IndexParams.Refused(
                $"only IP is the supported metric type for sparse index, or BM25 for the output of a function, found {text}"),
        "" when field.IsVectorList => MetricType.MaxSimCosine,
        _ when field.IsVectorList => MetricTypes.Find(text) is { } known
            && (known.OfVectors() is not null || known is MetricType.L2 or MetricType.IP or MetricType.Cosine)
            ? known
            : throw IndexParams.Refused($"vector array index does not support metric type: {text}"),
        "" or "HAMMING" when field.Type == DataType.BinaryVector => MetricType.Hamming,
        "JACCARD" when field.Type == DataType.BinaryVector => MetricType.Jaccard,
        _ when field.Type == DataType.BinaryVector =>
            throw IndexParams.Refused($"binary vector index does not support metric type: {text}"),
        "" or "COSINE" => MetricType.Cosine,
        "L2" => MetricType.L2,
        "IP" => MetricType.IP,
        _ => throw IndexParams.Refused($"float vector index does not support metric type: {text}"),
    };

    private static void CheckNgram(FieldSchema field, IndexParams given, bool isJson, string? cast)
    {
        if (!isJson && field.WireType != DataType.VarChar)
        {
            throw Invalid($"ngram index can only be created on VARCHAR or JSON field, found '{field.Name}' of type {field.WireType}");
        }

        if (isJson && cast != "VARCHAR")
        {
            throw Invalid(cast is null
                ? $"JSON field with ngram index must specify {CastType}"
                : $"JSON field with ngram index only supports VARCHAR cast type, got: {cast}");
        }

        if (given.Text("min_gram") is null || given.Text("max_gram") is null)
        {
            throw Invalid("Ngram index must specify both min_gram and max_gram");
        }

        var (min, max) = (given.Integer("min_gram", int.MinValue, int.MaxValue), given.Integer("max_gram", int.MinValue, int.MaxValue));
        if (min < 1 || max < min)
        {
            throw Invalid($"invalid min_gram or max_gram value for Ngram index: expected 1 <= min_gram <= max_gram, found {min} and {max}");
        }
    }

    private static MiniMilvusException Invalid(string text) =>
        MiniMilvusException.Invalid($"{text}: invalid parameter[expected=valid index params][actual=invalid index params]");
}
