namespace MiniMilvus.Rag.Answering;

/// <summary>The weights that turn signals into a rank and a confidence. <c>--calibrate</c> fits them.</summary>
/// <param name="Ranking">A sentence whose score leads by 1 is e times as likely to be the answer.</param>
/// <param name="Confidence">With <paramref name="Bias"/>, a logistic regression on the signals of the best sentence.</param>
/// <param name="RelatedWordsMin">A passage with this share of the question's terms is related to it.</param>
internal sealed record Scoring(Signals Ranking, Signals Confidence, double Bias, double RelatedWordsMin)
{
    /// <summary>An answer with a lower confidence is marked as unsure, unless <c>--threshold</c> sets another value.</summary>
    public const double DefaultThreshold = 0.5;

    private const double RelatedSimilarityMin = 0.35;

    /// <summary>For the languages that the built-in models know.</summary>
    public static Scoring Models { get; } = new(
        Ranking: new(
            Similarity: 4.48, PassageSimilarity: 5.49, SentenceWords: 2.57, ContextWords: 1.57, PassageWords: 3.30, CrossEncoder: 0.73),
        Confidence: new(
            Similarity: 3.21, PassageSimilarity: 3.84, SentenceWords: 1.46, ContextWords: -0.43, PassageWords: 1.58, CrossEncoder: 0.45),
        Bias: -4.48,
        RelatedWordsMin: 0.5);

    /// <summary>For all other languages.</summary>
    public static Scoring Words { get; } = new(
        Ranking: new(SentenceWords: 5.13, ContextWords: 6.42, PassageWords: 5.35),
        Confidence: new(SentenceWords: 3.11, ContextWords: 4.40, PassageWords: 6.58),
        Bias: -7.15,
        RelatedWordsMin: 0.25);

    /// <summary>For other languages with an embeddings endpoint, whose model may know them. The cross-encoder does not.</summary>
    public static Scoring Endpoint { get; } = Words with { Ranking = Models.Ranking };

    /// <returns>From 0 to 1.</returns>
    public double ConfidenceOf(Signals best) => 1 / (1 + Math.Exp(-(best.Dot(Confidence) + Bias)));

    /// <summary>Whether the sentence is about the question's subject, even if it does not answer it.</summary>
    public bool IsRelated(Signals best) =>
        Math.Max(best.Similarity, best.PassageSimilarity) >= RelatedSimilarityMin || best.PassageWords >= RelatedWordsMin;

    /// <summary>Like <see cref="IsRelated"/>, but the other sentences of the passage do not count.</summary>
    public bool IsRelatedAlone(Signals sentence) =>
        sentence.Similarity >= RelatedSimilarityMin || sentence.SentenceWords >= RelatedWordsMin;
}
