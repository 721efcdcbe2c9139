using System.Globalization;
using System.Text.Json;
using MiniMilvus.Contracts;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Proxy.Rest.Rows;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Inserts, upserts and deletes.</summary>
internal static class WriteRoutes
{
    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("entities/insert", InsertAsync),
        ("entities/upsert", UpsertAsync),
        ("entities/delete", DeleteAsync),
    ];

    private static async ValueTask<RestAnswer> InsertAsync(RestRequest r)
    {
        if (!r.Body.Peek("replaceFilter").IsEmpty)
        {
            throw r.Body.Unexpected("replaceFilter", "it only in entities/upsert");
        }

        r.Body.AcceptIf("partialUpdate", "false"); // Milvus has one form of request for inserts and upserts.
        var empty = new InsertRequest { DbName = r.Database, CollectionName = r.Collection, PartitionName = r.Body.Text("partitionName") };
        _ = r.Body.Raw("data"); // The repeat of a keyed request may be sent before its rows are read.
        var result = await r.WriteAsync(r.Service.Insert, empty, (request, schema, timestamp) =>
        {
            (var columns, request.NumRows) = RowReader.Read(r.Body, schema);
            request.FieldsData.AddRange(columns);
            request.SchemaTimestamp = timestamp;
        });
        return Written(r, "insertCount", result.InsertCnt, "insertIds", result);
    }

    private static async ValueTask<RestAnswer> UpsertAsync(RestRequest r)
    {
        var operations = r.Body.Objects("fieldOps").Select(Operation).ToList();
        var isPartial = r.Body.Flag("partialUpdate") || operations.Exists(o => o.Op != FieldPartialUpdateOp.Types.OpType.Replace);
        var empty = new UpsertRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            PartitionName = r.Body.Text("partitionName"),
            PartialUpdate = isPartial,
            FieldOps = { operations },
        };
        if (r.Body.Has("replaceFilter"))
        {
            empty.ReplaceFilter = r.Body.Text("replaceFilter");
            empty.ExprTemplateValues.Add(TemplateText.Values(r.Body));
        }

        _ = r.Body.Raw("data"); // The repeat of a keyed request may be sent before its rows are read.
        var result = await r.WriteAsync(r.Service.Upsert, empty, (request, schema, timestamp) =>
        {
            (var columns, request.NumRows) = RowReader.Read(r.Body, schema, isPartial, mayBeEmpty: request.HasReplaceFilter);
            request.FieldsData.AddRange(columns);
            request.SchemaTimestamp = timestamp;
        });
        return Written(r, "upsertCount", result.UpsertCnt, "upsertIds", result, empty.HasReplaceFilter);
    }

    private static FieldPartialUpdateOp Operation(JsonMembers json)
    {
        json.SetText("op", json.Text("op").Trim().ToUpperInvariant() is { Length: > 0 } name ? name : "REPLACE");
        var operation = json.RequiredEnum<FieldPartialUpdateOp.Types.OpType>("op");
        return new FieldPartialUpdateOp { FieldName = json.Text("fieldName"), Op = operation };
    }

    /// <summary>By a filter or by keys. Keys beside a filter stay unread, so the request is rejected.</summary>
    private static async ValueTask<RestAnswer> DeleteAsync(RestRequest r)
    {
        var request = new DeleteRequest
        {
            DbName = r.Database, CollectionName = r.Collection, PartitionName = r.Body.Text("partitionName"), Expr = r.Body.Text("filter"),
        };
        if (r.Body.Has("version"))
        {
            request.Version = r.Body.Raw("version").Span is [(byte)'"', ..]
                ? r.Body.Text("version")
                : r.Body.Integer("version").ToString(CultureInfo.InvariantCulture);
        }

        var templates = TemplateText.Values(r.Body);
        MutationResult result;
        if (request.Expr.Length > 0)
        {
            request.ExprTemplateValues.Add(templates);
            result = await r.CallAsync(r.Service.Delete, request);
        }
        else if (r.Body.Has("id"))
        {
            result = await r.WriteAsync(r.Service.Delete, request, (filled, schema, _) =>
            {
                (filled.Expr, var keys) = KeyFilter.Of(r.Body, schema);
                filled.ExprTemplateValues.Add(KeyFilter.Keys, keys);
            });
        }
        else
        {
            throw r.Body.Missing("filter");
        }

        return RestAnswer.Object(json => json.WriteNumber("deleteCount", result.DeleteCnt), json => WriteTrailer(json, result));
    }

    private static RestAnswer Written(
        RestRequest r, string count, long rows, string ids, MutationResult result, bool isReplacement = false) => RestAnswer.Object(
        json =>
        {
            json.WriteNumber(count, rows);
            if (isReplacement || DocumentVersions.CountsSkipped(result))
            {
                json.WriteNumber("deleteCount", result.DeleteCnt);
            }

            if (DocumentVersions.CountsSkipped(result))
            {
                json.WriteNumber("skipCount", DocumentVersions.SkippedIn(result));
            }

            json.WritePropertyName(ids);
            new RowWriter(r.TakesInt64).WriteKeys(json, result.IDs);
        }, json => WriteTrailer(json, result));

    private static void WriteTrailer(Utf8JsonWriter json, MutationResult result)
    {
        json.WriteNumber("cost", 0); // Milvus's cloud has a price there.
        json.WriteString("timestamp", result.Timestamp.ToString(CultureInfo.InvariantCulture)); // JavaScript would round a number.
    }
}
