namespace MiniMilvus.Experiments.Tests;

/// <summary>Writes synthetic runs into a temporary folder.</summary>
public abstract class ReportFixture : IDisposable
{
    private protected static readonly RunRecord Record = new(
        "Freshness", "0123456789abcdef", DateTimeOffset.UnixEpoch, new("Linux", "Test CPU", 2, 1L << 33, ".NET 10"),
        new() { Repeats = 5, Seed = 7, BucketLatencyMs = 45, Backends = [Backends.Local, Backends.SimulatedBucket] });

    private readonly TemporaryFolder _folder = new();

    protected string Output => _folder.Path;

    public void Dispose() => _folder.Delete();

    private protected static string PageOf(string folder) => File.ReadAllText(Path.Combine(folder, "report.html"));

    /// <summary>Log-normal latencies at the rates 1 to <paramref name="rates"/>. The samples of a repeat share an offset.</summary>
    private protected static List<Sample> Noise(int seed, string backend = Backends.Local, int rates = 3, int repeats = 5)
    {
        var random = new Random(seed);
        return
        [
            .. from rate in Enumerable.Range(1, rates)
               from repeat in Enumerable.Range(1, repeats)
               let offset = MathNet.Numerics.Distributions.Normal.Sample(random, 0, 0.1)
               from _ in Enumerable.Range(0, 11)
               select new Sample("latency", new(backend), repeat, "", rate, "ack_ms", 10 * Math.Exp(offset + (random.NextDouble() / 20))),
        ];
    }

    private protected string Write(IReadOnlyList<Sample> samples, RunRecord? record = null, params Experiment[] experiments)
    {
        var folder = RunFolder.Create(Output, "Freshness", Record.Started);
        Report.Write(folder, record ?? Record, samples, experiments.Length == 0 ? [new Latency()] : experiments);
        return folder;
    }

    private protected sealed class Latency(Func<Figure, Figure>? change = null, bool isTimeline = false) : Experiment("latency", 1)
    {
        public override IReadOnlyList<(string Name, string Meaning)> Columns => [("ack_ms", "time until the acknowledgment")];

        public override bool IsTimeline => isTimeline;

        public override Task MeasureAsync(Trial trial, CancellationToken ct) => throw new NotSupportedException();

        public override IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples)
        {
            var lines = samples.BySetup().Select(setup => Line.Of(setup.Key, setup.ByX(Statistics.Median)));
            var panel = new Panel("", new("rate (1/s)"), new("latency (ms)", IsLog: true), [.. lines]);
            var figure = new Figure("latency", "The title", "The caption", "The finding", [panel]) { Table = [["head"], ["The cell"]] };
            yield return change?.Invoke(figure) ?? figure;
        }
    }
}
