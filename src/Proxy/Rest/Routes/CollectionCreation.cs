using System.Globalization;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using MiniMilvus.Contracts.Mapping;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Import.Rows;
using MiniMilvus.Proxy.Ddl;
using MiniMilvus.Proxy.Errors;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>What a collection that is created from a dimension has, unless the request says otherwise.</summary>
/// <param name="IndexName">Empty for the name of the field.</param>
internal sealed record QuickDefaults(bool IsAutoId, string Metric, string IndexName)
{
    public static QuickDefaults Version2 { get; } = new(IsAutoId: false, Metric: "COSINE", IndexName: "");
}

/// <summary>
/// Creates a collection with its partitions and indexes, and loads it. The fields come from a <c>dimension</c>, from a <c>schema</c>, or
/// from the top-level <c>fields</c> of a description. All other settings mean the same in the three forms.
/// </summary>
internal static class CollectionCreation
{
    private const string Key = "id";
    private const string Vector = "vector";

    /// <summary>Milvus reads these from <c>params</c>, and describes some of them at the top level.</summary>
    private static readonly string[] s_parameters =
    [
        "shardsNum", "partitionsNum", "consistencyLevel", "enableDynamicField", "max_length", "ttlSeconds", "partitionKeyIsolation",
        "mmap.enabled",
    ];

    public static async ValueTask<RestAnswer> CreateAsync(RestRequest r, QuickDefaults defaults)
    {
        var (database, name, body) = (r.Database, r.Collection, r.Body);
        MoveSettingsToTop(body);
        var isDescription = body.Has("fields");
        var declared = isDescription ? body : body.Object("schema");
        var isQuick = declared is null || declared.Items("fields").Count == 0;
        var schema = isQuick ? QuickSchema(body) : SchemaText.Collection(declared!);
        ApplySettings(schema, body, isQuick, defaults);
        List<string> partitions = isDescription ? [.. body.Texts("partitionNames").Except([CollectionRecord.DefaultPartition])] : [];
        var request = Request(r, schema, partitions.Count);
        var indexes = Indexes(r, schema, isQuick ? defaults : null);
        var isLoaded = CheckIndexes(body, schema, indexes, isDescription);

        await r.CallAsync(r.Service.CreateCollection, request);
        await RequireSettingsAsync(r, request);
        foreach (var partition in partitions)
        {
            var creation = new CreatePartitionRequest { DbName = database, CollectionName = name, PartitionName = partition };
            await r.CallAsync(r.Service.CreatePartition, creation);
        }

        foreach (var index in indexes)
        {
            await r.CallAsync(r.Service.CreateIndex, index);
        }

        return isLoaded
            ? await r.DoAsync(r.Service.LoadCollection, new LoadCollectionRequest { DbName = database, CollectionName = name })
            : RestAnswer.Done;
    }

    private static void MoveSettingsToTop(JsonMembers body)
    {
        foreach (var name in s_parameters)
        {
            body.Adopt(name, body.Object("params"), name);
        }

        var schema = body.Object("schema");
        body.Adopt("enableDynamicField", schema, "enableDynamicField");

        // Milvus's manual uses this spelling.
        body.Adopt("enableDynamicField", schema, "enabledDynamicField");
    }

    private static CollectionSchema QuickSchema(JsonMembers body)
    {
        if (!body.Has("dimension"))
        {
            throw body.Missing("dimension, or a schema with fields");
        }

        var key = new FieldSchema
        {
            Name = body.Text("primaryFieldName", Key),
            IsPrimaryKey = true,
            DataType = body.Text("idType", "Int64").ToUpperInvariant() switch
            {
                "INT64" => DataType.Int64,
                "VARCHAR" => DataType.VarChar,
                _ => throw body.Unexpected("idType", "Int64 or VarChar"),
            },
        };
        var vector = new FieldSchema { Name = body.Text("vectorFieldName", Vector), DataType = DataType.FloatVector };
        vector.TypeParams.Add(Pair("dim", body.Integer("dimension").ToString(CultureInfo.InvariantCulture)));
        return new CollectionSchema { Fields = { key, vector } };
    }

    private static void ApplySettings(CollectionSchema schema, JsonMembers body, bool isQuick, QuickDefaults defaults)
    {
        var declared = body.Object("schema");
        schema.Name = body.Text("collectionName");
        declared?.AcceptIf("name", schema.Name);
        schema.Description = body.Text("description");
        if (declared?.Text("description") is { Length: > 0 } description)
        {
            schema.Description = schema.Description.Length == 0 || schema.Description == description
                ? description
                : throw RestException.Conflict("description", "schema.description");
        }

        schema.EnableDynamicField = Flag(body, "enableDynamicField", absent: isQuick);
        var isAutoId = Flag(body, "autoID", absent: isQuick && defaults.IsAutoId);
        var isAutoIdInSchema = Flag(declared, "autoID", absent: false);
        foreach (var key in schema.Fields.Where(f => f.IsPrimaryKey))
        {
            if (key.AutoID && !isAutoId && body.Has("fields") && body.Has("autoID"))
            {
                throw RestException.Conflict("autoId", $"fields[{schema.Fields.IndexOf(key)}].autoId");
            }

            key.AutoID |= isAutoId || isAutoIdInSchema;
            body.AcceptIf("primaryFieldName", key.Name);
            body.AcceptIf("primaryField", key.Name);
            body.AcceptIf("idType", WireNames<DataType>.Of(key.DataType));
        }

        if (body.Has("max_length"))
        {
            foreach (var text in schema.Fields.Where(f => f.DataType == DataType.VarChar && f.TypeParams.All(p => p.Key != "max_length")))
            {
                text.TypeParams.Add(Pair("max_length", JsonText.TextOf(body.Raw("max_length").Span)));
            }
        }

        // Beside declared fields, the members of the quick form must agree with them. The Node SDK always sends the default names.
        body.AcceptIf("primaryFieldName", Key);
        body.AcceptIf("vectorFieldName", Vector);
        body.AcceptIf("dimension", "0");
        foreach (var vector in schema.Fields.Where(f => VectorText.IsVector(f.DataType)))
        {
            body.AcceptIf("vectorFieldName", vector.Name);
            body.AcceptIf("vectorField", vector.Name);
            body.AcceptIf("dimension", vector.TypeParams.FirstOrDefault(p => p.Key == "dim")?.Value ?? "0");
        }
    }

    /// <param name="namedPartitions">Besides the default one.</param>
    private static CreateCollectionRequest Request(RestRequest r, CollectionSchema schema, int namedPartitions)
    {
        var body = r.Body;
        var properties = new ParameterList();
        properties.AddRange(MemberNames.Properties(body, MemberNames.CollectionProperties), "properties");
        properties.AddMember("collection.ttl.seconds", body, "ttlSeconds");
        properties.AddMember("partitionkey.isolation", body, "partitionKeyIsolation");
        properties.AddMember("mmap.enabled", body, "mmap.enabled");
        var request = new CreateCollectionRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            Schema = schema.ToByteString(),
            ShardsNum = Number(body, "shardsNum", 1),
            Properties = { properties.ToPairs() },
        };
        if (body.Has("consistencyLevel"))
        {
            request.ConsistencyLevel = body.RequiredEnum<ConsistencyLevel>("consistencyLevel");
            if (PropertyRules.Consistency(request.Properties.ToDictionary()) is { } level && (int)level != (int)request.ConsistencyLevel)
            {
                throw RestException.Conflict("consistencyLevel", "properties.consistency_level");
            }
        }

        var partitions = Number(body, "partitionsNum", 0);
        if (schema.Fields.Any(f => f.IsPartitionKey))
        {
            request.NumPartitions = namedPartitions == 0
                ? partitions
                : throw body.Unexpected("partitionNames", "none with a partition key");
        }
        else if (partitions != 0 && partitions != namedPartitions + 1)
        {
            throw body.Unexpected("partitionsNum", $"a partition key, or the number of partitions, {namedPartitions + 1}");
        }

        return request;
    }

    /// <param name="quick">Null if the request declares its fields. Their vectors get no index unless it asks for one.</param>
    private static List<CreateIndexRequest> Indexes(RestRequest r, CollectionSchema schema, QuickDefaults? quick)
    {
        var body = r.Body;
        var fields = schema.Fields.Concat(SchemaText.Parts(schema)).Select(f => f.Name).ToList();
        var indexes = new List<CreateIndexRequest>();
        foreach (var member in body.Objects("indexParams").Concat(body.Objects("indexes")))
        {
            // A misspelled field must not pass for a key of the dynamic field.
            var index = IndexText.Read(r, member);
            var isOfJson = index.FieldName == Core.Schema.CollectionSchema.DynamicFieldName
                || index.ExtraParams.Any(p => p.Key is IndexParams.JsonPath or "json_cast_type");
            indexes.Add(fields.Contains(index.FieldName) || (schema.EnableDynamicField && isOfJson)
                ? index
                : throw member.Unexpected("fieldName", $"one of {string.Join(", ", fields)}"));
        }

        var dense = schema.Fields.Where(f => VectorText.BitsOf(f.DataType) is not null).Select(f => f.Name).ToList();
        if (quick is not null && !indexes.Exists(index => dense.Contains(index.FieldName)))
        {
            indexes.Insert(0, new CreateIndexRequest
            {
                DbName = r.Database, CollectionName = r.Collection, FieldName = dense[0], IndexName = quick.IndexName,
            });
        }

        // The Node SDK always sends the default metric, so that one contradicts no index.
        body.AcceptIf("metricType", QuickDefaults.Version2.Metric);
        foreach (var index in indexes.Where(index => dense.Contains(index.FieldName)))
        {
            var isFloat = schema.Fields.First(f => f.Name == index.FieldName).DataType != DataType.BinaryVector;
            if (index.ExtraParams.FirstOrDefault(p => p.Key == IndexText.Metric) is { } own)
            {
                body.AcceptIf("metricType", own.Value);
            }
            else if (isFloat && body.Text("metricType", quick?.Metric ?? "") is { Length: > 0 } metric)
            {
                index.ExtraParams.Add(Pair(IndexText.Metric, metric));
            }
        }

        return indexes;
    }

    /// <summary>Rejects indexes that would fail after the collection has been created.</summary>
    /// <returns>Whether to load the collection.</returns>
    private static bool CheckIndexes(JsonMembers body, CollectionSchema schema, List<CreateIndexRequest> indexes, bool isDescription)
    {
        var wasReleased = false;
        if (isDescription)
        {
            body.Accept("collectionID", "aliases"); // They remain those of the described collection.
            wasReleased = body.Text("load") == WireNames<LoadState>.Of(LoadState.NotLoad);
        }

        if (indexes.Count == 0)
        {
            return false;
        }

        var unindexed = IndexText.Check(schema, indexes);
        if (isDescription)
        {
            return !wasReleased && unindexed.Count == 0;
        }

        return unindexed.Count == 0 ? true : throw new RestException(IndexRoutes.NotFoundCode,
            $"indexParams: there is no vector index on field: [{string.Join(' ', unindexed)}]; add one, or create all indexes afterwards");
    }

    /// <summary>The service succeeds without a change if the collection exists with the same schema, whatever its settings are.</summary>
    private static async ValueTask RequireSettingsAsync(RestRequest r, CreateCollectionRequest request)
    {
        var hasLevel = r.Body.Has("consistencyLevel");
        if (!hasLevel && request.Properties.Count == 0)
        {
            return;
        }

        DescribeCollectionResponse found;
        try
        {
            found = await r.DescribeKnownAsync();
        }
        catch (RestException e) when (e.HttpStatus == StatusCodes.Status403Forbidden || e.Code == StatusMapper.CollectionNotFoundCode)
        {
            return; // A user may create a collection without the privilege to describe it.
        }

        var stored = found.Properties.ToDictionary();
        var property = request.Properties
            .FirstOrDefault(p => !p.Value.Equals(stored.GetValueOrDefault(p.Key), StringComparison.OrdinalIgnoreCase));
        var different = hasLevel && found.ConsistencyLevel != request.ConsistencyLevel ? "consistency_level" : property?.Key;
        if (different is not null)
        {
            throw RestException.Invalid($"collection '{request.CollectionName}' already exists with another value of {different}; "
                + "change that property with collections/alter_properties");
        }
    }

    /// <summary>Milvus also accepts the values in <c>params</c> as strings.</summary>
    private static int Number(JsonMembers settings, string name, int absent) =>
        settings.Raw(name) is not { IsEmpty: false } json ? absent
            : int.TryParse(JsonText.TextOf(json.Span), NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) ? number
            : throw settings.Unexpected(name, "an integer");

    private static bool Flag(JsonMembers? settings, string name, bool absent) =>
        settings?.Raw(name) is not { IsEmpty: false } json ? absent
            : bool.TryParse(JsonText.TextOf(json.Span), out var flag) ? flag
            : throw settings.Unexpected(name, "true or false");

    private static KeyValuePair Pair(string key, string value) => new() { Key = key, Value = value };
}
