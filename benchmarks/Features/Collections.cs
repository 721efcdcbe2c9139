namespace MiniMilvus.Benchmarks.Features;

/// <summary>The collections of the benchmark. Each is loaded when a feature first needs it.</summary>
internal static class Collections
{
    private static readonly object s_string = new { max_length = 8_000 };
    private static readonly Field s_id = new("id", "Int64", d => d.Id) { IsPrimary = true };
    private static readonly Field s_number = s_id with { IsPrimary = false };
    private static readonly Field s_key = new("key", "VarChar", d => d.Key, s_string) { IsPrimary = true };
    private static readonly Field s_version = new("version", "Int64", d => d.Version);
    private static readonly Field s_graph = Vector("FloatVector", "AUTOINDEX", vector => vector);
    private static readonly Field s_tinyVector = Vector("FloatVector", "FLAT", vector => vector[..4], dimension: 4);
    private static readonly Field s_wideVector = Vector("FloatVector", "FLAT", vector => vector, Workload.WideDimension);
    private static readonly Field s_words = new("words", "SparseFloatVector", null) { Index = "SPARSE_INVERTED_INDEX", Metric = "BM25" };
    private static readonly Field s_meta = new("meta", "JSON", d => new { path = d.Path, page = d.Page, year = d.Year, tags = d.Tags });

    public static CollectionSpec Graph { get; } = new("graph", s_id, s_graph);

    /// <summary>A RAG collection, flushed and indexed.</summary>
    public static CollectionSpec Docs { get; } = new(
        "docs", s_id, s_graph, Analyzed(new { type = "standard" }, enableMatch: true), s_words, s_meta, s_version,
        new("file", "Int64", d => d.File),
        new("source", "VarChar", d => d.Source, s_string),
        new("path", "VarChar", d => d.Path, s_string),
        new("title", "VarChar", d => d.Title, s_string),
        new("time", "Int64", d => d.Time),
        new("tags", "Array", d => d.Tags, new { max_capacity = 8, max_length = 8 }),
        new("year", Field.Dynamic, d => d.Year))
    { IsInProvider = true };

    /// <summary>Takes the upserts and deletes. They leave the values that reads check unchanged.</summary>
    public static CollectionSpec Changed { get; } = Docs with { Name = "changed" };

    public static CollectionSpec Expiring { get; } = Graph with { Name = "expiring", TtlSeconds = 86_400 };

    public static CollectionSpec Flat { get; } = new("flat", s_id, s_graph with { Index = "FLAT" });

    public static CollectionSpec Ivf { get; } = new("ivf", s_id, s_graph with { Index = "IVF_FLAT" });

    public static CollectionSpec Float16 { get; } = new("float16", s_id, Vector("Float16Vector", "AUTOINDEX", ToHalves));

    public static CollectionSpec Int8 { get; } = new("int8", s_id, Vector("Int8Vector", "HNSW", ToInt8));

    public static CollectionSpec Binary { get; } =
        new("binary", s_id, Vector("BinaryVector", "BIN_FLAT", ToBits) with { Metric = "HAMMING" });

    public static CollectionSpec Sparse { get; } =
        new("sparse", s_id, s_words with { Name = "vector", Value = d => d.SparseVector(), Metric = "IP" });

    /// <summary>One row per file, with the vectors of its chunks.</summary>
    public static CollectionSpec Structs { get; } = new(
        "structs", s_id,
        new("parts", Field.Struct, d => d.FileVectors.Select(vector => new { vector })) { Index = "HNSW", Metric = "MAX_SIM_COSINE" })
    { Rows = workload => Array.FindAll(workload.Documents, d => d.Page == 0) };

    public static CollectionSpec StringKeys { get; } = new(
        "keys", s_key, s_number, s_tinyVector,
        new("point", "Geometry", d => $"POINT ({d.Location.Longitude} {d.Location.Latitude})") { Index = "RTREE" },
        new("area", "Geometry", d => Square(d.Location.Longitude, d.Location.Latitude, Document.AreaSide)) { Index = "RTREE" });

    public static CollectionSpec Unflushed { get; } = new("unflushed", s_key, s_number, s_tinyVector, s_meta, s_version)
    {
        IsFlushed = false,
    };

    /// <summary>The same text in the key, which is never indexed, in a field that is indexed on first use, and under an index.</summary>
    public static CollectionSpec Texts { get; } = new(
        "texts", s_number, s_tinyVector,
        s_key with { Value = d => $"{d.Text} {d.Id}" },
        new("copy", "VarChar", d => $"{d.Text} {d.Id}", s_string),
        new("grams", "VarChar", d => $"{d.Text} {d.Id}", s_string) { Index = "NGRAM" });

    public static CollectionSpec Keyed { get; } =
        new("keyed", s_id, s_graph, new("tenant", "VarChar", d => d.Tenant, s_string) { IsPartitionKey = true });

    public static CollectionSpec Partitioned { get; } = Graph with { Name = "partitioned", HasPartitionPerTenant = true };

    public static CollectionSpec Sink { get; } = Empty("sink");

    public static CollectionSpec TextSink { get; } = Empty("text", new Field("text", "VarChar", d => d.Text, s_string));

    public static CollectionSpec JsonSink { get; } = Empty("json", s_meta);

    public static CollectionSpec DynamicSink { get; } =
        Empty("dynamic", new("path", Field.Dynamic, d => d.Path), new("page", Field.Dynamic, d => d.Page));

    public static CollectionSpec StringKeySink { get; } = Empty("stringkeys") with { Fields = [s_key, s_number, s_wideVector] };

    public static CollectionSpec StandardSink { get; } = Empty("standard", Analyzed(new { type = "standard" }), s_words);

    public static CollectionSpec EnglishSink { get; } = Empty("english", Analyzed(new { type = "english" }), s_words);

    public static CollectionSpec MatchSink { get; } = Empty("matched", Analyzed(new { type = "english" }, enableMatch: true), s_words);

    public static CollectionSpec IcuSink { get; } = Empty("icu", Analyzed(new { tokenizer = "icu" }), s_words);

    public static CollectionSpec IcuChineseSink { get; } = Empty("icuchinese", Chinese(new { tokenizer = "icu" }), s_words);

    public static CollectionSpec JiebaSink { get; } = Empty("jieba", Chinese(new { type = "chinese" }), s_words);

    public static Half[] ToHalves(float[] vector) => Array.ConvertAll(vector, value => (Half)value);

    public static sbyte[] ToInt8(float[] vector) => Array.ConvertAll(vector, value => (sbyte)Math.Clamp(value * 300, -127, 127));

    public static byte[] ToBits(float[] vector)
    {
        var bits = new byte[vector.Length / 8];
        new System.Collections.BitArray(Array.ConvertAll(vector, value => value > 0)).CopyTo(bits, 0);
        return bits;
    }

    public static string Square(double x, double y, double side) =>
        $"POLYGON (({x} {y}, {x + side} {y}, {x + side} {y + side}, {x} {y + side}, {x} {y}))";

    /// <summary>A target for inserts. It has no graph, so they cost only the write path.</summary>
    private static CollectionSpec Empty(string name, params Field[] fields) =>
        new(name, [s_id, s_wideVector, .. fields]) { Rows = _ => [], IsFlushed = false };

    private static Field Vector(string type, string index, Func<float[], object> convert, int dimension = Workload.Dimension) =>
        new("vector", type, d => convert(d.Vector), new { dim = dimension }) { Index = index, Metric = "COSINE" };

    private static Field Analyzed(object analyzer, bool enableMatch = false) => new(
        "text", "VarChar", d => d.Text,
        new { max_length = 8_000, enable_analyzer = true, analyzer_params = analyzer, enable_match = enableMatch });

    private static Field Chinese(object analyzer) => Analyzed(analyzer) with { Value = d => Corpus.InChinese(d.Words) };
}
