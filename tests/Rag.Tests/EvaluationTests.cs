using MiniMilvus.Core.Errors;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Evaluation;
using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Passages;
using MiniMilvus.Rag.Reading;
using MiniMilvus.Rag.Terminal;

namespace MiniMilvus.Rag.Tests;

public sealed class EvaluationTests
{
    private static readonly IReadOnlyList<EvaluationCollection> Collections =
        EvaluationCollection.LoadAll(EvaluationCollection.DefaultRoot);

    [Fact]
    public void Some_collections_calibrate_and_others_measure()
    {
        Assert.Contains(Collections, c => c.Use == EvaluationCollection.Calibration);
        var measuring = Collections.Where(c => c.Use == "result").ToList();
        Assert.True(measuring.Count >= 3 && measuring.Sum(c => c.Questions.Length) >= 150);
    }

    [Fact]
    public void Outside_a_checkout_the_error_says_how_to_evaluate()
    {
        var outside = Path.GetPathRoot(AppContext.BaseDirectory)!;
        var error = Assert.Throws<MiniMilvusException>(() => EvaluationCollection.FindRoot(outside));
        Assert.Contains("--eval-folder", error.Message, StringComparison.Ordinal);
        Assert.Equal(EvaluationCollection.DefaultRoot, EvaluationCollection.FindRoot(outside, AppContext.BaseDirectory));
    }

    [Fact]
    public void Each_expected_answer_is_in_a_sentence_or_row_that_can_be_quoted()
    {
        foreach (var collection in Collections)
        {
            var quotable = FolderScan.Find(collection.Folder).Where(f => f.SkippedBecause is null)
                .SelectMany(f => Chunker.Cut(f.Path, DocumentReader.Read(f.Path, File.ReadAllBytes(f.FullPath)))
                    .Select(p => (f.Path, Passage: p)))
                .SelectMany(p => p.Passage.Units.Select(u => (p.Path, Text: p.Passage.TextOf(u)))).ToList();
            var missing = collection.Questions
                .Where(q => q.IsAnswerable && !quotable.Exists(u => q.Answers.Any(a => a.IsShownBy(u.Path, u.Text)))).Select(q => q.Ask);
            Assert.Empty(missing);
        }
    }

    [Fact]
    public void Each_question_about_generated_papers_is_answered_by_one_passage()
    {
        var papers = new GeneratedDocuments(seed: 1);
        var passages = papers.Files
            .SelectMany(f => Chunker.Cut(f.Name, DocumentReader.Read(f.Name, System.Text.Encoding.UTF8.GetBytes(f.Text)))
                .Select(p => (f.Name, Text: p.CleanText))).ToList();
        Assert.True(passages.Count > 2_000);
        Assert.True(papers.Questions.Count >= 50);
        // Some of each kind: to compare all of them takes long.
        Assert.All(
            papers.Questions.Where((_, i) => i % 7 == 0),
            q => Assert.Single(passages, p => q.Answers.Single().IsShownBy(p.Name, p.Text)));
        Assert.Equal(papers.Files, new GeneratedDocuments(seed: 1).Files);
    }

    [Fact]
    public void Confidence_weights_separate_answers_from_unanswerable_questions()
    {
        // Similarity separates the classes, and the cross-encoder's score is noise.
        var results = Enumerable.Range(0, 40).Select(i => Result(
            isAnswerable: i % 2 == 0, new RankedSentence(new(Similarity: i % 2 == 0 ? 0.8 : 0.2, CrossEncoder: i * 7 % 5), true))).ToList();
        var (weights, bias) = Calibration.FitConfidence(results)!.Value;
        var scoring = Scoring.Models with { Confidence = weights, Bias = bias };
        Assert.All(results, r => Assert.Equal(r.ShowsAnswer, scoring.ConfidenceOf(r.Sentences[0].Signals) > Scoring.DefaultThreshold));
        Assert.True(weights.Similarity > 10 * Math.Abs(weights.CrossEncoder));
        Assert.Null(Calibration.FitConfidence(results.Where(r => r.ShowsAnswer)));
    }

    [Fact]
    public void Ranking_weights_put_the_answering_sentence_first()
    {
        // The words identify the answer, and the similarity misleads.
        var results = Enumerable.Range(0, 20).Select(i => Result(
            isAnswerable: true,
            new(new(Similarity: 0.9, SentenceWords: 0.1 * (i % 3)), Answers: false),
            new(new(Similarity: 0.5 + (0.01 * i), SentenceWords: 0.7), Answers: true),
            new(new(Similarity: 0.7, SentenceWords: 0.3), Answers: false))).ToList();
        var weights = Calibration.FitRanking(results)!.Value;
        Assert.All(results, r => Assert.True(r.Sentences.MaxBy(s => s.Signals.Dot(weights))!.Answers));
    }

    [Fact]
    public void Result_of_vector_search_alone_is_reported_beside_hybrid_search()
    {
        var results = new[] { (2, 0), (1, 1) }.Select(r => Result(true) with { Rank = r.Item1, RankByMeaning = r.Item2 });
        var figures = Wording.Figures(new CollectionResult("a", "result", [.. results])).ToDictionary();
        Assert.Equal("50%, 100%, 0.750", figures["passage hit rate (@1, @5, MRR)"]);
        Assert.Equal("50%, 50%, 0.500", figures["vector search only (@1, @5, MRR)"]);
    }

    private static QuestionResult Result(bool isAnswerable, params RankedSentence[] sentences)
    {
        var question = new EvaluationQuestion("?", isAnswerable ? [new ExpectedAnswer("a", "b")] : []);
        var answer = new Answer(true, 1, [new Quote(1, "s", "a", "", "", 0, 1, "b")], null, null, default);
        return new QuestionResult(question, answer, 1, default) { Sentences = [.. sentences] };
    }
}
