namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class SearchTests(Database db)
{
    [Theory]
    [InlineData(null, null, "AUTOINDEX", 1, 0.6, -1)]
    [InlineData(DistanceFunction.CosineSimilarity, IndexKind.Dynamic, "AUTOINDEX", 1, 0.6, -1)]
    [InlineData(DistanceFunction.CosineDistance, IndexKind.Hnsw, "HNSW", 0, 0.4, 2)]
    [InlineData(DistanceFunction.DotProductSimilarity, IndexKind.Flat, "FLAT", 8, 6, -10)]
    [InlineData(DistanceFunction.NegativeDotProductSimilarity, IndexKind.IvfFlat, "IVF_FLAT", -8, -6, 10)]
    [InlineData(DistanceFunction.EuclideanDistance, IndexKind.DiskAnn, "DISKANN", 2, 4.1231, 7)]
    [InlineData(DistanceFunction.EuclideanSquaredDistance, IndexKind.Hnsw, "HNSW", 4, 17, 49)]
    public async Task Scores_and_threshold_are_in_the_units_of_the_distance_function(
        string? function, string? indexKind, string indexType, double best, double middle, double worst)
    {
        Point[] records = [new() { Id = 3, Vector = [-5, 0] }, new() { Id = 1, Vector = [4, 0] }, new() { Id = 2, Vector = [3, 4] }];
        var points = await db.CreateAsync<int, Point>(records, With(function, indexKind));
        float[] query = [2, 0];

        var hits = await points.SearchAsync(query, 3).ToListAsync();
        Assert.Equal([1, 2, 3], hits.Select(h => h.Record.Id));
        Assert.Equal([best, middle, worst], hits.Select(h => h.Score!.Value), (a, b) => Math.Abs(a - b) < 0.001);
        var passing = await points.SearchAsync(query, 3, new() { ScoreThreshold = hits[1].Score }).ToListAsync();
        Assert.Equal([1, 2], passing.Select(h => h.Record.Id));
        Assert.Equal(indexType, (await db.Client.GetCollection(points.Name).DescribeIndexAsync()).Single().Params["index_type"]);
    }

    [Fact]
    public async Task Search_applies_filter_then_skip_then_top()
    {
        var notes = await db.CreateAsync<long, Note>(Enumerable.Range(1, 9).Select(id => Note.At(id, year: id % 2)));

        Assert.Equal([3, 5], await notes.SearchAsync(Note.Origin, 2, new() { Skip = 1, Filter = n => n.Year == 1 }).IdsAsync());
        Assert.Empty(await notes.SearchAsync(Note.Origin, 2, new() { Filter = n => n.Year == 7, IncludeVectors = true }).IdsAsync());
        Assert.Empty(await notes.SearchAsync(Note.Origin, 2, new() { Filter = n => false }).IdsAsync());
        Assert.True((await notes.SearchAsync(Note.Origin, 1).SingleAsync()).Record.Vector.IsEmpty);
    }

    [Fact]
    public async Task Index_with_another_metric_fails_the_search()
    {
        var points = await db.CreateAsync<int, Point>([new() { Vector = [1, 0] }], With(DistanceFunction.EuclideanDistance));
        var cosine = new MilvusCollection<int, Point>(db.Client, points.Name, With(DistanceFunction.CosineSimilarity));

        Assert.Contains("metric", (await cosine.SearchAsync(new float[] { 1, 0 }, 1).ThrowsAsync<VectorStoreException>()).Message);
    }

    [Fact]
    public async Task Invalid_search_is_rejected()
    {
        var notes = db.Store.GetCollection<long, Note>("unused");
        await notes.SearchAsync(Note.Origin, 0).ThrowsAsync<ArgumentOutOfRangeException>();
        await notes.SearchAsync(Note.Origin, 16_384, new() { Skip = 1 }).ThrowsAsync<NotSupportedException>();
        await notes.SearchAsync(new float[3], 1).ThrowsAsync<ArgumentException>();
        await notes.SearchAsync("text without a generator", 1).ThrowsAsync<NotSupportedException>();
    }

    [Fact]
    public async Task Hybrid_search_fuses_the_ranks_of_vector_and_keywords()
    {
        var notes = await db.CreateAsync<long, Note>([Note.At(1, "cat", 1), Note.At(2, null, 2), Note.At(3, "Red fox", 3)]);

        var hits = await notes.HybridSearchAsync(Note.Origin, ["wolf", "fox"], 3, new() { IncludeVectors = true }).ToListAsync();
        Assert.Equal([3, 1, 2], hits.Select(h => h.Record.Id));
        Assert.Equal((1 / 63.0) + (1 / 61.0), hits[0].Score!.Value, 1e-6);
        Assert.Equal([3, 0], hits[0].Record.Vector.ToArray());
        Assert.Equal([3], await notes.HybridSearchAsync(Note.Origin, ["fox"], 1).IdsAsync());
        Assert.Equal([1], await notes.HybridSearchAsync(Note.Origin, ["fox"], 1, new() { Skip = 1 }).IdsAsync());
        Assert.Equal([3], await notes.HybridSearchAsync(Note.Origin, ["fox"], 3, new() { ScoreThreshold = 0.02 }).IdsAsync());
        Assert.Equal([2], await notes.HybridSearchAsync(Note.Origin, ["fox"], 3, new() { Filter = n => n.Year == 2 }).IdsAsync());
        Assert.Equal([1, 2, 3], await notes.HybridSearchAsync(Note.Origin, [], 3).IdsAsync());
    }

    [Theory]
    [InlineData(50)]
    [InlineData(70)]
    public async Task Pages_of_a_hybrid_search_return_each_record_once(int top)
    {
        // The nearer a note is, the longer its text, so the two searches rank in opposite orders.
        var all = Enumerable.Range(1, 450).Select(i => Note.At(i, "fox" + string.Concat(Enumerable.Repeat(" x", 450 - i)), i)).ToList();
        var notes = await db.CreateAsync<long, Note>([.. all]);
        var found = new List<long>();
        for (var skip = 0; skip < all.Count + top; skip += top)
        {
            found.AddRange(await notes.HybridSearchAsync(Note.Origin, ["fox"], top, new() { Skip = skip }).IdsAsync());
        }

        Assert.Equal(all.Select(note => note.Id), found.Order());
    }

    [Fact]
    public async Task Hybrid_search_uses_the_chosen_text_property_and_the_analyzer_of_the_store()
    {
        var store = new MilvusVectorStore(db.Client, new() { AnalyzerParams = new Dictionary<string, object> { ["type"] = "english" } });
        var articles = store.GetCollection<int, Article>(db.NewName());
        await articles.EnsureCollectionExistsAsync();
        await articles.UpsertAsync([new() { Id = 1, Title = "foxes", Body = "cats" }, new() { Id = 2, Title = "cats", Body = "foxes" }]);

        Assert.Equal(1, (await Search(new() { AdditionalProperty = a => a.Title, ScoreThreshold = 0.02 }).SingleAsync()).Record.Id);
        Assert.Equal(2, (await Search(new() { AdditionalProperty = a => a.Body, ScoreThreshold = 0.02 }).SingleAsync()).Record.Id);
        await Search(new()).ThrowsAsync<InvalidOperationException>();

        IAsyncEnumerable<VectorSearchResult<Article>> Search(HybridSearchOptions<Article> options) =>
            articles.HybridSearchAsync(new float[] { 1, 0 }, ["fox"], 2, options);
    }

    private static MilvusCollectionOptions With(string? function, string? indexKind = null)
    {
        var vector = new VectorStoreVectorProperty("Vector", typeof(float[]), 2) { DistanceFunction = function, IndexKind = indexKind };
        return new() { Definition = new() { Properties = [vector] } };
    }

    private sealed class Point
    {
        [VectorStoreKey]
        public int Id { get; set; }

        public float[] Vector { get; set; } = [];
    }

    private sealed class Article
    {
        [VectorStoreKey]
        public int Id { get; set; }

        [VectorStoreData(IsFullTextIndexed = true)]
        public required string Title { get; init; }

        [VectorStoreData(IsFullTextIndexed = true)]
        public required string Body { get; init; }

        [VectorStoreVector(2)]
        public ReadOnlyMemory<Half>? Vector { get; set; } = new[] { Half.One, Half.Zero };
    }
}
