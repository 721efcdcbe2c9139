namespace MiniMilvus.Experiments;

/// <summary>One measurement: a row of <c>samples.csv</c>.</summary>
/// <param name="Repeat">The repeat that it belongs to, from 1.</param>
/// <param name="Series">A categorical condition, such as a consistency level; may be empty.</param>
/// <param name="X">A numeric condition, such as the offered rate. In a timeline, the time in seconds.</param>
/// <param name="Metric">What was measured. The name ends in its unit, as in <c>ack_ms</c>.</param>
internal sealed record Sample(string Experiment, Setup Setup, int Repeat, string Series, double X, string Metric, double Value);

/// <summary>The server that a sample was measured on.</summary>
/// <param name="Backend">One of the names in <see cref="Backends"/>, or the label of a target.</param>
/// <param name="Variant">One of several builds, swept settings such as <c>Coordinator:PChannels=4</c>, or the run in a comparison.</param>
internal sealed record Setup(string Backend, string Variant = "")
{
    public string Label => Variant.Length == 0 ? Backend : $"{Backend}, {Variant}";
}

/// <summary>The names under which backends appear in samples and plots.</summary>
internal static class Backends
{
    public const string Local = "local";
    public const string Quorum = "quorum";
    public const string SimulatedBucket = "bucket (simulated)";
    public const string S3Bucket = "bucket (S3)";

    /// <summary>A server on either bucket, with a new process table at each start.</summary>
    public const string Container = "bucket, in a container";
    public const string External = "external";
    public const string SimulatedDisk = "disk (simulated)";

    /// <summary>The order of legends and tables.</summary>
    public static readonly string[] All = [Local, Quorum, SimulatedBucket, S3Bucket, External, SimulatedDisk, Container];

    public static bool IsBucket(string backend) => backend is SimulatedBucket or S3Bucket or Container;

    public static bool IsOwn(string backend) => backend is Local or Quorum || IsBucket(backend);
}

internal static class SampleQueries
{
    public static List<Sample> Of(this IEnumerable<Sample> samples, string metric, string? series = null) =>
        [.. samples.Where(s => s.Metric == metric && (series is null || s.Series == series))];

    /// <summary>Groups in a fixed order, although setups are measured in random order.</summary>
    public static List<IGrouping<Setup, Sample>> BySetup(this IEnumerable<Sample> samples) =>
    [
        .. samples.GroupBy(s => s.Setup).OrderBy(g => (uint)Array.IndexOf(Backends.All, g.Key.Backend))
            .ThenBy(g => g.Key.Backend, StringComparer.OrdinalIgnoreCase)
            .ThenBy(g => g.Key.Variant.Length).ThenBy(g => g.Key.Variant, StringComparer.Ordinal),
    ];

    /// <summary>One point for each X at which the estimate exists, in ascending order.</summary>
    public static List<Point> ByX(this IEnumerable<Sample> samples, Func<IEnumerable<Sample>, Estimate?> estimate) =>
    [
        .. samples.GroupBy(s => s.X).OrderBy(g => g.Key)
            .SelectMany(g => estimate(g) is { } y ? [new Point(g.Key, y)] : Array.Empty<Point>()),
    ];
}
