namespace MiniMilvus.Experiments;

/// <summary>
/// One question: how to measure it once, and how to plot the samples. A sample program runs every subclass in its assembly.
/// </summary>
/// <param name="name">Names it in <c>--only</c> and in <c>samples.csv</c>.</param>
/// <param name="order">Its place in the run and in the report.</param>
internal abstract class Experiment(string name, int order)
{
    public const string RowsOption = "--rows", SecondsOption = "--seconds", ShardsOption = "--shards";

    /// <summary>The options that every <see cref="TestCollection"/> and its server apply.</summary>
    public static readonly string[] Common =
        ["--vectors", "--text", "--metric", "--index", "--ef", ShardsOption, "--set", "--sweep", "--native"];

    /// <summary>The same, for an experiment that also calls <see cref="Trial.Rows"/> and <see cref="Trial.Seconds"/>.</summary>
    public static readonly string[] Sized = [.. Common, RowsOption, SecondsOption];

    public static readonly string[] CrashOptions = ["--stop-command", "--start-command"];

    public string Name => name;

    public int Order => order;

    /// <summary>If not null, the experiment runs only on request, and this is the help text of its option <c>--NAME</c>.</summary>
    public virtual string? OptionHelp => null;

    /// <summary>The meaning of the series, X and each metric, as (column or metric, meaning). The report prints it.</summary>
    public abstract IReadOnlyList<(string Name, string Meaning)> Columns { get; }

    /// <summary>Whether X is the time within a trial and not a condition. A comparison then pools the samples of all X.</summary>
    public virtual bool IsTimeline => false;

    /// <summary>Which of the run's backends to measure. By default, those that are an <see cref="OwnServer"/>.</summary>
    public virtual IEnumerable<string> Select(IReadOnlyList<string> backends) => backends.Where(Backends.IsOwn);

    /// <summary>The options that it applies. A run rejects one that none of its experiments applies. Null accepts all.</summary>
    public virtual IReadOnlyList<string>? Options => null;

    /// <summary>The server settings that its plot compares. It takes their values from <see cref="Trial.Values"/>.</summary>
    public virtual IEnumerable<string> VariedSettings => [];

    /// <summary>Whether it skips servers that cannot be killed.</summary>
    public virtual bool NeedsCrash => false;

    /// <summary>The <c>--targets</c> to add if no option names a server.</summary>
    public virtual string? DefaultTargets => null;

    /// <summary>The <c>--vectors</c> to use if no option names any.</summary>
    public virtual Task<string?> FindVectorsAsync(RunSettings run, CancellationToken ct) => Task.FromResult<string?>(null);

    /// <summary>Whether it traces or delays its server from within. No shipped build has those instruments.</summary>
    public virtual bool UsesInstruments(RunSettings run) => false;

    public IEnumerable<string> BackendsOf(RunSettings run) =>
        run.Builds.Count > 0 && UsesInstruments(run) ? [] : Select(run.Backends).Where(b => !NeedsCrash || run.CanCrash(b));

    /// <summary>How many of the run's repeats to take part in.</summary>
    public virtual int Repeats(RunSettings run) => run.Repeats;

    /// <summary>Measures one repeat on one setup.</summary>
    public abstract Task MeasureAsync(Trial trial, CancellationToken ct);

    /// <summary>Plots this experiment's samples. There is at least one, but an interrupted run may lack any of the others.</summary>
    public abstract IEnumerable<Figure> Plot(IReadOnlyList<Sample> samples);
}
