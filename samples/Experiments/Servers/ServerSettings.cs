using MiniMilvus.Core.Errors;
using MiniMilvus.Engine.Configuration;
using MiniMilvus.Host.Cli;

namespace MiniMilvus.Experiments;

/// <summary>Server settings for <c>--set</c> and <c>--sweep</c>, validated by the server's own parser.</summary>
internal static class ServerSettings
{
    private static readonly string[] s_reserved =
    [
        "DataFolder", "Listen", "GrpcPort", "HttpPort", "Roles", "CoordinatorAddress", "StorageType", "Woodpecker:Storage:Type",
        "Minio:Address",
    ];

    /// <summary>Splits <c>NAME=VALUE</c>. The name may be written with dots or colons, in any case.</summary>
    public static (string Name, string Value) Split(string option, string text)
    {
        if (text.Split('=', 2) is not [{ Length: > 0 } given, var value])
        {
            throw MiniMilvusException.Invalid($"{option}: expected NAME=VALUE, found '{text}'");
        }

        var name = given.Replace('.', ':');
        name = Settings.Keys.Keys.FirstOrDefault(key => key.Equals(name, StringComparison.OrdinalIgnoreCase)) ?? name;
        return s_reserved.Contains(name)
            ? throw MiniMilvusException.Invalid($"{option}: the run chooses {name} itself; see --backends, --s3 and --output")
            : (name, value);
    }

    /// <summary>The environment variables that pass settings to a server.</summary>
    public static Dictionary<string, string> ToVariables(Dictionary<string, string> settings) =>
        settings.ToDictionary(s => $"MINIMILVUS__{s.Key.Replace(":", "__", StringComparison.Ordinal)}", s => s.Value);

    /// <exception cref="MiniMilvusException">An unknown name or an invalid value.</exception>
    public static Settings Parse(IReadOnlyDictionary<string, string> settings) =>
        Settings.Load(settings.ToDictionary(s => s.Key, string? (s) => s.Value), file: null);

    /// <summary>Every setting that the run does not choose itself, with secrets masked, and those that are not the default.</summary>
    public static (Dictionary<string, string> All, List<string> Changed) Effective(RunSettings run)
    {
        var all = Parse(WithBudget(run, run.Set)).Effective
            .Where(s => !s_reserved.Contains(s.Key) && run.Backends.Any(run.TakesSettings)).ToList();
        return (all.ToDictionary(s => s.Key, s => s.Value),
            [.. all.Where(s => s.Source != Settings.DefaultSource && !run.Sweep.ContainsKey(s.Key)).Select(s => $"{s.Key}={s.Value}")]);
    }

    /// <summary>Applies <see cref="RunSettings.IsFlushBudgetSpent"/>, unless an option or the environment sets the budget.</summary>
    public static Dictionary<string, string> WithBudget(RunSettings run, IReadOnlyDictionary<string, string> settings) =>
        run.IsFlushBudgetSpent && Parse(settings).Effective.Any(s => s is { Key: "Woodpecker:FlushBudget", Source: Settings.DefaultSource })
            ? new(settings) { ["Woodpecker:FlushBudget"] = "0" }
            : new(settings);
}
