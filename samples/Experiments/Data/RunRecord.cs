namespace MiniMilvus.Experiments;

/// <summary>The content of <c>run.json</c>: what is needed to repeat a run and to judge its samples.</summary>
/// <param name="Program">The sample program: Freshness or Recovery.</param>
/// <param name="Commit">The commit that the program was built from, or "unknown".</param>
internal sealed record RunRecord(string Program, string Commit, DateTimeOffset Started, Machine Machine, RunSettings Settings)
{
    public RunStatus Status { get; init; }

    public double ElapsedSeconds { get; init; }

    /// <summary>Lost, duplicated or changed rows and broken consistency guarantees. The report begins with them.</summary>
    public IReadOnlyList<string> Violations { get; init; } = [];

    /// <summary>The error of each failed trial. The report shows them before any result.</summary>
    public IReadOnlyList<string> Failures { get; init; } = [];

    /// <summary>What limits the results, such as skipped experiments and unreachable rates.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];

    /// <summary>For each experiment, the setups on which a warm-up reached its time limit.</summary>
    public IReadOnlyDictionary<string, string[]> UnstableSetups { get; init; } = new Dictionary<string, string[]>();

    /// <summary>Every server setting before sweeps and the experiments' own changes, with secrets masked.</summary>
    public IReadOnlyDictionary<string, string> ServerSettings { get; init; } = new Dictionary<string, string>();

    /// <summary>The version and configuration of each of <c>--targets</c>.</summary>
    public IReadOnlyDictionary<string, string> Targets { get; init; } = new Dictionary<string, string>();

    /// <summary>The vectors, the index, and the server settings that the options or the environment changed.</summary>
    public string Conditions { get; init; } = "";

    /// <summary>For each experiment, its sizes and durations, and the server settings that it changed.</summary>
    public IReadOnlyDictionary<string, string[]> ExperimentSettings { get; init; } = new Dictionary<string, string[]>();
}

internal enum RunStatus
{
    Complete,
    Interrupted,
    Failed,
}

internal sealed record Machine(string OperatingSystem, string Processor, int Cores, long MemoryBytes, string Runtime);
