using MiniMilvus.Client;

namespace MiniMilvus.Experiments.Tests;

/// <summary>Row n is at distance n from the query. Keys 10 to 49 exist from time 1, and searches run from time 10 to 11.</summary>
public sealed class RunbookScorerTests
{
    private static readonly VectorSet s_line = new("line", [.. Enumerable.Range(0, 100).Select(n => new float[] { n, 0 })], [[0, 0]]);

    [Theory]
    [InlineData(2, 3, 7, 1.0, false)]
    [InlineData(2, 3, 10, 0.7, false)]
    [InlineData(9, 10.5, 7, 1.0, false)]
    [InlineData(9, 10.5, 10, 1.0, false)]
    [InlineData(12, 13, 10, 1.0, false)]
    [InlineData(12, 13, 7, 0.7, true)]
    public void Insert_is_required_once_acknowledged(double sent, double acknowledged, int firstHit, double recall, bool isViolation) =>
        Assert.Equal((recall, isViolation), Score(new(7, 10, 7, sent, acknowledged), Ten(firstHit)));

    [Theory]
    [InlineData(2, 3, 12, 1.0, false)]
    [InlineData(2, 3, 10, 0.8, true)]
    [InlineData(10.5, 12, 10, 1.0, false)]
    [InlineData(10.5, 12, 12, 1.0, false)]
    [InlineData(9, 10.5, 10, 1.0, false)]
    [InlineData(12, 13, 12, 0.8, false)]
    public void Delete_is_required_once_acknowledged(double sent, double acknowledged, int firstHit, double recall, bool isViolation) =>
        Assert.Equal((recall, isViolation), Score(new(10, 12, null, sent, acknowledged), Ten(firstHit)));

    [Theory]
    [InlineData(3, 14, 1.0)]
    [InlineData(3, 10, 0.6)]
    [InlineData(12, 14, 1.0)]
    [InlineData(12, 10, 1.0)]
    public void Stale_replacement_is_a_miss(double acknowledged, int firstHit, double recall) =>
        Assert.Equal((recall, false), Score(new(10, 14, 90, 2, acknowledged), Ten(firstHit)));

    [Fact]
    public void Hit_in_flight_does_not_hide_a_miss() => Assert.Equal((0.9, false), Score(new(0, 1, 0, 9, 12), [0, .. Ten(11)[..9]]));

    [Theory]
    [InlineData(19, 1.0)]
    [InlineData(119, 1.0)]
    [InlineData(18, 0.9)]
    public void Either_of_two_tied_rows_is_a_hit_but_a_repeated_key_is_not(int last, double recall) =>
        Assert.Equal((recall, false), Score(new(119, 120, 119, 2, 3), [.. Ten(10)[..9], last]));

    [Fact]
    public void Fewer_than_ten_rows_are_all_required() => Assert.Equal((0.5, false), Score(new(12, 50, null, 2, 3), [10]));

    [Fact]
    public void Inner_product_prefers_long_vectors() => Assert.Equal(
        (1.0, false), Score(new(0, 1, 0, 2, 3), Ten(40), s_line with { Metric = SimilarityMetricType.Ip, Queries = [[1, 0]] }));

    private static long[] Ten(int first) => [.. Enumerable.Range(first, 10).Select(key => (long)key)];

    private static (double Recall, bool IsViolation) Score(KeyRange write, long[] hits, VectorSet? data = null)
    {
        var ledger = new Ledger();
        foreach (var (start, end, row, sent, acknowledged) in new[] { new(10, 50, 10, 0, 1), write })
        {
            Array.ForEach(Target.Keys(start, end - start),
                key => ledger.Begin(key, new(sent) { Acknowledged = acknowledged }, _ => (row + key - start) % 100));
        }

        var score = Assert.Single(Scorer.ScoreAll(ledger, [new(1, 0, 10, 10, 11, hits)], data ?? s_line, default));
        return (score.Recall, score.Resurrected is not null);
    }

    private sealed record KeyRange(int Start, int End, int? FirstRow, double Sent, double Acknowledged);
}
