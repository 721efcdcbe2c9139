namespace MiniMilvus.EndToEnd;

public sealed partial class PackageTests
{
    private const string TrimmedProgram = """
        using MiniMilvus.Client;
        using MiniMilvus.Embedded;

        Dictionary<string, string?> settings = new() { ["Woodpecker:ForeignPollIntervalMax"] = "2s", ["MetaType"] = "embedded" };
        await using var db = await EmbeddedMilvus.OpenAsync("data", new() { Settings = settings });
        var notes = db.Client.GetCollection("notes");
        if (args is ["write"])
        {
            Dictionary<string, string> stemmer = new() { ["type"] = "stemmer", ["language"] = "english" };
            Dictionary<string, object> analyzer = new() { ["tokenizer"] = "icu", ["filter"] = new object[] { "lowercase", stemmer } };
            await db.Client.CreateCollectionAsync("notes", new CollectionSchema
            {
                Fields =
                {
                    FieldSchema.Create<long>("id", isPrimaryKey: true), FieldSchema.CreateFloatVector("vector", 2),
                    FieldSchema.CreateVarchar("text", 99, enableAnalyzer: true, analyzerParams: analyzer),
                    FieldSchema.CreateSparseFloatVector("words"),
                },
                Functions = { FunctionSchema.CreateBm25("bm25", "text", "words") },
                EnableDynamicFields = true,
            });
            await notes.CreateIndexAsync("vector", IndexType.Hnsw, SimilarityMetricType.L2);
            await notes.CreateIndexAsync("words", IndexType.SparseInvertedIndex, SimilarityMetricType.Bm25);
            await notes.LoadAsync();
            await InsertAsync(1, "Foxes of the café in 北京");
            await notes.FlushAsync();
            await InsertAsync(2, "Bread");
        }

        await notes.WaitForCollectionLoadAsync();
        var parameters = new SearchParameters { ConsistencyLevel = ConsistencyLevel.Strong, OutputFields = { "text", "$meta" } };
        var byVector = await notes.SearchAsync<float>("vector", [new[] { 2f, 0f }], SimilarityMetricType.L2, 1, parameters);
        Console.WriteLine(byVector.Field<string>("$meta").Data.Single());
        Console.WriteLine((await notes.SearchAsync("words", ["fox"], 2, parameters)).Ids.LongIds!.Single());
        Console.WriteLine((await notes.DescribeAsync()).Schema.Fields[2].AnalyzerParams!["tokenizer"]);
        try
        {
            await db.Client.GetCollection("absent").DescribeAsync();
        }
        catch (MilvusException)
        {
            Console.WriteLine("rejected");
        }

        Task InsertAsync(long id, string text) => notes.InsertAsync(
        [
            FieldData.Create<long>("id", [id]), FieldData.CreateFloatVector("vector", [new[] { id, 0f }]),
            FieldData.CreateVarChar("text", [text]), FieldData.CreateArray<long>("pages", [[id, 3]], isDynamic: true),
        ]);
        """;

    [Fact(Explicit = true)]
    public async Task Trimmed_program_writes_searches_and_reopens_an_embedded_database()
    {
        using var folder = new DataFolder();
        var sample = Directory.CreateDirectory(Path.Combine(folder.Path, "sample")).FullName;
        await File.WriteAllTextAsync(Path.Combine(sample, "Program.cs"), TrimmedProgram);
        await File.WriteAllTextAsync(
            Path.Combine(sample, "Sample.csproj"), Project(Path.Combine(folder.Path, "cache"), "MiniMilvus.Embedded"));

        var warnings = await PackageFolder.DotnetAsync(
            sample, "publish", "-o", "out", "-v", "quiet", "-p:PublishTrimmed=true", "-p:TrimmerSingleWarn=false",
            "-p:UseSharedCompilation=false");

        Assert.DoesNotMatch(@"IL\d{4}: MiniMilvus\.", warnings);
        foreach (var step in new[] { "write", "reopen" })
        {
            var (code, output) = await Tools.RunAsync(TimeSpan.FromMinutes(2), Path.Combine(sample, "out/Sample"), [step], sample);
            Assert.True(code == 0, output);
            Assert.Equal(["""{"pages":[2,3]}""", "1", "icu", "rejected"], output.Trim().Split('\n'));
        }
    }
}
