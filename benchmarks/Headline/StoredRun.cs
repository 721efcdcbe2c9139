using System.Text.Json;
using MiniMilvus.Benchmarks.Measuring;
using Machine = MiniMilvus.Experiments.Machine;

namespace MiniMilvus.Benchmarks.Headline;

/// <summary>One repeat of one benchmark, in new processes: a line of the result file.</summary>
/// <param name="Benchmark">Its command line.</param>
internal sealed record StoredRun(string Benchmark, string Commit, Machine Machine, IReadOnlyList<Measurement> Figures)
{
    public const string ResultFile = "benchmarks/results/headline.jsonl";

    private static readonly JsonSerializerOptions s_json = new(JsonSerializerDefaults.Web)
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static List<StoredRun> ReadAll(string path)
    {
        try
        {
            return File.Exists(path) ? [.. File.ReadLines(path).Select(line => JsonSerializer.Deserialize<StoredRun>(line, s_json)!)] : [];
        }
        catch (JsonException e)
        {
            throw new FormatException($"{path}: expected one run per line, found an error: {e.Message}", e);
        }
    }

    /// <summary>Replaces the file atomically, so that an interruption loses only the repeat in progress.</summary>
    public static void WriteAll(string path, IEnumerable<StoredRun> runs)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllLines($"{path}.part", runs.Select(run => JsonSerializer.Serialize(run, s_json)));
        File.Move($"{path}.part", path, overwrite: true);
    }

    /// <summary>Describes the processor that the machines share.</summary>
    /// <exception cref="FormatException">They differ, so their figures cannot be published together.</exception>
    public static string CommonProcessor(IEnumerable<Machine> machines, string remedy)
    {
        string[] kinds = [.. machines.Select(machine => $"{machine.Cores} cores of {machine.Processor}").Distinct()];
        return kinds is [var only]
            ? only
            : throw new FormatException($"expected runs on one kind of processor, found {string.Join(" and ", kinds)}; {remedy}");
    }
}
