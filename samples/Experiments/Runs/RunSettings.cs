namespace MiniMilvus.Experiments;

/// <summary>What the command line asked for.</summary>
internal sealed record RunSettings
{
    public bool IsQuick { get; init; }

    public int Seed { get; init; } = 1;

    public int Repeats { get; init; } = 1;

    /// <summary>The time limit of each <see cref="WarmUp"/>.</summary>
    public int WarmUpSecondsMax { get; init; }

    public IReadOnlyList<string> Experiments { get; init; } = [];

    public IReadOnlyList<string> Backends { get; init; } = [];

    /// <summary>The server that <see cref="Experiments.Backends.External"/> stands for.</summary>
    public string? Address { get; init; }

    /// <summary>The path of the native server, or null for the server of this build.</summary>
    public string? Native { get; init; }

    /// <summary>The endpoint of <see cref="Experiments.Backends.S3Bucket"/>.</summary>
    public string? S3 { get; init; }

    /// <summary>The median latency of a request to the simulated bucket.</summary>
    public double BucketLatencyMs { get; init; } = 30;

    /// <summary>Whether servers start without a flush budget, which a short run under sustained load would never spend.</summary>
    public bool IsFlushBudgetSpent { get; init; }

    /// <summary>Server settings for every setup.</summary>
    public IReadOnlyDictionary<string, string> Set { get; init; } = new Dictionary<string, string>();

    /// <summary>Server settings of which every combination is measured.</summary>
    public IReadOnlyDictionary<string, string[]> Sweep { get; init; } = new Dictionary<string, string[]>();

    /// <summary>The options that only one of the sample programs has, such as <c>--probes</c>, if they were given.</summary>
    public IReadOnlyDictionary<string, int[]> Options { get; init; } = new Dictionary<string, int[]>();

    /// <summary>The same for each <see cref="NamesOption"/>.</summary>
    public IReadOnlyDictionary<string, string[]> Names { get; init; } = new Dictionary<string, string[]>();
}
