using System.Collections.Immutable;
using System.Globalization;
using MiniMilvus.Contracts.Wire.Schema;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Expressions;
using MiniMilvus.Core.Query;
using MiniMilvus.Core.Rows;
using MiniMilvus.Core.Schema;
using MiniMilvus.Proxy.Reading;
using CollectionSchema = MiniMilvus.Core.Schema.CollectionSchema;

namespace MiniMilvus.Proxy.Search;

/// <summary>
/// Milvus's decay ranker: hits lose score with the distance of a number, mostly a time, from an origin. It orders the hits that the search
/// finds and looks for no others.
/// </summary>
internal sealed class DecayRanker
{
    private readonly Func<double, double> _factorOf;
    private readonly bool _isNormalised;

    private DecayRanker(FieldId field, Func<double, double> factorOf, bool isNormalised, string mode) =>
        (Field, _factorOf, _isNormalised, ScoreMode) = (field, factorOf, isNormalised, mode);

    /// <summary>The column that <see cref="Rank"/> needs.</summary>
    public FieldId Field { get; }

    /// <summary>What a row is worth that several searches of a hybrid search find: the max of its scores, their sum or avg.</summary>
    public string ScoreMode { get; }

    public static DecayRanker Of(FunctionSchema function, RequestParams parameters, CollectionSchema schema)
    {
        var name = function.InputFieldNames.Count == 1 ? function.InputFieldNames[0] : "";
        if (schema.Find(name) is not { IsNullable: false } field
            || ColumnTypes.Of(field).FilterKind is not (FilterValueKind.Int or FilterValueKind.Float))
        {
            throw MiniMilvusException.Invalid(
                $"decay: expected one input field, a number that is not nullable, found {string.Join(", ", function.InputFieldNames)}");
        }

        var scale = Number("scale", null, v => v > 0, "above 0");
        var origin = Number("origin", null, _ => true, "a number");
        var offset = Number("offset", 0, v => v >= 0, "at least 0");
        var decay = Number("decay", 0.5, v => v is > 0 and < 1, "between 0 and 1");
        Func<double, double> curve = parameters.Text("function") switch
        {
            "gauss" => far => Math.Pow(decay, far * far / (scale * scale)),
            "exp" => far => Math.Pow(decay, far / scale),
            "linear" => far => Math.Max(decay, 1 - ((1 - decay) * far / scale)),
            var other => throw MiniMilvusException.Invalid($"decay: expected the function gauss, exp or linear, found '{other}'"),
        };
        var mode = parameters.Text("score_mode") ?? "max";
        return mode is "max" or "sum" or "avg"
            ? new DecayRanker(
                field.Id, value => curve(Math.Max(0, Math.Abs(value - origin) - offset)), parameters.Flag("norm_score"), mode)
            : throw MiniMilvusException.Invalid($"decay, score_mode: expected max, sum or avg, found '{mode}'");

        double Number(string key, double? missing, Func<double, bool> isValid, string expected)
        {
            var text = parameters.Text(key);
            var value = text is null ? missing
                : double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out var given) && double.IsFinite(given) ? given
                : (double?)null;
            return value is { } number && isValid(number)
                ? number
                : throw MiniMilvusException.Invalid($"decay, {key}: expected {expected}, found {text ?? "none"}");
        }
    }

    /// <param name="metric">Distances count as similarities, as in a weighted ranking.</param>
    public SearchResult Rank(SearchResult result, MetricType metric)
    {
        var values = result.Columns.First(c => c.Field == Field);
        var (counts, picks, scores) = (ImmutableArray.CreateBuilder<int>(), new List<RowPick>(), ImmutableArray.CreateBuilder<float>());
        var first = 0;
        foreach (var count in result.Counts)
        {
            var ranked = Enumerable.Range(first, count)
                .Select(row => (Row: row, Score: (float)(Similarity(result.Scores[row], metric) * FactorOf(values, row))))
                .OrderByDescending(hit => hit.Score).ToList();
            counts.Add(ranked.Count);
            picks.AddRange(ranked.Select(hit => new RowPick(0, hit.Row)));
            scores.AddRange(ranked.Select(hit => hit.Score));
            first += count;
        }

        return ResultReducer.Pick([result], counts.ToImmutable(), picks) with { Scores = scores.ToImmutable() };
    }

    /// <param name="values">Of <see cref="Field"/>.</param>
    public double FactorOf(Column values, int row) => _factorOf(values.ValueAt(row).Number);

    /// <summary>Larger is better, whatever the metric.</summary>
    public double Similarity(float score, MetricType metric) =>
        _isNormalised || metric.IsDistance() ? Reranker.Normalised(score, metric) : score;
}
