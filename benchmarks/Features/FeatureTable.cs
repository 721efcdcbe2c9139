using static MiniMilvus.Benchmarks.Features.Collections;
using static MiniMilvus.Benchmarks.Features.Conditions;

namespace MiniMilvus.Benchmarks.Features;

/// <summary>
/// Every feature: its name, the name of its reference, and its request, given the workload <c>w</c> and the request's number <c>i</c>.
/// </summary>
internal static class FeatureTable
{
    private const string LoadVectors = "load vectors";
    private const string LoadDocuments = "load documents";
    private const string LoadFlat = "load FLAT";
    private const string Top10 = "search top 10";
    private const string Top100 = "search top 100";
    private const string Top1000 = "search top 1000";
    private const string FlatTop10 = "FLAT top 10";
    private const string Bm25 = "BM25 top 10";
    private const string TextMatch = "search, text_match";
    private const string Get10 = "get 10 keys";
    private const string Limit100 = "query limit 100";
    private const string CountAll = "count";
    private const string CountRange = "count, a range of numbers";
    private const string LikeOnKey = "count, like %x% on a key";
    private const string ScanAll = "query iterator, all fields";
    private const string Insert1 = "insert 1";
    private const string Insert1000 = "insert 1000";
    private const string InsertStandard = "insert 1000, BM25 standard";

    private static readonly Ordering s_newest = new("time:desc", d => d.Time);
    private static readonly Grouping s_byFile = new("file", d => d.File);
    private static readonly Grouping s_bySource = new("source", d => d.Source);
    private static readonly Reranker s_boost = new(new() { ["reranker"] = "boost", ["filter"] = OneSource.Text, ["weight"] = "1.2" });

    private static readonly Reranker s_decay =
        new(new() { ["reranker"] = "decay", ["function"] = "gauss", ["origin"] = "1730000000", ["scale"] = "10000000" }, "time");

    /// <summary>The loads come first, because a collection is loaded only once.</summary>
    public static Feature[] All =>
        [.. Loads, .. Copies, .. Searches, .. TextSearches, .. FilteredSearches, .. Queries, .. OtherCollections, .. Inserts, .. Changes];

    private static Feature[] Loads =>
    [
        Loading(LoadVectors, null, Graph),
        Loading(LoadDocuments, LoadVectors, Docs),
        Loading(LoadFlat, LoadVectors, Flat),
        Loading("load IVF_FLAT", LoadVectors, Ivf),
        Loading("load Float16", LoadVectors, Float16),
        Loading("load Int8", LoadVectors, Int8),
        Loading("load binary", LoadFlat, Binary),
        Loading("load sparse", LoadVectors, Sparse),
        Loading("load string keys and geometries", LoadFlat, StringKeys),
        Loading("load with a partition key", LoadVectors, Keyed),
        Loading("load into partitions", "load with a partition key", Partitioned),
    ];

    private static Feature[] Copies =>
    [
        new("import Parquet", LoadFlat, (_, _) => new Import("parquet"), Work.Linear),
        new("import NumPy", LoadFlat, (_, _) => new Import("npy"), Work.Linear),
        new("import JSON Lines", LoadFlat, (_, _) => new Import("jsonl"), Work.Linear),
        new("import CSV", LoadFlat, (_, _) => new Import("csv"), Work.Linear),
        new("fork and load", LoadDocuments, (_, _) => new Maintain(Docs, Procedures.ForkAsync), Work.Linear),
        new("release and load", LoadDocuments, (_, _) => new Maintain(Docs, Procedures.ReleaseAndLoadAsync), Work.Linear),
        new("restore a backup", LoadDocuments, (_, _) => new Maintain(Docs, Procedures.RestoreAsync), Work.Linear),
        new("subscription catch-up", LoadFlat, (_, _) => new Subscribe(Flat, FromLog: true), Work.Linear),
        new("subscription snapshot", ScanAll, (_, _) => new Subscribe(Docs, FromLog: false), Work.Linear),
        new(ScanAll, "get 1000 keys", (_, _) => new Scan(Docs, AllFields: true), Work.Linear) { Multiple = w => w.Rows / 1_000 },
        new("query iterator, keys", Limit100, (_, _) => new Scan(Docs, AllFields: false), Work.Linear) { Multiple = w => w.Rows / 100 },
    ];

    private static Feature[] Searches =>
    [
        new(Top10, null, Dense),
        new(Top100, Top10, (w, i) => Dense(w, i) with { Limit = 100 }),
        new(Top1000, Top100, (w, i) => Dense(w, i) with { Limit = 1_000 }),
        new("search top 10, offset 990", Top1000, (w, i) => Dense(w, i) with { Offset = 990 }),
        new("search 32 vectors", Top10, (w, i) => Batch(Docs, w, i)) { Multiple = _ => 32 },
        new("search top 10, all fields", Top10, (w, i) => Dense(w, i) with { Output = ["*"] }),
        new("search top 100, all fields", Top100, (w, i) => Dense(w, i) with { Limit = 100, Output = ["*"] }),
        new("search iterator, 1 page", Top100, (w, i) => Dense(w, i) with { Limit = 100, PageSize = 100 }, Work.Linear),
        new("search iterator, 10 pages", "search iterator, 1 page",
            (w, i) => Dense(w, i) with { Limit = 1_000, PageSize = 100 }, Work.Linear),
        new("range search, wide", Top10, (w, i) => Dense(w, i) with { Radius = 0.3f }),
        new("range search, few rows", Top10, (w, i) => Dense(w, i) with { Radius = 0.95f }),
        new("range search, no row", Top10, (w, i) => Dense(w, i) with { Radius = 0.999f }),
        new("range search, ring", Top10, (w, i) => Dense(w, i) with { Radius = 0.2f, RangeFilter = 0.6f }, Work.Linear),
        new("group by file", Top10, (w, i) => Dense(w, i) with { Group = s_byFile }),
        new("group by file, groups of 3", Top10, (w, i) => Dense(w, i) with { Group = s_byFile with { Size = 3 } }),
        new("group by file, strict groups of 3", Top10, (w, i) => Dense(w, i) with { Group = s_byFile with { Size = 3, IsStrict = true } }),
        new("group by JSON path", Top10, (w, i) => Dense(w, i) with { Group = new("meta[\"path\"]", d => d.Path) }),
        new("group by source, 5 of 8 groups", Top10, (w, i) => Dense(w, i) with { Group = s_bySource, Limit = 5 }),
        new("group by source, 10 of 8 groups", Top10, (w, i) => Dense(w, i) with { Group = s_bySource }),
        new("search with boost", Top10, (w, i) => Dense(w, i) with { Reranker = s_boost }),
        new("search with decay", Top10, (w, i) => Dense(w, i) with { Reranker = s_decay }),
        new("search with order_by", Top10, (w, i) => Dense(w, i) with { Order = s_newest }),
    ];

    private static Feature[] TextSearches =>
    [
        new(Bm25, Top10, Question, Work.Linear),
        new("BM25 top 1000", Top1000, (w, i) => Question(w, i) with { Limit = 1_000, Output = [] }, Work.Linear),
        new("BM25 with highlighter", Bm25, (w, i) => Question(w, i) with { Highlights = true }, Work.Linear),
        new("BM25 grouped by file", Bm25, (w, i) => Question(w, i) with { Group = s_byFile }, Work.Linear),
        new("BM25 iterator, 5 pages", "BM25 top 1000", (w, i) => Question(w, i) with { Limit = 500, PageSize = 100 }, Work.Linear),
        new("BM25 of 200 words", Bm25, (w, i) => new Search(Docs, w.Question(i, words: 200)), Work.Linear) { Multiple = _ => 40 },
        new("BM25, phrase of frequent words", Bm25, (w, _) => new Search(Docs, w.Bm25(12, 17)) { Filter = Phrase(w, 12, 17) }, Work.Linear),
        new("hybrid top 10", Top100, Hybrid, Work.Linear),
        new("hybrid grouped by file", "hybrid top 10", (w, i) => Hybrid(w, i) with { Group = s_byFile }, Work.Linear),
    ];

    private static Feature[] FilteredSearches =>
    [
        Filtered("search, source == x", Top10, (_, _) => OneSource),
        Filtered("search, time > x", Top10, (_, i) => After(1_715_000_000 + i)),
        Filtered("search, array_contains_any", Top10, (_, _) => AnyTag("t1", "t2", "u3")),
        Filtered("search, one file", Top10, (w, i) => OneFile(w.Pick(i))) with { Work = Work.Constant },
        Filtered("search, 500 files in a list", Top10, (w, i) => Files(w.Pick(500, i))),
        Filtered("search, 100 paths in a list", Top10, (w, i) => Paths(w.Pick(100, i))),
        Filtered("search, 100 paths joined by or", "search, 100 paths in a list", (w, i) => PathsJoinedByOr(w.Pick(100, i))),
        Filtered("search, 10000 keys in a template", Top10, (w, i) => Condition.OfTemplate(ManyKeys(w, i))),
        Filtered("search, 10000 keys in a list", "search, 10000 keys in a template", (w, i) => Condition.OfKeys(ManyKeys(w, i))),
        Filtered("search, id not in 100", Top10, (w, i) => NotKeys(w.Numbers(100, w.Rows, i))),
        Filtered("search, id > x", Top10, (w, _) => IdRange(w.Rows * 9L / 10, w.Rows)),
        Filtered("search, path like %x%", Top10, (w, _) => PathLike($"/{w.Corpus.Spell(7)}/")),
        Filtered("search, title like %x%", Top10, (w, _) => TitleLike(w.Corpus.Spell(w.Corpus.RareWord))),
        Filtered(TextMatch, Top10, (w, _) => HasWord(w, w.Corpus.RareWord)),
        Filtered("search, text like %x%", TextMatch, (w, _) => RareSubstring(w, "text")),
        Filtered("search, phrase from a text", TextMatch, (w, i) => Phrase(w, w.Pick(i).Words[3..5].ToArray())),
        Filtered("search, phrase of common words", TextMatch, (w, _) => Phrase(w, 0, 1)),
        Filtered("search, phrase of frequent words", TextMatch, (w, _) => Phrase(w, 12, 17)),
    ];

    private static Feature[] Queries =>
    [
        new(Get10, Top10, (w, i) => Get(Docs, w.Pick(10, i))),
        new("get 1000 keys", Get10, (w, i) => Get(Docs, w.Pick(1_000, i))) { Multiple = _ => 100 },
        new(Limit100, Get10, (_, _) => First100(Docs)),
        new("query limit 100, offset 9000", Limit100, (_, _) => First100(Docs) with { Offset = 9_000 }, Work.Linear),
        new("query limit 100, source == x", Limit100, (_, _) => First100(Docs) with { Filter = OneSource }),
        new("query one file", Get10, (w, i) => new Query(Docs, OneFile(w.Pick(i)))),
        new("query the neighbors of a chunk", Get10, (w, i) => new Query(Docs, Neighbors(w.Pick(i)))),
        new("query the newest 10", Limit100, (_, _) => First10(s_newest), Work.Linear),
        new("query the newest 10, all fields", "query the newest 10", (_, _) => First10(s_newest) with { AllFields = true }, Work.Linear),
        new("query the first 10 by title", Limit100, (_, _) => First10(new("title", d => d.Title)), Work.Linear),
        new(CountAll, Get10, (_, _) => Count(Docs, Condition.None)),
        new("count, source == x", CountAll, (_, _) => Count(Docs, OneSource), Work.Linear),
        new("count, dynamic key", CountAll, (_, _) => Count(Docs, new("year >= 2020", d => d.Year >= 2020)), Work.Linear),
        new("count, a range of keys", CountAll, (w, _) => Count(Docs, IdRange(0, w.Rows)), Work.Linear),
        new("count, text_match", CountAll, (w, _) => Count(Docs, HasWord(w, 1)), Work.Linear),
        new("count, phrase of common words", "count, text_match", (w, _) => Count(Docs, Phrase(w, 0, 1)), Work.Linear),
        new(LikeOnKey, null, (w, _) => Count(Texts, RareSubstring(w, "key")), Work.Linear),
        new("count, like %x% on a field", LikeOnKey, (w, _) => Count(Texts, RareSubstring(w, "copy")), Work.Linear),
        new("count, like %x% with NGRAM", LikeOnKey, (w, _) => Count(Texts, RareSubstring(w, "grams")), Work.Linear),
    ];

    private static Feature[] OtherCollections =>
    [
        new(FlatTop10, null, (w, i) => new Search(Flat, w.Dense(i)), Work.Linear),
        new("FLAT 32 vectors", FlatTop10, (w, i) => Batch(Flat, w, i), Work.Linear) { Multiple = _ => 32 },
        new("IVF_FLAT top 10", Top10, (w, i) => new Search(Ivf, w.Dense(i)), Work.Linear),
        new("Float16 top 10", Top10, (w, i) => new Search(Float16, w.Dense(i, ToHalves))),
        new("Int8 top 10", Top10, (w, i) => new Search(Int8, w.Dense(i, ToInt8))),
        new("binary top 10", Top10, (w, i) => new Search(Binary, w.Binary(i)), Work.Linear),
        new("sparse top 10", Bm25, (w, i) => new Search(Sparse, w.Sparse(i)), Work.Linear),
        new("sparse top 100", "sparse top 10", (w, i) => new Search(Sparse, w.Sparse(i)) { Limit = 100 }, Work.Linear),
        new("MAX_SIM, 1 vector", FlatTop10, (w, i) => new Search(Structs, w.MaxSim(i, 1)), Work.Linear),
        new("MAX_SIM, 32 vectors", "FLAT 32 vectors", (w, i) => new Search(Structs, w.MaxSim(i, 32)), Work.Linear),
        new("search with a time to live", Top10, (w, i) => new Search(Expiring, w.Dense(i))),
        new("count with a time to live", CountAll, (_, _) => Count(Expiring, Condition.None)),
        new(CountRange, CountAll, (_, _) => Count(StringKeys, IdRange(100, 150))),
        new("count, points in a box", CountRange, (_, _) => Count(StringKeys, PointsInBox), Work.Linear),
        new("count, points within 30 km", CountRange, (_, _) => Count(StringKeys, PointsNearby), Work.Linear),
        new("count, polygons in a box", CountRange, (_, _) => Count(StringKeys, AreasInBox), Work.Linear),
        new("count, string key != ''", CountAll, (_, _) => Count(StringKeys, new("key != ''", _ => true)), Work.Linear),
        new("get 10 string keys", Get10, (w, i) => new Query(StringKeys, KeyList(w.Pick(10, i)))),
        new("get 1000 string keys", "get 1000 keys", (w, i) => new Query(StringKeys, KeyList(w.Pick(1_000, i)))),
        new("query limit 100, string keys", Limit100, (_, _) => First100(StringKeys)),
        new("query limit 100, string key > x", Limit100, (_, _) => First100(StringKeys) with { Filter = UpperKeys }),
        new("query a prefix of a string key", "get 10 string keys", (w, i) => new Query(StringKeys, KeyPrefix(w.Pick(i).Key[..8]))),
        new("search all tenants", Top10, (w, i) => new Search(Keyed, w.Dense(i))),
        new("search one tenant", Top10, (w, i) => new Search(Keyed, w.Dense(i)) { Filter = OneTenant(w.Pick(i).Tenant) }),
        new("get 10 keys of any tenant", Get10, (w, i) => Get(Keyed, w.Pick(10, i))),
        new("search all partitions", "search all tenants", (w, i) => new Search(Partitioned, w.Dense(i)), Work.Linear),
        new("search one partition", "search one tenant", (w, i) => new Search(Partitioned, w.Dense(i)) { Partitions = [w.Pick(i).Tenant] }),
        new("get 10 keys of any partition", "get 10 keys of any tenant", (w, i) => Get(Partitioned, w.Pick(10, i)), Work.Linear),
    ];

    private static Feature[] Inserts =>
    [
        Inserting(Insert1, null, Sink, 1),
        Inserting("insert 10", Insert1, Sink, 10),
        Inserting(Insert1000, "insert 10", Sink) with { Multiple = _ => 100 },
        Inserting("insert 1000, text", Insert1000, TextSink),
        Inserting("insert 1000, JSON", Insert1000, JsonSink),
        Inserting("insert 1000, dynamic fields", Insert1000, DynamicSink),
        Inserting("insert 1000, string keys", Insert1000, StringKeySink),
        Inserting(InsertStandard, "insert 1000, text", StandardSink),
        Inserting("insert 1000, BM25 english", InsertStandard, EnglishSink),
        Inserting("insert 1000, BM25 english and matching", InsertStandard, MatchSink),
        Inserting("insert 1000, BM25 icu", InsertStandard, IcuSink),
        Inserting("insert 1000, BM25 icu, Chinese", InsertStandard, IcuChineseSink),
        Inserting("insert 1000, BM25 jieba", InsertStandard, JiebaSink),
        Inserting("insert 1, BM25 english", Insert1, EnglishSink, 1),
        Inserting("insert 10, BM25 english", "insert 10", EnglishSink, 10),
    ];

    private static Feature[] Changes =>
    [
        Upserting("upsert 1", "insert 1, BM25 english", WriteKind.Upsert, 1),
        Upserting("upsert 10", "insert 10, BM25 english", WriteKind.Upsert, 10),
        Upserting("upsert 1000", LoadDocuments, WriteKind.Upsert, 1_000) with { Multiple = w => 1_000.0 / w.Rows },
        Upserting("partial upsert 1", "upsert 1", WriteKind.PartialUpsert, 1),
        Upserting("partial upsert 10", "upsert 10", WriteKind.PartialUpsert, 10),
        Upserting("partial upsert 1000", "upsert 1000", WriteKind.PartialUpsert, 1_000),
        Deleting("delete 20 keys", "insert 10", 20, Condition.OfKeys),
        Deleting("delete 20 rows by filter", "delete 20 keys", 20, file => OneFile(file[0])),
        Deleting("delete 1000 rows by filter", "delete 20 keys", 1_000, file => OneFile(file[0])) with { Multiple = _ => 50 },
        new("search after changes", Top10, (w, i) => new Search(Changed, w.Dense(i))),
        new("count after changes", CountAll, (_, _) => Count(Changed, Condition.None)),
        new("query limit 100 after changes", Limit100, (_, _) => First100(Changed)),
        AfterUpsert("upsert, then get 1 key", Insert1, row => new Query(Unflushed, KeyList([row]))),
        AfterUpsert("upsert, then query one file", "upsert, then get 1 key", row => new Query(Unflushed, OneFile(row))),
        AfterUpsert("upsert, then query limit 100", "upsert, then get 1 key", _ => First100(Unflushed)),
        AfterUpsert("upsert, then query key > x", "upsert, then get 1 key", _ => First100(Unflushed) with { Filter = UpperKeys }),
        AfterUpsert("upsert, then count", "upsert, then get 1 key", _ => Count(Unflushed, Condition.None)),
        new("create and drop a collection", Insert1,
            (_, _) => new ChangeCatalog(Sink, Procedures.CreateAndDropCollectionAsync), Work.Unsized),
        new("create and drop a partition", Insert1, (_, _) => new ChangeCatalog(Partitioned, Procedures.CreateAndDropPartitionAsync)),
    ];

    private static Feature Loading(string name, string? reference, CollectionSpec collection) =>
        new(name, reference, (_, _) => new Load(collection), Work.Linear);

    private static Feature Filtered(string name, string reference, Func<Workload, int, Condition> filter) =>
        new(name, reference, (w, i) => Dense(w, i) with { Filter = filter(w, i) }, Work.Linear);

    private static Feature Inserting(string name, string? reference, CollectionSpec collection, int rows = 1_000) =>
        new(name, reference, (w, _) => new Write(collection, WriteKind.Insert, w.NewFile(w.WideDocuments[..rows])), Work.Unsized);

    private static Feature Upserting(string name, string reference, WriteKind kind, int rows) =>
        new(name, reference, (w, i) => new Write(Changed, kind, w.NewVersion(w.Pick(rows, i))));

    private static Feature Deleting(string name, string reference, int rows, Func<Document[], Condition> filter) =>
        new(name, reference, (w, i) =>
        {
            var file = w.NewFile(w.Pick(rows, i));
            return new Delete(Changed, file, filter(file));
        });

    private static Feature AfterUpsert(string name, string reference, Func<Document, Query> query) =>
        new(name, reference, (w, i) => new ReadAfterWrite(new(Unflushed, WriteKind.Upsert, w.NewVersion([w.Pick(i)])), query(w.Pick(i))));

    private static Search Dense(Workload w, int i) => new(Docs, w.Dense(i));

    private static Search Question(Workload w, int i) => new(Docs, w.Question(i)) { Output = ["text"] };

    private static Search Hybrid(Workload w, int i) => Dense(w, i) with { Hybrid = w.Question(i) };

    private static Search Batch(CollectionSpec collection, Workload w, int i) =>
        new(collection, w.Dense(i)) { Batch = [.. Enumerable.Range(i + 1, 31).Select(next => w.Dense(next))] };

    private static Query Get(CollectionSpec collection, Document[] rows) => new(collection, Condition.OfKeys(rows)) { AllFields = true };

    private static Query First100(CollectionSpec collection) => new(collection, Condition.None) { Limit = 100 };

    private static Query First10(Ordering order) => new(Docs, Condition.None) { Limit = 10, Order = order };

    private static Query Count(CollectionSpec collection, Condition filter) => new(collection, filter) { IsCount = true };
}
