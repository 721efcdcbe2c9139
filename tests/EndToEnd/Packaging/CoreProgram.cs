// PackageTests builds this program on MiniMilvus.Embedded.Core. Each argument is a step, which prints its result or its error.
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.VectorData;
using MiniMilvus.Client;
using MiniMilvus.Core.Errors;
using MiniMilvus.Embedded;
using MiniMilvus.VectorData;
using Wire = MiniMilvus.Contracts.Wire.Milvus;

foreach (var step in args)
{
    try
    {
        Console.WriteLine($"{step} = {await RunAsync(step)}");
    }
    catch (Exception e) when (e is MilvusException or MiniMilvusException)
    {
        Console.WriteLine($"{step} = {e.Message}");
    }
}

static async Task<string> RunAsync(string step)
{
    var settings = (File.Exists($"{step}.settings") ? await File.ReadAllLinesAsync($"{step}.settings") : [])
        .Select(line => line.Split('=')).ToDictionary(parts => parts[0], string? (parts) => parts[1]);
    await using var db = await EmbeddedMilvus.OpenAsync(step == "write" ? "search" : step.Split(':')[^1], new() { Settings = settings });
    var client = db.Client;
    return await (step switch
    {
        "write" or "s3" or "etcd" => WriteAsync(client, null, "strasse"),
        "search" => SearchAsync(client.GetCollection("notes")),
        "provider" => UseProviderAsync(client),
        "english" => WriteAsync(client, new() { ["type"] = step }, "fox"),
        "chinese" => WriteAsync(client, new() { ["type"] = step }, "北京"),
        "icu" => WriteAsync(client, new() { ["tokenizer"] = step }, "北京"),
        "stop" or "asciifolding" => WriteAsync(client, new() { ["tokenizer"] = "standard", ["filter"] = new[] { step } }, "foxes"),
        "geometry" or "added-geometry" => LocateAsync(client, isAdded: step != "geometry"),
        "parquet" => ImportAsync(client),
        _ => Task.FromResult("opened"),
    });
}

static Task<MilvusCollection> CreateAsync(MilvusClient client, params FieldSchema[] fields) => client.CreateCollectionAsync(
    "notes", [FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", 2), .. fields]);

static async Task FillAsync(MilvusCollection notes, FieldData column)
{
    await notes.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.Ip);
    await notes.LoadAsync();
    await notes.InsertAsync(
        [FieldData.Create<long>("id", [1, 2]), FieldData.CreateFloatVector("vector", [new[] { 1f, 0f }, new[] { 0f, 1f }]), column]);
    await notes.FlushAsync();
}

static async Task<string> WriteAsync(MilvusClient client, Dictionary<string, object>? analyzer, string query)
{
    var notes = await client.CreateCollectionAsync("notes", new CollectionSchema
    {
        Fields =
        {
            FieldSchema.Create<long>("id", isPrimaryKey: true),
            FieldSchema.CreateFloatVector("vector", 2),
            FieldSchema.CreateVarchar("text", 100, enableAnalyzer: true, analyzerParams: analyzer, enableMatch: true),
            FieldSchema.CreateSparseFloatVector("words"),
        },
        Functions = { FunctionSchema.CreateBm25("bm25", "text", "words") },
    });
    await notes.CreateIndexAsync("words", IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25);
    await notes.CreateIndexAsync("id", IndexType.Inverted);
    await FillAsync(notes, FieldData.CreateVarChar("text", ["foxes Straße Cafe\u0301 我爱北京", "bread"]));
    return Ids(await notes.SearchAsync("words", [query], 2));
}

static async Task<string> SearchAsync(MilvusCollection notes)
{
    ReadOnlyMemory<float>[] vectors = [new[] { 0f, 1f }];
    var vector = await notes.SearchAsync("vector", vectors, SimilarityMetricType.Ip, 1, new() { Expression = "id > 0" });
    var filter = "text_match(text, 'CAFÉ') and phrase_match(text, '北京')";
    var text = await notes.SearchAsync("words", ["ＳＴＲＡＳＳＥ"], 2, new() { Expression = filter });
    var hybrid = await notes.HybridSearchAsync(
        [new TextAnnSearchRequest("words", ["café"], 2), new VectorAnnSearchRequest<float>("vector", vectors, SimilarityMetricType.Ip, 2)],
        new RrfReranker(), 2);
    return $"vector {Ids(vector)}, text {Ids(text)}, hybrid {Ids(hybrid)}";
}

static async Task<string> LocateAsync(MilvusClient client, bool isAdded)
{
    var field = FieldSchema.CreateGeometry("place", nullable: true, defaultValue: "POINT (0 0)");
    var notes = await CreateAsync(client, isAdded ? [] : [field]);
    await (isAdded ? notes.AddFieldAsync(field) : Task.CompletedTask);
    await FillAsync(notes, FieldData.CreateGeometry("place", ["POINT (1 1)", "POINT (2 2)"]));
    return Ids(await notes.SearchAsync<float>(
        "vector", [new[] { 0f, 1f }], SimilarityMetricType.Ip, 2, new() { Expression = "st_equals(place, 'POINT (1 1)')" }));
}

static async Task<string> ImportAsync(MilvusClient client)
{
    await CreateAsync(client);
    await Service(client).ImportAsync(new() { CollectionName = "notes", Files = { "absent.parquet" } });
    return "importing absent.parquet";

    // The client has no method for imports.
    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Service")]
    static extern Wire.MilvusService.MilvusServiceClient Service(MilvusClient client);
}

[DynamicDependency(DynamicallyAccessedMemberTypes.All, typeof(Note))]
static async Task<string> UseProviderAsync(MilvusClient client)
{
    var notes = new MilvusVectorStore(client).GetCollection<int, Note>("notes");
    await notes.EnsureCollectionExistsAsync();
    await notes.UpsertAsync([new Note { Id = 1, Text = "bread", Vector = [1, 0] }, new Note { Id = 2, Text = "fox", Vector = [0, 1] }]);
    return (await ((IKeywordHybridSearchable<Note>)notes).HybridSearchAsync(new[] { 1f, 0f }, ["fox"], 2).FirstAsync()).Record.Text;
}

static string Ids(SearchResults results) => string.Join(' ', results.Ids.LongIds ?? []);

internal sealed class Note
{
    [VectorStoreKey]
    public int Id { get; set; }

    [VectorStoreData(IsFullTextIndexed = true)]
    public string Text { get; set; } = "";

    [VectorStoreVector(2)]
    public float[] Vector { get; set; } = [];
}
