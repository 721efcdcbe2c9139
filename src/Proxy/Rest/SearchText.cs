using System.Globalization;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Rows;
using MiniMilvus.Proxy.Search;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest;

/// <summary>A search in JSON → Milvus's message.</summary>
internal static class SearchText
{
    /// <summary>Names that this API has for parameters of gRPC's.</summary>
    private static readonly Dictionary<string, string> s_names = new(StringComparer.Ordinal)
    {
        ["metricType"] = "metric_type", ["ignoreGrowing"] = "ignore_growing", ["roundDecimal"] = "round_decimal",
    };

    /// <param name="r">Names the collection.</param>
    /// <param name="search">The request, or one search of a hybrid one.</param>
    /// <param name="parameters">How to search; null = as the server does by itself.</param>
    /// <param name="limit">When the search has none.</param>
    public static SearchRequest Search(RestRequest r, JsonMembers search, CollectionSchema schema, JsonMembers? parameters, long limit)
    {
        var (level, guarantee, isDefault) = Consistency(r.Body);
        var request = new SearchRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            Dsl = search.Text("filter"),
            DslType = DslType.BoolExprV1,
            ConsistencyLevel = level,
            GuaranteeTimestamp = guarantee,
            UseDefaultConsistency = isDefault,
        };
        request.OutputFields.AddRange(r.Body.Texts("outputFields"));
        request.PartitionNames.AddRange(r.Body.Texts("partitionNames"));
        request.ExprTemplateValues.Add(TemplateText.Values(search));
        if (search.Items("ids").Count > 0)
        {
            request.Ids = search.Items("data").Count == 0
                ? KeyFilter.Ids(search, schema)
                : throw search.Unexpected("data", "no vectors with ids");
        }
        else
        {
            request.PlaceholderGroup = Queries(search, Field(schema, search), schema).ToByteString();
        }

        if (search.Has("searchAggregation"))
        {
            request.SearchAggregation = new SearchAggregationSpec(); // Refused by name.
        }

        Add("anns_field", search.Text("annsField"));
        Add("topk", search.Integer("limit", limit).ToString(CultureInfo.InvariantCulture));
        Add("offset", search.Integer("offset").ToString(CultureInfo.InvariantCulture));
        Add("metric_type", search.Text("metricType"));
        foreach (var pair in parameters?.ToPairs() ?? [])
        {
            Add(s_names.GetValueOrDefault(pair.Key, pair.Key), pair.Value);
        }

        return request;

        void Add(string key, string value)
        {
            if (value.Length > 0)
            {
                request.SearchParams.Add(new KeyValuePair { Key = key, Value = value });
            }
        }
    }

    /// <returns>The level, the timestamp that marks Bounded as named, and whether the collection's level applies instead.</returns>
    public static (ConsistencyLevel Level, ulong Guarantee, bool IsDefault) Consistency(JsonMembers request)
    {
        if (request.Text("consistencyLevel").Length == 0)
        {
            return (ConsistencyLevel.Bounded, 0, true);
        }

        var level = request.RequiredEnum<ConsistencyLevel>("consistencyLevel");
        return (level, level == ConsistencyLevel.Bounded ? Reading.ReadTimestampResolver.BoundedMark : 0, false);
    }

    private static FieldSchema Field(CollectionSchema schema, JsonMembers search)
    {
        var name = search.Text("annsField");
        var vectors = schema.Fields.Where(f => VectorText.IsVector(f.DataType))
            .Concat(SchemaText.Parts(schema).Where(f => f.DataType == DataType.ArrayOfVector)).ToList();
        return name.Length == 0 && vectors.Count == 1
            ? vectors[0]
            : vectors.Find(f => f.Name == name)
                ?? throw (name.Length == 0 ? search.Missing("annsField") : search.Unexpected(
                    "annsField", $"one of {string.Join(", ", vectors.Select(f => f.Name))}"));
    }

    private static PlaceholderGroup Queries(JsonMembers search, FieldSchema field, CollectionSchema schema)
    {
        var items = search.Items("data");
        if (items.Count == 0)
        {
            throw search.Missing("data");
        }

        var isText = schema.Functions.Any(f => f.OutputFieldNames.Contains(field.Name));
        var isList = field.DataType == DataType.ArrayOfVector;
        var type = isList ? field.ElementType : field.DataType;
        var dim = VectorText.BitsOf(type) is null ? 0 : VectorText.DimOf(field);
        var value = new PlaceholderValue
        {
            Tag = "$0",
            Type = isText ? PlaceholderType.VarChar : (PlaceholderType)((int)type + (isList ? QueryVectorParser.ListTypes : 0)),
        };
        for (var i = 0; i < items.Count; i++)
        {
            var reader = JsonText.Begin(items[i].Span);
            try
            {
                value.Values.Add(isList ? UnsafeByteOperations.UnsafeWrap(VectorText.ReadList(ref reader, type, dim))
                    : !isText ? UnsafeByteOperations.UnsafeWrap(VectorText.Read(ref reader, type, dim))
                    : reader.TokenType == JsonTokenType.String ? ByteString.CopyFrom(Encoding.UTF8.GetBytes(reader.GetString()!))
                    : throw new FormatException($"expected a string, found {JsonText.Show(reader)}"));
            }
            catch (FormatException e)
            {
                throw RestException.Format($"data[{i}], for field '{field.Name}': {e.Message}");
            }
        }

        return new PlaceholderGroup { Placeholders = { value } };
    }
}
