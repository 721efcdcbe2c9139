using System.Globalization;
using Google.Protobuf;
using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>
/// Collections are made from a dimension alone, with an index, and loaded; or from a schema, and loaded when the request has indexes.
/// </summary>
internal static class CollectionCreation
{
    private const string Key = "id";
    private const string Vector = "vector";
    private const int Partitions = 64;

    /// <param name="indexName">Of a collection from a dimension alone; null = that of its field.</param>
    public static async ValueTask<RestAnswer> CreateAsync(RestRequest r, string? indexName = null)
    {
        var (database, name) = (r.Database, r.Collection);
        var parameters = r.Body.Object("params");
        var schema = r.Body.Object("schema");
        var isQuick = schema is null || schema.Items("fields").Count == 0;
        var wire = isQuick ? Quick(r.Body, parameters) : SchemaText.Collection(schema!, name, r.Body.Text("description"));
        var indexes = isQuick ? [] : IndexRoutes.Indexes(r, [.. wire.Fields, .. SchemaText.Parts(wire)]);
        var request = new CreateCollectionRequest
        {
            DbName = database,
            CollectionName = name,
            Schema = wire.ToByteString(),
            ShardsNum = Number(parameters, "shardsNum", 1),
            ConsistencyLevel = parameters?.Has("consistencyLevel") == true
                ? parameters.RequiredEnum<ConsistencyLevel>("consistencyLevel")
                : ConsistencyLevel.Strong,
            NumPartitions = wire.Fields.Any(f => f.IsPartitionKey) ? Number(parameters, "partitionsNum", Partitions) : 0,
        };
        request.Properties.AddRange(r.Body.Pairs("properties"));
        AddProperty("ttlSeconds", "collection.ttl.seconds");
        AddProperty("partitionKeyIsolation", "partitionkey.isolation");
        AddProperty("mmap.enabled", "mmap.enabled");
        await r.CallAsync(r.Service.CreateCollection, request);
        if (isQuick)
        {
            indexes = [QuickIndex(r, wire, indexName)];
        }

        foreach (var index in indexes)
        {
            await r.CallAsync(r.Service.CreateIndex, index);
        }

        return indexes.Count == 0
            ? RestAnswer.Done
            : await r.DoAsync(r.Service.LoadCollection, new LoadCollectionRequest { DbName = database, CollectionName = name });

        void AddProperty(string parameter, string property)
        {
            if (parameters?.Raw(parameter) is { IsEmpty: false } json)
            {
                request.Properties.Add(new KeyValuePair { Key = property, Value = JsonText.TextOf(json.Span) });
            }
        }
    }

    /// <summary>Milvus also accepts the values in <c>params</c> as strings.</summary>
    private static int Number(JsonMembers? parameters, string name, int absent) =>
        parameters?.Raw(name) is not { IsEmpty: false } json ? absent
            : int.TryParse(JsonText.TextOf(json.Span), NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) ? number
            : throw parameters.Unexpected(name, "an integer");

    private static bool Flag(JsonMembers? parameters, string name, bool absent) =>
        parameters?.Raw(name) is not { IsEmpty: false } json ? absent
            : bool.TryParse(JsonText.TextOf(json.Span), out var flag) ? flag
            : throw parameters.Unexpected(name, "true or false");

    private static CollectionSchema Quick(JsonMembers body, JsonMembers? parameters)
    {
        if (!body.Has("dimension"))
        {
            throw body.Missing("dimension, or a schema with fields");
        }

        var keyType = body.Text("idType", "Int64");
        var key = new FieldSchema
        {
            Name = body.Text("primaryFieldName", Key),
            IsPrimaryKey = true,
            AutoID = body.Flag("autoID"),
            DataType = keyType.ToUpperInvariant() switch
            {
                "INT64" => DataType.Int64,
                "VARCHAR" => DataType.VarChar,
                _ => throw body.Unexpected("idType", "Int64 or VarChar"),
            },
        };
        if (key.DataType == DataType.VarChar)
        {
            key.TypeParams.AddRange(parameters?.ToPairs().Where(p => p.Key == "max_length") ?? []);
        }

        var vector = new FieldSchema { Name = body.Text("vectorFieldName", Vector), DataType = DataType.FloatVector };
        vector.TypeParams.Add(
            new KeyValuePair { Key = "dim", Value = body.Integer("dimension").ToString(CultureInfo.InvariantCulture) });
        return new CollectionSchema
        {
            Name = body.Text("collectionName"),
            Description = body.Text("description"),
            EnableDynamicField = Flag(parameters, "enableDynamicField", absent: true),
            Fields = { key, vector },
        };
    }

    private static CreateIndexRequest QuickIndex(RestRequest r, CollectionSchema schema, string? name) => new()
    {
        DbName = r.Database,
        CollectionName = r.Collection,
        FieldName = schema.Fields[1].Name,
        IndexName = name ?? schema.Fields[1].Name,
        ExtraParams =
        {
            new KeyValuePair { Key = "index_type", Value = "AUTOINDEX" },
            new KeyValuePair { Key = "metric_type", Value = r.Body.Text("metricType", "COSINE") },
        },
    };
}
