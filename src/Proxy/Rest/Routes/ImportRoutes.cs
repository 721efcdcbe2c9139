using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using MiniMilvus.Contracts.Wire.Milvus;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Core.Time;
using MiniMilvus.Proxy.Grpc;
using MiniMilvus.Proxy.Import;
using ImportState = MiniMilvus.Core.Catalog.ImportState;

namespace MiniMilvus.Proxy.Rest.Routes;

/// <summary>Jobs that import files.</summary>
internal static class ImportRoutes
{
    public static (string Route, RestHandler Handler)[] All { get; } =
    [
        ("jobs/import/create", CreateAsync),
        ("jobs/import/list", ListAsync),
        ("jobs/import/get_progress", DescribeAsync),
        ("jobs/import/describe", DescribeAsync),
    ];

    private static async ValueTask<RestAnswer> CreateAsync(RestRequest r)
    {
        var groups = Groups(r.Body).ToList();
        var request = new ImportRequest
        {
            DbName = r.Database,
            CollectionName = r.Collection,
            PartitionName = r.Body.Text("partitionName"),
        };
        request.Files.AddRange(groups.SelectMany(g => g));
        request.Options.AddRange(r.Body.Pairs("options", MemberNames.ImportOptions));
        var created = await r.CallAsync((sent, call) => r.Service.ImportAsync(sent, groups, call), request, nameof(r.Service.Import));
        return RestAnswer.Object(json => json.WriteString("jobId", Text(created.Tasks[0])));
    }

    /// <summary>A list of lists; a path that stands alone is one by itself.</summary>
    private static IEnumerable<ImmutableArray<string>> Groups(JsonMembers body)
    {
        if (!body.Has("files"))
        {
            throw body.Missing("files");
        }

        foreach (var item in body.Items("files"))
        {
            var reader = JsonText.Begin(item.Span);
            if (reader.TokenType == JsonTokenType.String)
            {
                yield return [reader.GetString()!];
                continue;
            }

            var paths = ImmutableArray.CreateBuilder<string>();
            while (reader.TokenType == JsonTokenType.StartArray && reader.Read() && reader.TokenType == JsonTokenType.String)
            {
                paths.Add(reader.GetString()!);
                while (reader.Read() && reader.TokenType == JsonTokenType.String)
                {
                    paths.Add(reader.GetString()!);
                }
            }

            yield return reader.TokenType == JsonTokenType.EndArray
                ? paths.ToImmutable()
                : throw body.Unexpected("files", "lists of paths, such as [[\"books.parquet\"]]");
        }
    }

    private static async ValueTask<RestAnswer> DescribeAsync(RestRequest r)
    {
        var text = r.Body.Has("jobId") ? JsonText.TextOf(r.Body.Raw("jobId").Span) : throw r.Body.Missing("jobId");
        if (!long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
        {
            throw r.Body.Unexpected("jobId", "the id returned by jobs/import/create");
        }

        await r.CallAsync(r.Service.GetImportState, new GetImportStateRequest { Task = id });
        var (import, collection) = await r.Service.FindImportAsync(id, r.Aborted);
        return RestAnswer.Object(json =>
        {
            json.WriteString("jobId", Text(import.Id));
            json.WriteString("collectionName", collection.Name);
            WriteState(json, import, ImportHandler.ProgressOf(import));
            json.WriteNumber("importedRows", import.State == ImportState.Failed ? 0 : import.Files.Sum(f => f.Rows));
            json.WriteNumber("totalRows", import.Files.Sum(f => f.Rows));
            json.WriteNumber("fileSize", import.Files.Sum(f => f.Bytes));
            WriteNames(json, "skippedColumns", ImportHandler.SkippedColumnsOf(import.Files));
            WriteNames(json, "unfilledFields", ImportHandler.UnfilledFieldsOf(import.Files));
            json.WriteStartArray("details");
            foreach (var file in import.Files)
            {
                json.WriteStartObject();
                json.WriteString("fileName", string.Join(',', file.Paths));
                json.WriteNumber("fileSize", file.Bytes);
                WriteState(json, import, ImportHandler.ProgressOf(import, file));
                json.WriteNumber("importedRows", import.State == ImportState.Failed ? 0 : file.Rows);
                json.WriteNumber("totalRows", file.Rows);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private static async ValueTask<RestAnswer> ListAsync(RestRequest r)
    {
        var request = new ListImportTasksRequest { DbName = r.Database, CollectionName = r.Body.Text("collectionName") };
        r.Body.Accept("pageSize"); // pymilvus always asks for pages. As in Milvus, the first one has every job.
        var isFirstPage = r.Body.Integer("currentPage") <= 1;
        var found = await r.CallAsync(r.Service.ListImportTasks, request);
        if (!isFirstPage)
        {
            found.Tasks.Clear();
        }

        return RestAnswer.Object(json =>
        {
            json.WriteStartArray("records");
            foreach (var job in found.Tasks)
            {
                var infos = job.Infos.ToDictionary(i => i.Key, i => i.Value);
                json.WriteStartObject();
                json.WriteString("jobId", Text(job.Id));
                json.WriteString("collectionName", infos["collection"]);
                json.WriteString("state", job.State switch
                {
                    Contracts.Wire.Common.ImportState.ImportPending => nameof(ImportState.Pending),
                    Contracts.Wire.Common.ImportState.ImportStarted => nameof(ImportState.Importing),
                    Contracts.Wire.Common.ImportState.ImportCompleted => nameof(ImportState.Completed),
                    _ => nameof(ImportState.Failed),
                });
                json.WriteNumber("progress", int.Parse(infos["progress_percent"], CultureInfo.InvariantCulture));
                if (infos.TryGetValue("failed_reason", out var reason))
                {
                    json.WriteString("reason", reason);
                }

                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    private static void WriteNames(Utf8JsonWriter json, string member, List<string> names)
    {
        if (names.Count > 0)
        {
            json.WriteStartArray(member);
            names.ForEach(json.WriteStringValue);
            json.WriteEndArray();
        }
    }

    private static void WriteState(Utf8JsonWriter json, ImportRecord import, int progress)
    {
        json.WriteString("state", import.State.ToString());
        json.WriteNumber("progress", progress);
        json.WriteString("completeTime", import.EndedAt == Timestamp.Zero ? "" : DateTimeOffset
            .FromUnixTimeMilliseconds(import.EndedAt.UnixMilliseconds).ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture));
        if (import.Reason.Length > 0)
        {
            json.WriteString("reason", import.Reason);
        }
        else if (ImportHandler.WaitOf(import) is { } wait)
        {
            json.WriteString("reason", $"waiting for {wait}");
        }
    }

    private static string Text(long id) => id.ToString(CultureInfo.InvariantCulture);
}
