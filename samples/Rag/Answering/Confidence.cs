using System.Collections.Immutable;
using System.Globalization;
using System.Numerics.Tensors;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Language;

namespace MiniMilvus.Rag.Answering;

/// <summary>How sure it is that the best sentence answers the question, from 0 to 1. <c>--calibrate</c> finds the figures.</summary>
internal static class Confidence
{
    /// <summary>
    /// <c>--calibrate</c> says 0.36, for most of its questions are hard ones. Of a new user's, this refuses 4 in 100 more that have no
    /// answer, and 1 more that has one.
    /// </summary>
    public const double Threshold = 0.45;

    public const string WeightsFile = "confidence.txt";

    /// <summary>How many signals have a name; the others are those of <see cref="Candidate.Reading"/>.</summary>
    public const int Named = 9;

    /// <summary>One for each signal, then the constant.</summary>
    private static readonly ImmutableArray<double> Weights = ReadWeights();

    private const double CodeFound = 0.9;

    /// <summary>By how much it is less likely then.</summary>
    private const double Contradicted = 20;
    private const int FollowersMax = 4;
    private const int WordsMax = 8;
    private const int PassagesMax = 3;

    /// <summary>
    /// To the model a code is noise: a row that has it, and all other words of the question, is the one that was asked for. However near a
    /// sentence is, it hardly answers where a price is asked for and it has none, or where it speaks of another day.
    /// </summary>
    public static double Of(QuestionWords question, IReadOnlyList<Candidate> ranking)
    {
        var best = ranking[0];
        var confidence = Of(SignalsOf(question, ranking).AsSpan(), Weights.AsSpan());
        if (question.NamesCode && best.HasAllWords)
        {
            return Math.Max(confidence, CodeFound);
        }
        var quote = QuoteRange.Around(best, question.Value).Text;
        return LacksValue(quote, question) || OtherTime.IsIn(best, quote, question)
            ? confidence / (confidence + (Contradicted * (1 - confidence)))
            : confidence;
    }

    public static double Of(ReadOnlySpan<double> signals, ReadOnlySpan<double> weights) =>
        1 / (1 + Math.Exp(-(TensorPrimitives.Dot(signals, weights[..signals.Length]) + weights[^1])));

    /// <summary>
    /// How likely any sentence answers, by the model that reads it with the question: the likeliest, and all of them. The best sentence's
    /// lead over others; how near it is, its neighbours and its document; whether the kind of thing asked for is missing; the word of the
    /// question that is spoken of least; and how many words it has: a long question tells more than its answer repeats. A document that is
    /// nearer than its best sentence speaks of the subject, but does not say what was asked. Then the models' own
    /// numbers: a score means more for some kinds of questions than for others, and documents answer some kinds more often.
    /// </summary>
    public static ImmutableArray<double> SignalsOf(QuestionWords question, IReadOnlyList<Candidate> ranking)
    {
        var best = ranking[0];
        var answers = ranking.Select(c => c.Answers).OfType<double>().DefaultIfEmpty().ToList();
        return
        [
            answers.Max(), Math.Log(answers.Sum(Math.Exp)),
            best.Score - ranking[Math.Min(FollowersMax, ranking.Count - 1)].Score,
            best.Meaning, best.Beside, DocumentScore(ranking),
            LacksValue(QuoteRange.Around(best, question.Value).Text, question) ? 1 : 0,
            (best.Coverage ?? Coverage.Unknown).Least, Math.Min(question.All.Count, WordsMax),
            .. best.Reading, .. new double[(2 * SentenceModel.Width) - best.Reading.Length],
        ];
    }

    private static ImmutableArray<double> ReadWeights()
    {
        using var reader = new StreamReader(typeof(Confidence).Assembly.GetManifestResourceStream(WeightsFile)!);
        var numbers = reader.ReadToEnd().Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        return [.. numbers.Select(n => double.Parse(n, CultureInfo.InvariantCulture))];
    }

    private static bool LacksValue(string quote, QuestionWords question) =>
        question.Value?.IsIn(GermanGlossary.ToEnglish(quote)) == false;

    /// <summary>The mean of the nearest passages of the document in which the best sentence stands.</summary>
    private static double DocumentScore(IReadOnlyList<Candidate> ranking) => ranking
        .Select(c => c.Passage).Where(p => p.Source == ranking[0].Passage.Source && p.Path == ranking[0].Passage.Path)
        .DistinctBy(p => p.Id).Select(p => (double)p.Score).OrderDescending().Take(PassagesMax).Average();
}
