using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Evaluation;

namespace MiniMilvus.Rag.Tests.Library;

public sealed class BeirTests(LibraryServer server) : IClassFixture<LibraryServer>
{
    private const string Qrels = "qrels/test.tsv";

    private const string Corpus = """
        {"_id": "../<a:b>", "title": "Lighthouse", "text": "Built in 1887.", "metadata": {}}
        {"_id": 1, "title": null, "text": "The lot of bookings was cancelled."}

        {"_id": "lighthouse", "title": "", "text": ""}
        {"_id": "桥", "title": "Bridge", "text": ""}
        {"_id": "same", "text": "Ferry times"}
        """;

    private const string Queries = """
        {"_id": 1, "text": "cancel booking in in was"}
        {"_id": "title", "text": "lighthouse"}
        {"_id": "only title", "text": "bridge"}
        {"_id": "stop words", "text": "in"}
        {"_id": "same", "text": "Ferry times"}
        """;

    private readonly string _alias = server.NewAlias();

    [Theory]
    [InlineData("a b c", 1)]
    [InlineData("c b a", 0.7900)] // (1 + 2 / log2(3) + 3 / 2) / (3 + 2 / log2(3) + 1 / 2)
    [InlineData("c c c b c a", 0.7900)]
    [InlineData("a spam", 0.6300)]
    [InlineData("same a", 0.6300)]
    [InlineData("1 2 3 4 5 6 7 8 9 a b", 0.1821)]
    public void Ndcg_has_linear_gains_and_counts_ten_distinct_documents(string ranking, double expected)
    {
        var set = Load((Qrels, "same\tc\t1\nsame\ta\t3\nsame\tb\t2.0\nsame\tspam\t-1\n1\t1\t0"));
        Assert.Equal(expected, set.Ndcg("same", ranking.Split(' ')), 4);
        Assert.Equal(0, set.Ndcg("1", ["1"]));
    }

    [Fact]
    public async Task Judged_queries_are_run_against_titles_and_texts_with_any_ids()
    {
        var set = Load((Qrels,
            "\uFEFFquery-id\tcorpus-id\tscore\r\n1\t1\t1\r\ntitle\t../<a:b>\t2\r\nonly title\t桥\t1\r\nstop words\t../<a:b>\t1\r\n"));
        var embedder = server.Model.As("one");
        var answerer = new Answerer(embedder, crossEncoder: null, 50, threshold: null, writer: null);

        var report = await new BeirEvaluator(server.Client, embedder, answerer, _alias).RunAsync(set, progress: null, default);

        // BM25 misses the stop word. The fake model does not stem, so it ranks the bookings second.
        var lines = report.Split(Environment.NewLine);
        Assert.Equal("BEIR     5 documents, 4 passages, 4 queries", lines[0]);
        Assert.Equal(
            ["BM25     nDCG@10 0.7500", "vectors  nDCG@10 0.9077", "search   nDCG@10 1.0000"], lines[1..].Select(l => l.Split(',')[0]));
        Assert.Empty(await server.Client.ListCollectionsAsync());
    }

    [Theory]
    [InlineData("corpus.jsonl", "\n{\"_id\": x}", "corpus.jsonl, line 2: invalid JSON at byte 9")]
    [InlineData("corpus.jsonl", Corpus + "\n" + Corpus, "corpus.jsonl, line 7: duplicate id")]
    [InlineData("queries.jsonl", "[]", "queries.jsonl, line 1: expected a JSON object")]
    [InlineData("queries.jsonl", "{\"_id\": 1}", "queries.jsonl, line 1: expected a JSON object")]
    [InlineData("queries.jsonl", Queries, "test.tsv is missing")]
    [InlineData(Qrels, "1,1,1", "test.tsv, line 1: expected query-id")]
    [InlineData(Qrels, "1\t1\t0.5", "test.tsv, line 1: expected an integer score")]
    [InlineData(Qrels, "7\t1\t1", "test.tsv, line 1: query \"7\" is not in")]
    [InlineData(Qrels, "1\tunknown\t1", "judges no document")]
    public void Malformed_sets_are_rejected_with_file_and_line(string file, string text, string message) =>
        Assert.Contains(message, Assert.Throws<MiniMilvusException>(() => Load((file, text))).Message, StringComparison.Ordinal);

    private BeirSet Load((string Name, string Text) file) =>
        new(server.Write(_alias, ("corpus.jsonl", Corpus), ("queries.jsonl", Queries), file));
}
