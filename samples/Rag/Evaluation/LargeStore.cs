using System.Collections.Immutable;
using System.Text;
using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Store;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>
/// Measures retrieval with all collections, the project's documentation and generated papers in one store. A single collection is too
/// small for that: nearly all its passages are retrieved for every question.
/// </summary>
internal sealed class LargeStore(MilvusClient client, Embedder embedder, string alias, int limit)
{
    private const int Seed = 1;
    private const int PassagesAtOnce = 96;

    private readonly PassageEmbedder _embedder = new(embedder);

    public async Task<LargeStoreResult> RunAsync(
        IReadOnlyList<EvaluationCollection> collections, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var versions = new CollectionVersions(client, alias);
        var store = await versions.OpenAsync(embedder, refit: false, ct);
        await versions.SwitchToAsync(store.Name, ct);
        try
        {
            var generated = new GeneratedDocuments(Seed);
            var files = Files(collections, generated).ToList();
            await WriteAsync(store, files, progress, ct);
            var byMeaning = new PassageStore(client.GetCollection(store.Name)) { IsVectorOnly = true };
            var sources = files.Select(f => f.Source).Distinct().ToList();
            var asked = collections.Where(c => c.Use != EvaluationCollection.Calibration)
                .SelectMany(c => c.Questions.Where(q => q.IsAnswerable).Select(q => (Source: c.Name, Question: q)));
            return new LargeStoreResult(
                files.Sum(f => f.Passages.Length),
                [
                    await AskAsync("the collections", asked),
                    await AskAsync("names, codes and dates", generated.Questions.Select(q => (nameof(GeneratedDocuments), q))),
                ]);

            async Task<CandidateFigures> AskAsync(string subject, IEnumerable<(string Source, EvaluationQuestion Question)> questions)
            {
                var (count, foundByMeaning, foundByBoth) = (0, 0, 0);
                foreach (var (source, question) in questions)
                {
                    var vector = await embedder.EmbedAsync(question.Ask, ct);
                    var words = Question.SearchTextOf(question.Ask);
                    count++;
                    foundByMeaning += await IsFoundAsync(byMeaning) ? 1 : 0;
                    foundByBoth += await IsFoundAsync(store) ? 1 : 0;

                    async Task<bool> IsFoundAsync(PassageStore by) =>
                        (await by.FindAsync(vector, words, sources, Answerer.RankedPassages(limit), ct)).Any(p =>
                            p.Source == source && question.Answers.Any(a => a.IsShownBy(p.Path, p.Passage.CleanText)));
                }
                return new CandidateFigures(subject, count, foundByMeaning, foundByBoth);
            }
        }
        finally
        {
            await versions.DropAllAsync(CancellationToken.None);
        }
    }

    private static IEnumerable<(string Source, string Path, ImmutableArray<Passage> Passages)> Files(
        IReadOnlyList<EvaluationCollection> collections, GeneratedDocuments generated)
    {
        var folders = collections.Select(c => (c.Name, Files: FolderScan.Find(c.Folder)))
            .Append((ProjectDocumentation.Id, FolderScan.Find(Path.GetFullPath("../../../../docs", EvaluationCollection.DefaultRoot))));
        foreach (var (source, files) in folders)
        {
            foreach (var file in files.Where(f => f.SkippedBecause is null && (source != ProjectDocumentation.Id || IsPage(f))))
            {
                yield return (source, file.Path, Cut(file.Path, File.ReadAllBytes(file.FullPath)));
            }
        }
        foreach (var (name, text) in generated.Files)
        {
            yield return (nameof(GeneratedDocuments), name, Cut(name, Encoding.UTF8.GetBytes(text)));
        }

        static bool IsPage(FoundFile file) => Path.GetExtension(file.Path) == ".md";

        static ImmutableArray<Passage> Cut(string path, byte[] content) => Chunker.Cut(path, DocumentReader.Read(path, content));
    }

    private async Task WriteAsync(
        PassageStore store, List<(string Source, string Path, ImmutableArray<Passage> Passages)> files,
        IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var (total, done) = (files.Sum(f => f.Passages.Length), 0);
        foreach (var (source, path, passages) in files)
        {
            var embedded = new List<EmbeddedPassage>();
            foreach (var part in passages.Chunk(PassagesAtOnce))
            {
                embedded.AddRange(await _embedder.EmbedAsync(part, ct));
                progress?.Report(new IndexingProgress(path, done += part.Length, total, null, IndexingFront.Vectors));
            }
            await store.WriteAsync(source, path, "", embedded, ct);
        }
    }
}
