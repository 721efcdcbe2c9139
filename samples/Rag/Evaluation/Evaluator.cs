using System.Diagnostics;
using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>Indexes each folder of documents separately, asks its questions and checks the answers.</summary>
/// <param name="vectorHits">If given, folders with more passages than this are also searched without BM25, for comparison.</param>
internal sealed class Evaluator(
    MilvusClient client, MilvusClient outside, Embedder embedder, Answerer answerer, string alias, int? vectorHits)
{
    /// <summary>The hit rate@5 below which <c>--eval</c> exits with an error.</summary>
    public const double AimedAt = 0.8;

    public const int Depth = 5;

    public async Task<EvaluationReport> RunAsync(
        IReadOnlyList<EvaluationCollection> collections, IProgress<IndexingProgress>? progress, CancellationToken ct)
    {
        var results = new List<CollectionResult>();
        foreach (var folder in collections.GroupBy(c => c.Folder))
        {
            // Named after the folder, so that the passages left by an interrupted run are never mixed with another folder's.
            var options = new LibraryOptions(
                $"{alias}_{Store.PassageStore.HashOf(folder.Key)[..8]}", DroppedFolder: "", HasDocumentation: false);
            using var library = await DocumentLibrary.OpenAsync(options, client, outside, embedder, answerer, progress, ct);
            var source = await library.AddFolderAsync(folder.Key, progress, ct);
            var baseline = new Bm25Baseline(await library.SentencesAsync(source, ct));
            var isCompared = source.Files.Sum(f => f.Passages) > vectorHits;
            foreach (var collection in folder)
            {
                var answers = new List<QuestionResult>();
                foreach (var question in collection.Questions)
                {
                    var result = await AskAsync(library, baseline, question, ct);
                    answers.Add(vectorHits is null ? result : result with
                    {
                        RankByMeaning = isCompared && question.IsAnswerable
                            ? RankOf(question, (await library.AskWithRankingAsync(question.Ask, ct, byMeaning: true)).Ranking)
                            : result.Rank,
                    });
                }
                results.Add(new CollectionResult(collection.Name, collection.Use, [.. answers]));
            }
            await library.DropAsync(ct);
        }
        return new EvaluationReport(results);
    }

    private static async Task<QuestionResult> AskAsync(
        DocumentLibrary library, Bm25Baseline baseline, EvaluationQuestion question, CancellationToken ct)
    {
        var start = Stopwatch.GetTimestamp();
        var (answer, ranking) = await library.AskWithRankingAsync(question.Ask, ct);
        return new QuestionResult(question, answer, RankOf(question, ranking), Stopwatch.GetElapsedTime(start))
        {
            Bm25Rank = baseline.Search(question.Ask).Take(Depth).ToList().FindIndex(s => question.IsAnsweredBy(s.Path, s.Text)) + 1,
            IsReranked = ranking is [{ IsReranked: true }, ..],
            Sentences = [.. ranking.Take(Ranker.RerankedMax)
                .Select(c => new RankedSentence(c.Signals, question.IsAnsweredBy(c.Passage.Path, c.Text)))],
        };
    }

    private static int RankOf(EvaluationQuestion question, IReadOnlyList<Candidate> ranking) =>
        ranking.Select(c => c.Passage).DistinctBy(p => p.Id).Take(Depth).ToList()
            .FindIndex(p => question.IsAnsweredBy(p.Path, p.Passage.CleanText)) + 1;
}
