using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Rag.Answering;

namespace MiniMilvus.Rag.Evaluation;

/// <summary>
/// The weights of <see cref="Confidence"/> that tell answerable questions from others best (logistic regression), and the
/// threshold that serves people best.
/// </summary>
/// <param name="Right">Questions that are then answered right, or refused right.</param>
internal sealed record Calibration(ImmutableArray<double> Weights, double Threshold, int Right, int Questions)
{
    private const int Steps = 5_000;
    private const double StepSize = 0.5;
    private const double Shrinkage = 0.01;

    /// <summary>Of the questions that people ask. The documents here have more that they cannot answer.</summary>
    private const double AnswerableShare = 0.7;

    /// <summary>Of a wrong answer, beside a needless "I don't know": that still shows the nearest sentence.</summary>
    private const double Harm = 1.5;

    /// <summary>Of thresholds that serve people nearly alike, the highest.</summary>
    private const double Alike = 0.0025;

    public static Calibration Fit(IReadOnlyList<QuestionResult> results)
    {
        var rows = results.Where(r => r.Signals.Length > 0).Select(r => (r.Signals, r.Question.IsAnswerable, r.ShowsAnswer))
            .Concat(results.Select(r => r.Without).OfType<ResultWithoutAnswer>()
                .Select(w => (w.Signals, IsAnswerable: false, ShowsAnswer: false)))
            .ToList();
        var weights = Weigh([.. rows.Select(r => r.Signals)], [.. rows.Select(r => r.IsAnswerable)]);
        var confidences = rows.Select(r => Confidence.Of(r.Signals.AsSpan(), weights.AsSpan())).ToList();
        var answerable = rows.Count(r => r.IsAnswerable);
        var served = Enumerable.Range(1, 99).Select(percent => percent / 100.0).Select(t => (
            Threshold: t,
            Share: (AnswerableShare * Right(t, isAnswerable: true) / answerable)
                + (Harm * (1 - AnswerableShare) * Right(t, isAnswerable: false) / (rows.Count - answerable)))).ToList();
        var threshold = served.Last(s => s.Share >= served.Max(o => o.Share) - Alike).Threshold;
        var right = Right(threshold, isAnswerable: true) + Right(threshold, isAnswerable: false);
        return new Calibration(weights, threshold, right, rows.Count);

        int Right(double at, bool isAnswerable) => rows.Zip(confidences).Count(r =>
            r.First.IsAnswerable == isAnswerable && (isAnswerable ? r.Second >= at && r.First.ShowsAnswer : r.Second < at));
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"Confidence: weights {RankingFit.Format(Weights)}; threshold {Threshold:F2}: {Right} of {Questions} right.");

    /// <summary>Gradient descent on signals of like spread.</summary>
    private static ImmutableArray<double> Weigh(ImmutableArray<double>[] signals, bool[] answerable)
    {
        var count = signals[0].Length;
        var means = Enumerable.Range(0, count).Select(i => signals.Average(s => s[i])).ToArray();
        var spreads = Enumerable.Range(0, count)
            .Select(i => Math.Sqrt(signals.Average(s => Math.Pow(s[i] - means[i], 2))) + 1e-9)
            .ToArray();
        var rows = signals.Select(s => s.Select((v, i) => (v - means[i]) / spreads[i]).ToArray()).ToArray();
        var share = answerable.Count(a => a) / (double)answerable.Length;
        var weights = new double[count + 1];
        for (var step = 0; step < Steps; step++)
        {
            var slopes = weights.Select((w, i) => i < count ? Shrinkage * w : 0).ToArray();
            for (var row = 0; row < rows.Length; row++)
            {
                var error = (Confidence.Of(rows[row], weights) - (answerable[row] ? 1 : 0))
                    / (rows.Length * 2 * (answerable[row] ? share : 1 - share));
                for (var i = 0; i < count; i++)
                {
                    slopes[i] += error * rows[row][i];
                }
                slopes[count] += error;
            }
            for (var i = 0; i <= count; i++)
            {
                weights[i] -= StepSize * slopes[i];
            }
        }
        var scaled = weights.Take(count).Select((w, i) => w / spreads[i]).ToList();
        return [.. scaled, weights[count] - scaled.Select((w, i) => w * means[i]).Sum()];
    }
}
