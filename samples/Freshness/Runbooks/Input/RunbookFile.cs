using System.Globalization;
using MiniMilvus.Core.Errors;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace MiniMilvus.Freshness.Runbooks;

/// <summary>Reads the runbook format of big-ann-benchmarks, with the additions that runbooks.md describes.</summary>
internal static class RunbookFile
{
    private const int KeyMax = 1_000_000_000, SecondsMax = 3600;

    /// <param name="dataSet">The top-level key; null if the file has only one.</param>
    public static Runbook Read(string path, string? dataSet)
    {
        try
        {
            using var text = File.OpenText(path);
            var yaml = new YamlStream();
            yaml.Load(text);
            var sets = Entries(yaml.Documents is [var only] ? only.RootNode : null, "one YAML document that maps data sets to steps");
            dataSet ??= sets.Count == 1 ? sets.Keys.Single() : "";
            Require(sets.ContainsKey(dataSet), $"choose a data set with --dataset: {string.Join(", ", sets.Keys)}");
            var runbook = new Runbook(Path.GetFileNameWithoutExtension(path), ReadSteps(sets[dataSet]));
            runbook.Phases().ForEach(CheckConcurrency);
            return runbook;
        }
        catch (Exception e)
            when (e is FormatException or YamlException or InvalidOperationException or IOException or UnauthorizedAccessException)
        {
            throw MiniMilvusException.Invalid($"{path}: {(e is YamlException at ? $"line {at.Start.Line}: " : "")}{e.Message}");
        }
    }

    public static void CheckRanges(Runbook runbook, int rows)
    {
        if (runbook.Steps.FirstOrDefault(s => s.RowsNeeded > rows) is { } step)
        {
            throw MiniMilvusException.Invalid($"{runbook.Name}: step {step.Number}: expected a range within the {rows} vectors, "
                + $"found one that ends at {step.RowsNeeded}; --scale shrinks a runbook");
        }
    }

    private static List<Step> ReadSteps(YamlNode dataSet)
    {
        var entries = Entries(dataSet, "numbered steps below the name of the data set");
        var steps = new List<Step>();

        // Other entries, such as max_pts and gt_url, are not needed.
        var count = entries.Count(entry => entry.Value is YamlMappingNode || entry.Key.All(char.IsAsciiDigit));
        for (var number = 1; number <= count; number++)
        {
            try
            {
                Require(entries.TryGetValue($"{number}", out var node), "not found; number the steps from 1, without gaps");
                steps.Add(ReadStep(Entries(node, "an operation and its arguments")) with { Number = number });
            }
            catch (FormatException e)
            {
                throw new FormatException($"step {number}: {e.Message}", e);
            }
        }

        Require(steps.Exists(s => s.Count > 0 && s.Operation != Operation.Delete), "expected a step that inserts rows, found none");
        return steps;
    }

    private static Step ReadStep(Dictionary<string, YamlNode> fields)
    {
        var name = Take("operation");
        var step = name switch
        {
            "insert" => Range(Operation.Insert, ""),
            "delete" => Range(Operation.Delete, ""),
            "replace" => Replace(Range(Operation.Replace, "tags_"), Range(Operation.Replace, "ids_")),
            "search" => new(Operation.Search),
            "rest" => new(Operation.Rest) { Seconds = Number("seconds", 0, SecondsMax) },
            "kill" => new(Operation.Kill),
            "freeze" => new(Operation.Freeze) { Seconds = Number("seconds", 0, Target.RequestSecondsMax / 2) },
            _ => throw new FormatException($"expected insert, delete, replace, search, rest, kill or freeze, found '{name}'"),
        };
        step = step with
        {
            Rate = step.IsWrite && fields.ContainsKey("rate") ? Number("rate", 1, KeyMax) : 0,
            After = step.IsFault && fields.ContainsKey("after") ? Number("after", 0, SecondsMax) : 0,
            IsConcurrent = fields.ContainsKey("concurrent") && (bool.TryParse(Take("concurrent"), out var flag)
                ? flag
                : throw new FormatException("concurrent: expected true or false")),
        };
        Require(fields.Count == 0, $"{name} has no argument '{fields.Keys.FirstOrDefault()}'");
        return step;

        string Take(string key) => fields.Remove(key, out var value) ? value.ToString() : throw new FormatException($"'{key}' is missing");

        double Number(string key, double min, int max)
        {
            var text = Take(key);
            var digits = text.Replace("_", "", StringComparison.Ordinal);
            return double.TryParse(digits, NumberStyles.Float, CultureInfo.InvariantCulture, out var value) && value >= min && value <= max
                ? value
                : throw new FormatException($"{key}: expected a number from {min} to {max}, found '{text}'");
        }

        Step Range(Operation operation, string prefix)
        {
            var start = Number($"{prefix}start", 0, KeyMax);
            var end = Number($"{prefix}end", start, KeyMax);
            Require(double.IsInteger(start) && double.IsInteger(end), $"expected a range of whole numbers, found {start} to {end}");
            return new(operation, (int)start, (int)end);
        }
    }

    private static Step Replace(Step tags, Step ids) => tags.Count == ids.Count
        ? tags with { FirstRow = ids.Start }
        : throw new FormatException($"expected as many ids as tags, found {ids.Count} ids and {tags.Count} tags");

    /// <summary>Concurrent writes to one key would leave its expected value undefined.</summary>
    private static void CheckConcurrency(List<Step> phase)
    {
        foreach (var (first, second) in phase.SelectMany((step, i) => phase.Take(i).Select(earlier => (earlier, step))))
        {
            var conflict = Math.Max(first.Start, second.Start) < Math.Min(first.End, second.End) ? "both write the same keys"
                : first.IsFault && second.IsFault ? "both are faults"
                : first.Operation == Operation.Rest || second.Operation == Operation.Rest ? "a rest runs alone"
                : null;
            Require(conflict is null, $"step {second.Number}: cannot be concurrent with step {first.Number}, because {conflict}");
        }
    }

    private static Dictionary<string, YamlNode> Entries(YamlNode? node, string expected) => node is YamlMappingNode mapping
        ? mapping.Children.ToDictionary(entry => entry.Key.ToString(), entry => entry.Value)
        : throw new FormatException($"expected {expected}");

    private static void Require(bool holds, string message)
    {
        if (!holds)
        {
            throw new FormatException(message);
        }
    }
}
