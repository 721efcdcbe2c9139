using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using MiniMilvus.Host.Tests.Subscriptions;

namespace MiniMilvus.Host.Tests.Keys;

/// <summary>A collection whose rows are written as "KEY:OWNER:V", such as "1:a:7". The owner is a tenant or a document.</summary>
internal sealed class KeyedCollection(SubscriptionServer server, string name)
{
    public string KeyType { get; init; } = "Int64";

    public int Shards { get; init; } = 2;

    public bool HasTenants { get; init; }

    public bool IsAutoId { get; init; }

    public string Name => name;

    public static void AssertOk(JsonElement answer) => Assert.True(answer.GetProperty("code").GetInt32() == 0, answer.GetRawText());

    public static void AssertRejected(string reason, JsonElement answer)
    {
        Assert.Equal(1100, answer.GetProperty("code").GetInt32());
        Assert.Contains(reason, answer.GetProperty("message").GetString(), StringComparison.Ordinal);
    }

    public async Task<KeyedCollection> CreateAsync(bool loads = true, params string[] partitions)
    {
        var length = new { max_length = 64 };
        object[] fields =
        [
            new { fieldName = "id", dataType = KeyType, isPrimary = true, autoID = IsAutoId, elementTypeParams = length },
            new { fieldName = "owner", dataType = "VarChar", isPartitionKey = HasTenants, elementTypeParams = length },
            new { fieldName = "v", dataType = "Int64" },
            new { fieldName = "vector", dataType = "FloatVector", elementTypeParams = new { dim = 2 } },
        ];
        AssertOk(await AskAsync("collections/create", new { schema = new { fields }, @params = new { shardsNum = Shards } }));
        AssertOk(await AskAsync("indexes/create", new { indexParams = new[] { new { fieldName = "vector", metricType = "L2" } } }));
        foreach (var partitionName in partitions)
        {
            AssertOk(await AskAsync("partitions/create", new { partitionName }));
        }

        if (loads)
        {
            await LoadAsync();
        }

        return this;
    }

    public async Task LoadAsync()
    {
        AssertOk(await AskAsync("collections/load", new { }));
        await server.LoadedAsync(name);
    }

    public async Task<JsonElement> AskAsync(string route, object members, string? key = null, string login = SubscriptionServer.Root)
    {
        var body = JsonSerializer.SerializeToNode(members)!.AsObject();
        body["collectionName"] = JsonValue.Create(name);
        using var response = await server.SendAsync(route, body, login, key);
        return JsonElement.Parse(await response.Content.ReadAsStringAsync());
    }

    public Task<JsonElement> InsertAsync(string rows, string partitionName = "") =>
        AskAsync("entities/insert", new { data = Parse(rows), partitionName });

    public Task<JsonElement> UpsertAsync(string rows, string partitionName = "") =>
        AskAsync("entities/upsert", new { data = Parse(rows), partitionName });

    public Task<JsonElement> UpdateAsync(string rows) => AskAsync("entities/upsert", new { data = Parse(rows), partialUpdate = true });

    public async Task SetAsync(string property, string value) => AssertOk(
        await AskAsync("collections/alter_properties", new { properties = new Dictionary<string, string> { [property] = value } }));

    public async Task AddFieldAsync(string fieldName, string dataType, object? defaultValue) =>
        AssertOk(await AskAsync("collections/fields/add", new { schema = new { fieldName, dataType, nullable = true, defaultValue } }));

    public Task<JsonElement> DeleteAsync(string filter) => AskAsync("entities/delete", new { filter });

    public Task<JsonElement> ReplaceAsync(
        string owner, string rows, string partitionName = "", string? key = null, string login = SubscriptionServer.Root) =>
        AskAsync("entities/upsert",
            new { data = Parse(rows), partitionName, replaceFilter = "owner == {owner}", exprParams = new { owner } }, key, login);

    public Task AddDuplicatesAsync(string rows) => server.Milvus.AddDuplicatesAsync(name, Parse(rows));

    /// <returns>The reason for its failure, or null.</returns>
    public async Task<string?> ImportAsync(string partitionName, params string[] files)
    {
        var names = files.Select((_, index) => $"{name}-{index}.json").ToList();
        foreach (var (file, rows) in names.Zip(files))
        {
            await File.WriteAllTextAsync(Path.Combine(server.Folder, "import", file), JsonSerializer.Serialize(Parse(rows)));
        }

        var job = await server.PostAsync(
            "jobs/import/create", new { collectionName = name, partitionName, files = names.Select(file => new[] { file }) });
        var progress = default(JsonElement);
        await SubscriptionServer.UntilAsync(async () =>
        {
            progress = await server.PostAsync("jobs/import/describe", job);
            return progress.GetProperty("state").GetString() is "Completed" or "Failed";
        });
        return progress.GetProperty("state").GetString() == "Failed" ? progress.GetProperty("reason").GetString() : null;
    }

    public async Task<long> CountAsync(params string[] partitionNames) =>
        (await QueryAsync(["count(*)"], partitionNames))[0].GetProperty("count(*)").GetInt64();

    /// <summary>The rows in key order. A query hides the duplicates in a partition, so this also checks the count.</summary>
    public async Task<string> RowsAsync(params string[] partitionNames)
    {
        var rows = await QueryAsync(["id", "owner", "v"], partitionNames);
        Assert.Equal(rows.Count, await CountAsync(partitionNames));
        return string.Join(' ', rows.Select(row => $"{row.GetProperty("id")}:{row.GetProperty("owner")}:{row.GetProperty("v")}"));
    }

    private async Task<List<JsonElement>> QueryAsync(string[] outputFields, string[] partitionNames)
    {
        var limit = outputFields is ["count(*)"] ? 0 : 1000;
        var answer = await AskAsync("entities/query", new { outputFields, partitionNames, limit, consistencyLevel = "Strong" });
        AssertOk(answer);
        return [.. answer.GetProperty("data").EnumerateArray()];
    }

    public List<object> Parse(string rows) =>
    [
        .. rows.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(row => row.Split(':')).Select(parts => new
        {
            id = KeyType == "Int64" ? (object)long.Parse(parts[0], CultureInfo.InvariantCulture) : parts[0],
            owner = parts[1],
            v = int.Parse(parts[2], CultureInfo.InvariantCulture),
            vector = new[] { 1, 2 },
        }),
    ];
}
