using System.Diagnostics;
using System.Text.Json;

namespace MiniMilvus.Benchmarks.Features;

internal sealed class RestDriver(FeatureServer server) : Driver("REST", server.Clock)
{
    public override bool Offers(Operation operation) =>
        operation is Search { PageSize: null, Highlights: false } or Query or Write or Delete or ReadAfterWrite or Subscribe or Import;

    public override Task LoadAsync(Workload workload, CollectionSpec collection) => server.LoadAsync(workload, collection);

    protected override async Task<Call> TranslateAsync(Workload workload, Operation operation)
    {
        var name = workload.NameOf(operation.Collection);
        return operation switch
        {
            Search search => Read(search.Hybrid is null ? "entities/search" : "entities/hybrid_search", Body(name, search), "id"),
            Query query => Read("entities/query", Body(name, query), query.Output),
            Write write => Change(write.Kind == WriteKind.Insert ? "entities/insert" : "entities/upsert", Body(name, write)),
            Delete delete => Change("entities/delete", new { collectionName = name, filter = delete.Filter.Text }),
            Subscribe subscribe => await TranslateSubscriptionAsync(workload, subscribe),
            Import import => await TranslateImportAsync(workload, import),
            _ => throw new UnreachableException(),
        };
    }

    private static object Body(string collectionName, Search search)
    {
        var body = new Dictionary<string, object?>
        {
            ["collectionName"] = collectionName,
            ["partitionNames"] = search.Partitions,
            ["filter"] = search.Filter.Text,
            ["exprParams"] = search.Filter.Template is { } ids ? new { ids } : null,
            ["limit"] = search.Limit,
            ["offset"] = search.Offset,
            ["outputFields"] = search.Output,
            ["orderByFields"] = search.Order?.Text,
            ["groupingField"] = search.Group?.Field,
            ["groupSize"] = search.Group?.Size,
            ["strictGroupSize"] = search.Group?.IsStrict,
        };
        if (search.Hybrid is { } second)
        {
            body["search"] = new[] { search.Probe, second }
                .Select(probe => new { annsField = probe.Field, data = new[] { probe.Value }, limit = Search.HybridDepth });
            body["rerank"] = new { strategy = "rrf", @params = new { k = 60 } };
        }
        else
        {
            body["annsField"] = search.Probe.Field;
            body["data"] = search.Values;
            body["params"] = search.Parameters;
        }

        if (search.Reranker is { } reranker)
        {
            var function = new { name = "rerank", type = "Rerank", inputFieldNames = reranker.InputFields, @params = reranker.Parameters };
            body["functionScore"] = new { functions = new[] { function } };
        }

        return body;
    }

    private static object Body(string collectionName, Query query) => new
    {
        collectionName,
        filter = query.Filter.Text,
        limit = query.Limit,
        offset = query.Offset,
        orderByFields = query.Order?.Text,
        outputFields = new[] { query.AllFields ? "*" : query.Output },
    };

    private static object Body(string collectionName, Write write) => new
    {
        collectionName,
        data = FeatureServer.JsonRows(write.Fields, write.Documents),
        partialUpdate = write.Kind == WriteKind.PartialUpsert ? true : (bool?)null,
    };

    private static IEnumerable<long> Column(JsonElement rows, string name) =>
        rows.EnumerateArray().Select(row => row.GetProperty(name).GetInt64());

    private Call Read(string route, object body, string column)
    {
        var json = FeatureServer.Json(body);
        return async () => [.. Column(await server.PostAsync(route, json), column)];
    }

    private Call Change(string route, object body)
    {
        var json = FeatureServer.Json(body);
        return WithoutAnswer(() => server.PostAsync(route, json));
    }

    private async Task<Call> TranslateSubscriptionAsync(Workload workload, Subscribe subscribe)
    {
        var (collectionName, token) = await server.PrepareAsync(workload, subscribe);
        var body = FeatureServer.Json(new { collectionName, from = token ?? "snapshot" });
        return async () =>
        {
            using var timeout = new CancellationTokenSource(server.Http.Timeout);
            using var request = new HttpRequestMessage(HttpMethod.Post, "subscriptions/subscribe") { Content = new ByteArrayContent(body) };
            using var response = await server.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(), bufferSize: 1 << 16);
            var ids = new List<long>();
            while (ids.Count < workload.Rows && await lines.ReadLineAsync(timeout.Token) is { } line)
            {
                if (JsonElement.Parse(line).TryGetProperty("rows", out var rows))
                {
                    ids.AddRange(Column(rows, "id"));
                }
            }

            return [.. ids];
        };
    }

    private async Task<Call> TranslateImportAsync(Workload workload, Import import)
    {
        var collectionName = $"import_{import.Extension}_{workload.Rows}";
        var folder = Directory.CreateDirectory(Path.Combine(server.Process.Folder, "import", collectionName)).FullName;
        ImportFiles.Write(folder, import.Extension, workload.Documents);
        var files = Directory.GetFiles(folder).Select(file => $"{collectionName}/{Path.GetFileName(file)}");
        await server.CreateAsync(collectionName, import.Collection);
        return async () =>
        {
            var created = await server.PostAsync("jobs/import/create", FeatureServer.Json(new { collectionName, files = new[] { files } }));
            await WaitForImportAsync(created.GetProperty("jobId"));
            var rows = await server.Client.GetCollection(collectionName).CountAsync();
            Directory.Delete(folder, recursive: true);
            return [rows];
        };
    }

    private async Task WaitForImportAsync(JsonElement jobId)
    {
        using var timeout = new CancellationTokenSource(TimeSpan.FromMinutes(10));
        while (true)
        {
            var job = await server.PostAsync("jobs/import/describe", FeatureServer.Json(new { jobId }));
            switch (job.GetProperty("state").GetString())
            {
                case "Completed":
                    return;
                case "Failed":
                    throw new InvalidOperationException($"the import failed: {job}");
            }

            await Task.Delay(100, timeout.Token);
        }
    }
}
