using System.Globalization;

namespace MiniMilvus.Experiments;

/// <summary>One combination of the values of <c>--sweep</c>.</summary>
/// <param name="Run">The run as if those values had been given with <c>--set</c> and as options.</param>
internal sealed record Variant(RunSettings Run, IReadOnlyList<(string Name, string Value)> Swept)
{
    /// <summary>Every combination. Without a sweep there is one.</summary>
    public static List<Variant> Of(RunSettings run)
    {
        List<Variant> variants = [new(run, [])];
        foreach (var (name, values) in run.Sweep)
        {
            variants = [.. variants.SelectMany(_ => values, (variant, value) => variant.WithSetting(name, value))];
        }

        foreach (var (option, values) in run.SweptOptions)
        {
            variants = [.. variants.SelectMany(_ => values, (variant, value) => variant.WithOption(option, value))];
        }

        return variants;
    }

    /// <summary>The combinations that a backend can apply: only our own servers take settings, and only Milvus has shards.</summary>
    public static List<Variant> Of(RunSettings run, string backend)
    {
        if (!run.TakesSettings(backend))
        {
            run = run with { Set = new Dictionary<string, string>(), Sweep = new Dictionary<string, string[]>() };
        }

        if (!run.HasShards(backend))
        {
            run = run with { SweptOptions = run.SweptOptions.Where(swept => swept.Key != Experiment.ShardsOption).ToDictionary() };
        }

        return Of(run);
    }

    /// <summary>Omits the settings that the experiment varies itself, so that their swept values become the points of one curve.</summary>
    public string LabelFor(Experiment experiment) =>
        string.Join(' ', Swept.ExceptBy(experiment.VariedSettings, swept => swept.Name).Select(swept => $"{swept.Name}={swept.Value}"));

    private Variant WithSetting(string name, string value) =>
        new(Run with { Set = new Dictionary<string, string>(Run.Set) { [name] = value } }, [.. Swept, (name, value)]);

    private Variant WithOption(string option, int value) => new(
        Run with { Options = new Dictionary<string, int[]>(Run.Options) { [option] = [value] } },
        [.. Swept, (option.TrimStart('-'), value.ToString(CultureInfo.InvariantCulture))]);
}
