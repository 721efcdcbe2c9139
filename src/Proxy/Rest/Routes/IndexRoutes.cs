using MiniMilvus.Contracts.Wire.Common;
using MiniMilvus.Contracts.Wire.Milvus;
using KeyValuePair = MiniMilvus.Contracts.Wire.Common.KeyValuePair;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Indexes.</summary>
internal static class IndexRoutes
{
    public const int NotFoundCode = 700;

    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("indexes/list", async r => RestAnswer.List((await ListAsync(r)).Select(i => i.IndexName))),
        ("indexes/describe", DescribeAsync),
        ("indexes/create", CreateAsync),
        ("indexes/drop", r => r.DoAsync(r.Service.DropIndex, new DropIndexRequest
        {
            DbName = r.Database, CollectionName = r.Collection, IndexName = r.Body.RequiredText("indexName"),
            FieldName = r.Body.Text("fieldName"),
        })),
        ("indexes/alter_properties", r => AlterAsync(r, r.Body.Pairs("properties"), [])),
        ("indexes/drop_properties", r => AlterAsync(r, [], r.Body.Texts("propertyKeys"))),
    ];

    /// <summary>None when there are none, which is no error here.</summary>
    public static async ValueTask<IReadOnlyList<IndexDescription>> ListAsync(RestRequest r)
    {
        var request = new DescribeIndexRequest { DbName = r.Database, CollectionName = r.Collection };
        try
        {
            return (await r.CallAsync(r.Service.DescribeIndex, request)).IndexDescriptions;
        }
        catch (RestException e) when (e.Code == NotFoundCode)
        {
            return [];
        }
    }

    private static string Parameter(IndexDescription index, string key) => index.Params.FirstOrDefault(p => p.Key == key)?.Value ?? "";

    private static async ValueTask<RestAnswer> CreateAsync(RestRequest r)
    {
        var indexes = r.Body.Objects("indexParams").Select(index => IndexText.Read(r, index)).ToList();
        if (indexes.Count == 0)
        {
            throw r.Body.Missing("indexParams");
        }

        if (indexes.Count > 1)
        {
            IndexText.Check(await r.SchemaAsync(), indexes);
        }

        foreach (var index in indexes)
        {
            await r.CallAsync(r.Service.CreateIndex, index);
        }

        return RestAnswer.Done;
    }

    private static async ValueTask<RestAnswer> DescribeAsync(RestRequest r)
    {
        r.Body.Accept("timestamp"); // Progress covers every flushed segment.
        var answer = await r.CallAsync(r.Service.DescribeIndex, new DescribeIndexRequest
        {
            DbName = r.Database, CollectionName = r.Collection, IndexName = r.Body.RequiredText("indexName"),
        });
        return RestAnswer.Of(json =>
        {
            json.WriteStartArray();
            foreach (var index in answer.IndexDescriptions)
            {
                json.WriteStartObject();
                json.WriteString("indexName", index.IndexName);
                json.WriteString("fieldName", index.FieldName);
                json.WriteString("indexType", Parameter(index, "index_type"));
                json.WriteString("metricType", Parameter(index, "metric_type"));
                json.WriteNumber("totalRows", index.TotalRows);
                json.WriteNumber("indexedRows", index.IndexedRows);
                json.WriteNumber("pendingRows", index.PendingIndexRows);
                json.WriteString("indexState", WireNames<IndexState>.Of(index.State));
                json.WriteString("failReason", index.IndexStateFailReason);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private static ValueTask<RestAnswer> AlterAsync(RestRequest r, IEnumerable<KeyValuePair> set, IEnumerable<string> remove)
    {
        var request = new AlterIndexRequest
        {
            DbName = r.Database, CollectionName = r.Collection, IndexName = r.Body.RequiredText("indexName"),
        };
        request.ExtraParams.AddRange(set);
        request.DeleteKeys.AddRange(remove);
        return r.DoAsync(r.Service.AlterIndex, request);
    }
}
