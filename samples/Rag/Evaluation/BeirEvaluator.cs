using System.Diagnostics;
using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>Indexes a BEIR set in a temporary collection, and compares the passage search with each of its two inputs.</summary>
internal sealed class BeirEvaluator(MilvusClient client, Embedder embedder, Answerer answerer, string alias)
{
    private const string Source = "beir";
    private const int Hits = Answerer.SearchLimitMax;
    private const int DocumentsAtOnce = 32;

    /// <returns>The report, as text.</returns>
    public async Task<string> RunAsync(BeirSet set, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var versions = new CollectionVersions(client, alias);
        await versions.DropAllAsync(ct); // A killed run may have left another corpus.
        var store = await versions.OpenAsync(embedder, refit: false, ct);
        await versions.SwitchToAsync(store.Name, ct);
        try
        {
            var passages = await IndexAsync(set, store, progress, ct);
            return string.Join(
                Environment.NewLine,
                $"BEIR     {set.Documents.Count} documents, {passages} passages, {set.Grades.Count} queries",
                await MeasureAsync("BM25", text => store.FuseAsync(
                    new float[embedder.Dimension], Question.SearchTextOf(text), [Source], (Vector: 0, Words: Hits), Hits, ct)),
                await MeasureAsync("vectors", async text =>
                    await store.SearchAsync(await embedder.EmbedAsync(text, ct), [Source], Hits, ct)),
                await MeasureAsync("search", text => answerer.SearchAsync(text, store, [Source], Hits, ct)));
        }
        finally
        {
            await versions.DropAllAsync(CancellationToken.None);
        }

        async Task<string> MeasureAsync(string name, Func<string, Task<IReadOnlyList<StoredPassage>>> search)
        {
            var (sum, count, clock) = (0.0, set.Grades.Count, Stopwatch.StartNew());
            foreach (var query in set.Grades.Keys)
            {
                var text = Truncate(set.Queries[query].Text.Trim(), Answerer.QuestionCharsMax);
                sum += text.Length == 0 ? 0 : set.Ndcg(query, (await search(text)).Select(p => p.Path));
            }
            return string.Create(
                CultureInfo.InvariantCulture, $"{name,-8} nDCG@10 {sum / count:F4}, {clock.ElapsedMilliseconds / count} ms per query");
        }
    }

    private async Task<int> IndexAsync(BeirSet set, PassageStore store, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var documents = set.Documents.Select(d => (Id: d.Key, Passages: Cut(d.Value.Title, d.Value.Text))).ToList();
        var (done, total) = (0, documents.Sum(d => d.Passages.Length));
        foreach (var batch in documents.Where(d => d.Passages.Length > 0).Chunk(DocumentsAtOnce))
        {
            var embedded = await new PassageEmbedder(embedder).EmbedAsync([.. batch.SelectMany(d => d.Passages)], ct);
            var files = batch.SelectMany(d => d.Passages.Select(_ => d.Id)).Zip(embedded)
                .GroupBy(p => p.First, p => p.Second with { Terms = PassageTerms.Of(path: "", p.Second.Passage) });
            await store.ReplaceAsync(Source, files.Select(file => new FileVersion(file.Key, Source, [.. file])), ct);
            progress?.Report(new IndexingProgress("corpus", done += embedded.Count, total, null, IndexingFront.Vectors));
        }
        return total;
    }

    /// <summary>The title heads every passage, as a file's name does. The id is not searchable.</summary>
    private static Passage[] Cut(string title, string text)
    {
        var document = new DocumentBuilder("");
        document.Add(TextBlockKind.Paragraph, string.IsNullOrWhiteSpace(text) ? title : text);
        return [.. Chunker.Cut("", document.Build()).Select(p => p with { Heading = Truncate(TidyText.Clean(title), Chunker.CharsMax) })];
    }

    private static string Truncate(string text, int max) =>
        text.Length <= max ? text : text[..(char.IsLowSurrogate(text[max]) ? max - 1 : max)];
}
