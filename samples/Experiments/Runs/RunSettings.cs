using System.Text.Json.Serialization;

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

    /// <summary>The path of a native build of these experiments, which can run with instruments.</summary>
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

    /// <summary>The options that take numbers, such as <c>--rows</c> and <c>--probes</c>, if they were given.</summary>
    public IReadOnlyDictionary<string, int[]> Options { get; init; } = new Dictionary<string, int[]>();

    /// <summary>Those options that <c>--sweep</c> gives their values, which combine with those of <see cref="Sweep"/>.</summary>
    public IReadOnlyDictionary<string, int[]> SweptOptions { get; init; } = new Dictionary<string, int[]>();

    /// <summary>The names given to each <see cref="NamesOption"/>.</summary>
    public IReadOnlyDictionary<string, string[]> Names { get; init; } = new Dictionary<string, string[]>();

    /// <summary>The command line, without secrets.</summary>
    public string Arguments { get; init; } = "";

    public IndexSpec Index { get; init; } = IndexSpec.Default;

    /// <summary>The names of the options on the command line.</summary>
    public IReadOnlyList<string> Given { get; init; } = [];

    [JsonIgnore]
    public string Output { get; init; } = "out";

    /// <summary>Those of the <see cref="Backends"/> that are not an <see cref="OwnServer"/>.</summary>
    [JsonIgnore]
    public IReadOnlyDictionary<string, TargetSpec> Targets { get; init; } = new Dictionary<string, TargetSpec>();

    /// <summary>The builds of <c>--server</c>.</summary>
    [JsonIgnore]
    public IReadOnlyList<ServerBuild> Builds { get; init; } = [];

    /// <summary>Whether the run's buckets are <see cref="SimulatedBucket"/>s.</summary>
    [JsonIgnore]
    public bool SimulatesBucket => S3 is null && Backends.Any(MiniMilvus.Experiments.Backends.IsBucket);

    [JsonIgnore]
    public VectorSet? Data { get; init; }

    [JsonIgnore]
    public string? StopCommand { get; init; }

    [JsonIgnore]
    public string? StartCommand { get; init; }

    public IVectors VectorsOf(int seed) => (IVectors?)Data ?? new SyntheticVectors(seed);

    public bool TakesSettings(string backend) => Targets.GetValueOrDefault(backend) is null or { IsMilvus: true, Address: null };

    public bool HasShards(string backend) => Targets.GetValueOrDefault(backend) is null or { IsMilvus: true };

    public bool CanCrash(string backend) =>
        Targets.GetValueOrDefault(backend) is not { } spec || (spec.Address is null ? spec.IsDurable : StopCommand is not null);
}
