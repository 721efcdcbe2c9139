using System.Diagnostics;
using MiniMilvus.Client;

namespace MiniMilvus.Pipeline;

/// <summary>A collection with one row per passage. The rows of a document have its path, its version, and the keys PATH#POSITION.</summary>
internal sealed class DocumentIndex(MilvusCollection collection, Model model)
{
    private const string CommitProperty = "pipeline.commit";
    private readonly Stopwatch _sinceReport = Stopwatch.StartNew();
    private Dictionary<string, string> _versions = []; // By path. It stays current because a collection has one writer.
    private int _embedded;

    public MilvusCollection Collection => collection;

    public Model Model => model;

    /// <summary>Returns the name of the collection. Creating it again changes nothing.</summary>
    public static async Task<string> CreateAsync(MilvusClient client, string alias, Model model)
    {
        FieldSchema[] fields =
        [
            FieldSchema.CreateVarchar("id", 65_535, isPrimaryKey: true), FieldSchema.CreateVarchar("path", 65_535),
            FieldSchema.CreateVarchar("version", 64), FieldSchema.CreateVarchar("text", 65_535),
            FieldSchema.CreateFloatVector("vector", model.Dimensions),
        ];
        var schema = new CollectionSchema { Description = model.Name, Fields = fields };
        var collection = await client.CreateCollectionAsync($"{alias}_{model.Name}", schema, ConsistencyLevel.Strong);
        await collection.CreateIndexAsync("vector", IndexType.AutoIndex, SimilarityMetricType.Cosine);
        return collection.Name;
    }

    /// <summary>Resolves an alias once, so that vectors can never reach the collection of another model.</summary>
    public static async Task<DocumentIndex> OpenAsync(MilvusClient client, string name)
    {
        var description = await client.GetCollection(name).DescribeAsync();
        var model = Model.All.Find(model => model.Name == description.Schema.Description)
            ?? throw new InvalidOperationException($"{name} is not a collection of this pipeline; choose another --alias");
        var index = new DocumentIndex(client.GetCollection(description.CollectionName), model);
        await index.Collection.LoadAsync();
        await index.Collection.WaitForCollectionLoadAsync();
        index._versions = await index.ReadVersionsAsync();
        return index;
    }

    /// <summary>Removals come last, so that a renamed document finds its vectors under the old path.</summary>
    public List<string> ChangedPaths(Dictionary<string, string> wanted) =>
        [.. wanted.Keys.Union(_versions.Keys).Where(path => wanted.GetValueOrDefault(path) != _versions.GetValueOrDefault(path))];

    /// <summary>Replaces a document in one transaction, and embeds only the passages that no row has yet.</summary>
    /// <param name="version">Null removes the document.</param>
    /// <returns>The timestamp of the write.</returns>
    public async Task<ulong> ReplaceAsync(string path, string? version, IReadOnlyList<string> passages)
    {
        Dictionary<string, ReadOnlyMemory<float>> vectors = [];
        var query = new QueryParameters { OutputFields = { "text", "vector" }, FilterTemplates = { ["texts"] = passages } };
        await foreach (var rows in collection.QueryWithIteratorAsync("text in {texts}", parameters: query))
        {
            foreach (var (text, vector) in rows.Column<string>("text").Data.Zip(rows.OfType<FloatVectorFieldData>().Single().Data))
            {
                vectors[text] = vector;
            }
        }

        foreach (var text in passages.Where(text => !vectors.ContainsKey(text)))
        {
            vectors[text] = await model.EmbedAsync(text);
            _embedded++;
        }

        var written = await collection.UpsertAsync(
        [
            FieldData.CreateVarChar("id", [.. passages.Select((_, position) => $"{path}#{position:D5}")]),
            FieldData.CreateVarChar("path", [.. passages.Select(_ => path)]),
            FieldData.CreateVarChar("version", [.. passages.Select(_ => version)]),
            FieldData.CreateVarChar("text", passages),
            FieldData.CreateFloatVector("vector", [.. passages.Select(text => vectors[text])]),
        ], new UpsertParameters { ReplaceFilter = "path == {path}", FilterTemplates = { ["path"] = path } });

        _versions.Remove(path);
        if (version is not null)
        {
            _versions.Add(path, version);
        }

        return written.Timestamp;
    }

    public async Task<(string? Version, List<string> Passages)> ReadAsync(string path)
    {
        var query = new QueryParameters { OutputFields = { "version", "text" }, FilterTemplates = { ["path"] = path } };
        var pages = await collection.QueryWithIteratorAsync("path == {path}", parameters: query).ToListAsync();
        return (pages.FirstOrDefault()?.Column<string>("version").Data[0], [.. pages.SelectMany(rows => rows.Column<string>("text").Data)]);
    }

    public async Task<Dictionary<string, string>> ReadVersionsAsync() =>
        await collection.QueryWithIteratorAsync("id like '%#00000'", parameters: new() { OutputFields = { "path", "version" } })
            .SelectMany(rows => rows.Column<string>("path").Data.Zip(rows.Column<string>("version").Data)).ToDictionaryAsync();

    /// <summary>The last commit that was applied, or an empty string.</summary>
    public async Task<string> ReadCommitAsync() => (await collection.DescribeAsync()).Properties.GetValueOrDefault(CommitProperty, "");

    public Task SaveCommitAsync(string commit) => collection.AlterAsync(new Dictionary<string, string> { [CommitProperty] = commit });

    public void Report(string progress)
    {
        Console.WriteLine($"{collection.Name}: {_versions.Count} documents, {_embedded} passages embedded, {progress}");
        _sinceReport.Restart();
    }

    public void ReportEverySecond(string progress)
    {
        if (_sinceReport.Elapsed.TotalSeconds >= 1)
        {
            Report(progress);
        }
    }
}
