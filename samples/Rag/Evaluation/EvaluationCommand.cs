using System.Globalization;
using MiniMilvus.Client;
using MiniMilvus.Rag.Answering;
using MiniMilvus.Rag.Embedding;
using MiniMilvus.Rag.Terminal;

namespace MiniMilvus.Rag.Evaluation;

/// <summary><c>--eval</c>, <c>--eval-folder</c> and <c>--calibrate</c>.</summary>
internal sealed class EvaluationCommand(RagOptions options, IScreen screen)
{
    /// <summary>Returns the exit code.</summary>
    public async Task<int> RunAsync(MilvusClient client, MilvusClient outside, Embedder embedder, Answerer answerer, CancellationToken ct)
    {
        if (!options.Calibrate && options.EvaluationFolder is { } set && BeirSet.IsIn(set))
        {
            var beir = new BeirEvaluator(client, embedder, answerer, $"{options.Collection}_eval_beir");
            screen.Info(await screen.ProgressAsync(progress => beir.RunAsync(new BeirSet(set), progress, ct)));
            return 0;
        }
        var included = options.Calibrate || options.EvaluationFolder is null
            ? EvaluationCollection.LoadAll(EvaluationCollection.DefaultRoot)
            : [];
        var given = options.EvaluationFolder is { } folder ? QuestionFolder.LoadAll(folder) : null;
        var collections = options.Calibrate
            ? [.. included.Concat(given ?? []).Where(c => c.Use == EvaluationCollection.Calibration)]
            : given ?? [.. included.Where(c => c.Use != EvaluationCollection.Calibration)];
        var comparesVectors = given is null && !options.Calibrate;
        var evaluator = new Evaluator(
            client, outside, embedder, answerer, $"{options.Collection}_eval", comparesVectors ? options.Passages : null);
        var report = await screen.ProgressAsync(progress => evaluator.RunAsync(collections, progress, ct));
        if (options.Calibrate)
        {
            ShowWeights(report);
            return 0;
        }
        if (comparesVectors)
        {
            var large = new LargeStore(client, embedder, $"{options.Collection}_eval_large", options.Passages);
            report = report with { LargeStore = await screen.ProgressAsync(progress => large.RunAsync(included, progress, ct)) };
        }
        screen.Show(report);
        return given is not null || report.Result.Ranks.AmongFive >= Evaluator.AimedAt ? 0 : 1;
    }

    private void ShowWeights(EvaluationReport report)
    {
        const string tooFew = "too few questions";
        foreach (var results in report.Collections.SelectMany(c => c.Results).GroupBy(r => r.IsReranked))
        {
            var confidence = Calibration.FitConfidence(results);
            var name = results.Key ? nameof(Scoring.Models) : nameof(Scoring.Words);
            screen.Info($"Weights for Scoring.{name}, {results.Count()} questions");
            screen.Info($"  Ranking: {Calibration.FitRanking(results)?.ToString() ?? tooFew}");
            screen.Info($"  Confidence: {confidence?.Weights.ToString() ?? tooFew}");
            screen.Info($"  Bias: {confidence?.Bias.ToString("F2", CultureInfo.InvariantCulture) ?? tooFew}");
        }
    }
}
