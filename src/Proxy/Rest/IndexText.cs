using System.Text.Json;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Proxy.Ddl;

namespace MiniMilvus.Proxy.Rest;

/// <summary>The definition of an index in JSON. A description has the form that a request has.</summary>
internal static class IndexText
{
    public const string Type = "index_type";
    public const string Metric = "metric_type";

    public static CreateIndexRequest Read(RestRequest r, JsonMembers index)
    {
        var parameters = new ParameterList();
        parameters.AddMember(Type, index, "indexType");
        parameters.AddMember(Metric, index, "metricType");
        parameters.AddRange(index.Pairs("params", MemberNames.IndexParameters), index.Path("params"));
        parameters.AddRange(index.Pairs("indexConfig", MemberNames.IndexParameters), index.Path("indexConfig")); // Its name in Milvus 2.4.
        return new CreateIndexRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            FieldName = index.RequiredText("fieldName"),
            IndexName = index.Text("indexName"),
            ExtraParams = { parameters.ToPairs() },
        };
    }

    /// <summary>Each index takes a call of its own, so all are validated before the first.</summary>
    /// <returns>The vector fields that would need another index before a load.</returns>
    public static List<string> Check(CollectionSchema wire, IEnumerable<CreateIndexRequest> requests)
    {
        var schema = ToCore(wire);
        var indexes = new List<IndexRecord>();
        var (targets, names) = (new HashSet<string>(), new HashSet<string>());
        foreach (var request in requests.Distinct())
        {
            var (field, parameters) = IndexHandler.Resolve(schema, request);
            var index = IndexRules.Define(field, request.IndexName, parameters);
            IndexRules.Check(schema, field, index);
            var target = IndexTarget.Of(schema, index).Name;
            if (!targets.Add(target) || !names.Add(index.Name.Length > 0 ? index.Name : target))
            {
                throw RestException.Invalid($"indexParams: the index on '{target}' has the field or the name of an earlier one");
            }

            indexes.Add(index);
        }

        return LoadFields.Unindexed(schema, indexes, requested: []);
    }

    /// <summary>Omits the default type and empty parameters, as Milvus's description has neither member.</summary>
    public static void Write(Utf8JsonWriter json, IndexDescription index)
    {
        var parameters = IndexParams.Of(index.Params.ToDictionary());
        json.WriteStartObject();
        json.WriteString("fieldName", index.FieldName);
        json.WriteString("indexName", index.IndexName);
        json.WriteString("metricType", index.Params.FirstOrDefault(p => p.Key == Metric)?.Value ?? "");
        if (parameters.Text(Type) is { } type and not IndexKind.Auto)
        {
            json.WriteString("indexType", type);
        }

        var keys = MemberNames.IndexParameters.Where(key => key is not (Type or Metric) && parameters.Text(key) is not null).ToList();
        if (keys.Count > 0)
        {
            json.WriteStartObject("params");
            foreach (var key in keys.Order(StringComparer.Ordinal))
            {
                json.WriteString(key, parameters.Text(key));
            }

            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    /// <summary>Omits the default values, which are still text, and gives the members of structs the ids that they lack.</summary>
    private static Core.Schema.CollectionSchema ToCore(CollectionSchema wire)
    {
        var copy = wire.Clone();
        foreach (var field in copy.Fields)
        {
            field.DefaultValue = null;
        }

        var schema = copy.ToCore(copy.Name);
        return schema with { Fields = [.. schema.Fields.Select((field, i) => field with { Id = new(FieldId.FirstUserField.Value + i) })] };
    }
}
