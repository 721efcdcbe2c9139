using System.Collections.Immutable;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Library;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>One question's result.</summary>
/// <param name="Rank">The rank of the first correct passage, from 1; 0 if none of the first five is correct.</param>
internal sealed record QuestionResult(EvaluationQuestion Question, Answer Answer, int Rank, TimeSpan Time)
{
    /// <summary>The same as <see cref="Rank"/> with vector search only; null if that was not measured.</summary>
    public int? RankByMeaning { get; init; }

    /// <summary>The rank of the first correct sentence by <see cref="Bm25Baseline"/>, counted like <see cref="Rank"/>.</summary>
    public int Bm25Rank { get; init; }

    /// <summary>The cross-encoder was used, so the question belongs to <see cref="Scoring.Models"/>.</summary>
    public bool IsReranked { get; init; }

    /// <summary>The best sentences, best first.</summary>
    public ImmutableArray<RankedSentence> Sentences { get; init; } = [];

    public bool ShowsAnswer => Answer.Quotes.Any(q => Question.IsAnsweredBy(q.Path, q.Text));

    public bool ShowsAnswerFirst => Answer.Quotes is [var first, ..] && Question.IsAnsweredBy(first.Path, first.Text);

    public bool IsConfident => Answer is { IsKnown: true, IsUnsure: false };

    public bool IsRight => Question.IsAnswerable ? ShowsAnswer : !IsConfident;

    public string Verdict => (Question.IsAnswerable, Answer.IsKnown, Answer.IsUnsure) switch
    {
        (true, true, false) => ShowsAnswer ? "correct answer" : "wrong answer",
        (true, true, true) => ShowsAnswer ? "correct, unsure" : "wrong, unsure",
        (true, false, _) => "needless abstention",
        (false, true, false) => "MISSED ABSTENTION",
        (false, true, true) => "no answer, unsure",
        (false, false, _) => "correct abstention",
    };
}

/// <summary>A sentence's signals, and whether it answers the question.</summary>
internal sealed record RankedSentence(Signals Signals, bool Answers);

/// <summary>Hit rate@1, hit rate@5 and MRR@5 of the correct passage.</summary>
internal readonly record struct RankFigures(double First, double AmongFive, double MeanReciprocalRank)
{
    /// <param name="ranks">From 1; 0 if it is not among the first five.</param>
    public static RankFigures Of(IReadOnlyCollection<int> ranks)
    {
        var count = (double)Math.Max(1, ranks.Count);
        var found = ranks.Where(r => r > 0).ToList();
        return new RankFigures(found.Count(r => r == 1) / count, found.Count / count, found.Sum(r => 1.0 / r) / count);
    }
}

/// <summary>The figures of a collection.</summary>
internal sealed record CollectionResult(string Name, string Use, ImmutableArray<QuestionResult> Results)
{
    public IReadOnlyList<QuestionResult> Answerable { get; } = [.. Results.Where(r => r.Question.IsAnswerable)];
    public IReadOnlyList<QuestionResult> OffTopic { get; } = [.. Results.Where(r => r.Question.IsOffTopic)];
    public IReadOnlyList<QuestionResult> NearMisses { get; } =
        [.. Results.Where(r => r.Question is { IsAnswerable: false, IsOffTopic: false })];

    public RankFigures Ranks => RankFigures.Of([.. Answerable.Select(r => r.Rank)]);

    public RankFigures? RanksByMeaning => Results.Any(r => r.RankByMeaning is not null)
        ? RankFigures.Of([.. Answerable.Select(r => r.RankByMeaning ?? 0)])
        : null;
}

/// <summary>A whole evaluation; <see cref="Result"/> excludes the calibration collections.</summary>
internal sealed record EvaluationReport(IReadOnlyList<CollectionResult> Collections)
{
    /// <summary>Null if it was not measured.</summary>
    public LargeStoreResult? LargeStore { get; init; }

    public CollectionResult Result { get; } =
        new("all", EvaluationCollection.Result,
            [.. Collections.Where(c => c.Use != EvaluationCollection.Calibration).SelectMany(c => c.Results)]);

    public TimeSpan MedianTime =>
        Collections.SelectMany(c => c.Results).Select(r => r.Time).Order().ToList() is { Count: > 0 } times
            ? times[times.Count / 2]
            : default;
}
