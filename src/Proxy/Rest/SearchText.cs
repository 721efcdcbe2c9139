using System.Text;
using System.Text.Json;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Import.Rows;
using MiniMilvus.Proxy.Search;

namespace MiniMilvus.Proxy.Rest;

/// <summary>A search in JSON → Milvus's message.</summary>
internal static class SearchText
{
    /// <summary>Rows of a search that names no limit.</summary>
    public const long DefaultLimit = 100;

    /// <summary>The parts that a search and one search of a hybrid search have in common, except the filter.</summary>
    /// <param name="r">Names the collection.</param>
    /// <param name="search">The request, or one search of a hybrid one.</param>
    /// <param name="parameters">From <see cref="ReadParameters.OfSearch"/>.</param>
    public static SearchRequest Search(RestRequest r, JsonMembers search, CollectionSchema schema, ParameterList parameters)
    {
        var request = new SearchRequest { DbName = r.Database, CollectionName = r.Collection, DslType = DslType.BoolExprV1 };
        request.OutputFields.AddRange(search.Texts("outputFields"));
        request.PartitionNames.AddRange(search.Texts("partitionNames"));
        request.SearchParams.AddRange(parameters.ToPairs());
        if (search.Items("ids").Count > 0)
        {
            request.Ids = search.Items("data").Count == 0
                ? KeyFilter.Ids(search, schema)
                : throw search.Unexpected("data", "no vectors with ids");
        }
        else
        {
            request.PlaceholderGroup = Queries(search, Field(schema, search, parameters["anns_field"] ?? ""), schema).ToByteString();
        }

        if (!search.Peek("searchAggregation").IsEmpty)
        {
            search.Accept("searchAggregation");
            request.SearchAggregation = new SearchAggregationSpec(); // Refused by name.
        }

        return request;
    }

    private static FieldSchema Field(CollectionSchema schema, JsonMembers search, string name)
    {
        var vectors = schema.Fields.Where(f => VectorText.IsVector(f.DataType))
            .Concat(SchemaText.Parts(schema).Where(f => f.DataType == DataType.ArrayOfVector)).ToList();
        return name.Length == 0 && vectors.Count == 1
            ? vectors[0]
            : vectors.Find(f => f.Name == name)
                ?? throw (name.Length == 0 ? search.Missing("annsField") : RestException.Format(
                    $"{search.Path("annsField")}: expected one of {string.Join(", ", vectors.Select(f => f.Name))}, found '{name}'"));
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
                value.Values.Add(isList ? UnsafeByteOperations.UnsafeWrap(VectorText.ReadList(items[i], type, dim))
                    : !isText ? UnsafeByteOperations.UnsafeWrap(VectorText.Read(items[i].Span, type, dim))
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
