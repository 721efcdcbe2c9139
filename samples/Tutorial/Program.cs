using MiniMilvus.Client;

// Steps 2 to 6 of docs/tutorial.md. With the argument "search", it only repeats the hybrid search (step 7).
using var client = MilvusClient.FromEnvironment(Environment.GetEnvironmentVariable("MILVUS_ADDRESS") ?? "127.0.0.1:19530");
var passages = client.GetCollection("tutorial");

if (args is not ["search"])
{
    // 2. Create a collection.
    var schema = new CollectionSchema
    {
        Fields =
        {
            FieldSchema.CreateVarchar("id", maxLength: 100, isPrimaryKey: true),
            FieldSchema.CreateVarchar("text", maxLength: 2000, enableAnalyzer: true),
            FieldSchema.CreateJson("metadata"),
            FieldSchema.CreateFloatVector("embedding", dimension: 3),
            FieldSchema.CreateSparseFloatVector("keywords"),
        },
        Functions = { FunctionSchema.CreateBm25("bm25", "text", "keywords") },
    };
    await client.DropCollectionAsync(passages.Name);
    await client.CreateCollectionAsync(passages.Name, schema, ConsistencyLevel.Strong);
    await passages.CreateIndexAsync("embedding", IndexType.AutoIndex, SimilarityMetricType.Cosine);
    await passages.CreateIndexAsync("keywords", IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25);
    await passages.LoadAsync();
    await passages.WaitForCollectionLoadAsync();

    // 3. Insert rows.
    await passages.InsertAsync(Columns(
        ("kettle-1", "Descale the kettle monthly.", """{"product": "kettle"}""", [0.9f, 0.1f, 0]),
        ("kettle-2", "Error E4 means limescale.", """{"product": "kettle"}""", [0.6f, 0.8f, 0]),
        ("oven-1", "Wipe the oven after use.", """{"product": "oven"}""", [1, 0, 0]),
        ("oven-2", "Error E7 means a broken fan.", """{"product": "oven"}""", [0, 0.9f, 0.1f])));

    // 4. Search with a filter.
    ReadOnlyMemory<float> cleaning = new float[] { 1, 0, 0 };
    var parameters = new SearchParameters { Expression = "metadata['product'] == 'kettle'", OutputFields = { "text" } };
    Print("filtered", await passages.SearchAsync("embedding", [cleaning], SimilarityMetricType.Cosine, limit: 1, parameters));

    // 5. Run a hybrid search.
    await SearchAsync();

    // 6. Replace a document.
    await passages.UpsertAsync(Columns(
        ("kettle-1", "Descale the kettle weekly.", """{"product": "kettle"}""", [0.9f, 0.1f, 0]),
        ("kettle-2", "Error E4 means a dirty filter.", """{"product": "kettle"}""", [0.5f, 0.8f, 0])));
}

await SearchAsync();

async Task SearchAsync()
{
    ReadOnlyMemory<float> faults = new float[] { 0, 1, 0 };
    AnnSearchRequest[] searches =
    [
        new VectorAnnSearchRequest<float>("embedding", [faults], SimilarityMetricType.Cosine, limit: 10),
        new TextAnnSearchRequest("keywords", ["E4"], limit: 10),
    ];
    Print("hybrid", await passages.HybridSearchAsync(searches, new RrfReranker(), limit: 2, new() { OutputFields = { "text" } }));
}

static void Print(string label, SearchResults hits) => Console.WriteLine($"{label}: {string.Join(" | ", hits.Field<string>("text").Data)}");

// The client sends rows as columns.
static FieldData[] Columns(params (string Id, string Text, string Metadata, float[] Embedding)[] rows) =>
[
    FieldData.CreateVarChar("id", [.. rows.Select(row => row.Id)]),
    FieldData.CreateVarChar("text", [.. rows.Select(row => row.Text)]),
    FieldData.CreateJson("metadata", [.. rows.Select(row => row.Metadata)]),
    FieldData.CreateFloatVector("embedding", [.. rows.Select(row => row.Embedding)]),
];
