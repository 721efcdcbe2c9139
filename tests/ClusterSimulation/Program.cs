using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.ClusterSimulation.Scenarios;
using MiniMilvus.ClusterSimulation.World;
using MiniMilvus.Simulation.Scheduling;

namespace MiniMilvus.ClusterSimulation;

/// <summary>Runs scenarios in a process of their own, because the simulation parks the thread pool.</summary>
internal static class Program
{
    private const string Usage = "FIRST-SEED COUNT REGEX [--log]: runs the scenarios whose names match";

    public static int Main(string[] args)
    {
        CultureInfo.CurrentCulture = CultureInfo.InvariantCulture;
        if (args is not ["serve"])
        {
            return Execute(args);
        }

        // The tests send one command after another, so that they share the compiled code.
        while (Console.ReadLine() is { } command)
        {
            var exitCode = Execute(command.Split('\t'));
            Console.WriteLine($"{Simulation.Console.Program.AnswerEnd}{exitCode}");
        }

        return 0;
    }

    private static int Execute(string[] args)
    {
        if (args is not [var firstText, var countText, var selection, .. ([] or ["--log"]) and var flags]
            || !int.TryParse(firstText, out var first) || !int.TryParse(countText, out var count))
        {
            Console.WriteLine(Usage);
            return 2;
        }

        using var gate = new ThreadPoolGate();
        var results = (from seed in Enumerable.Range(first, count)
                       from run in Selection.All()
                       where Regex.IsMatch($"{run}", selection)
                       select Passes(gate, run, seed, printsLog: flags.Length > 0)).ToList();
        Console.WriteLine($"{results.Count(passed => passed)} of {results.Count} passed");
        return results.Count > 0 && results.TrueForAll(passed => passed) ? 0 : 1;
    }

    private static bool Passes(ThreadPoolGate gate, Run run, int seed, bool printsLog)
    {
        using var world = new ClusterWorld(seed, run.HasLogStores);
        var summary = "";
        try
        {
            world.Run(gate, async () => summary = await run.Scenario.RunAsync(world));
        }
        catch (SimulationHangException e)
        {
            world.Violations.Add(e.Message);
        }

        (printsLog ? world.Log.Lines : []).ForEach(Console.WriteLine);
        Console.WriteLine($"seed {seed}  {run,-48} {summary,-42} trace {world.Scheduler.Trace:x16}");
        world.Violations.Take(5).ToList().ForEach(violation => Console.WriteLine($"    FAILED {violation}"));
        return world.Violations.Count == 0;
    }
}
