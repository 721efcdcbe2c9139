using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Simulation.Exploration;
using MiniMilvus.Simulation.Faults;
using MiniMilvus.Simulation.Golden;
using MiniMilvus.Simulation.Liveness;
using MiniMilvus.Simulation.Quorum;
using MiniMilvus.Simulation.Scheduling;
using MiniMilvus.Simulation.Walks;
using MiniMilvus.Simulation.Workload;
using MiniMilvus.Simulation.World;
using Out = System.Console;

namespace MiniMilvus.Simulation.Console;

/// <summary>
/// What the simulation can be asked for, each a word with its arguments. Prints what happened; exit code 1 when something is wrong.
/// </summary>
internal sealed class Verbs
{
    // One in about ten shows it: what a cut leaves is chance, and the story changes with every wait in it.
    private const int PowerCuts = 60;

    private const int LongerStories = 20;

    private static readonly SeedSize Longer = new() { Operations = 300, WithFaults = false };

    private bool _failed;
    private bool _printsLog;

    public int Run(string[] args)
    {
        switch (args)
        {
            case [.. var command, "--log"]:
                _printsLog = true;
                return Run(command);
            case ["trace", var file, .. var command]:
                using (var trace = new StreamWriter(file))
                {
                    SimScheduler.Recorder = trace.WriteLine;
                    return Run(command);
                }

            case [var name, var first, var count] when Scenarios.ByName.ContainsKey(name):
                RunSeeds(name, [.. Enumerable.Range(Number(first), Number(count))]);
                break;
            case ["seeds", .. var seeds]:
                RunSeeds("range", [.. seeds.Select(Number)]);
                break;
            case ["fresh", var first, var seconds]:
                Fresh(Number(first), Number(seconds));
                break;
            case ["liveness", var first, var count, var names]:
                RunLiveness(Number(first), Number(count), names);
                break;
            case ["steps" or "fork-steps", var kind, var first, var stride]:
                EveryStep(args[0], kind, Number(first), Number(stride));
                break;
            case ["stations"]:
                EveryStation();
                break;
            case ["mutant"]:
                Mutant();
                break;
            case ["explore", var place, var plot, var faults, var runs]:
                Explore(Enum.Parse<Place>(place), Enum.Parse<Plot>(plot), Number(faults), Number(runs));
                break;
            case ["golden", var file, var worlds]:
                CheckGolden(file, Number(worlds));
                break;
            case ["transcript", .. var rest]:
                return TranscriptVerb.Run(rest);
            case ["walk", var place, var first, var count]:
                Walk(Enum.Parse<Place>(place), Number(first), Number(count));
                break;
            case ["quorum", var first, var count]:
                WalkQuorum(Number(first), Number(count));
                break;
            default:
                Out.WriteLine($"""
                    {string.Join('|', Scenarios.ByName.Keys)} FIRST COUNT
                    seeds N… | fresh FIRST SECONDS | liveness FIRST COUNT REGEX
                    steps|fork-steps FAULT FIRST STRIDE | stations | mutant
                    walk PLACE FIRST COUNT | quorum FIRST COUNT | explore PLACE PLOT FAULTS RUNS
                    transcript --help | golden FILE WORLDS
                    COMMAND --log | trace FILE COMMAND
                    """);
                return 2;
        }

        return _failed ? 1 : 0;
    }

    /// <summary>A script in so many worlds: each has to give the transcript in its file.</summary>
    private void CheckGolden(string file, int worlds)
    {
        var expected = File.ReadAllLines(file);
        for (var seed = 1; seed <= worlds && !_failed; seed++)
        {
            if (GoldenScript.Difference(Path.GetFileName(file), expected, GoldenRun.Run(expected, seed).Transcript) is { } difference)
            {
                Out.WriteLine($"world {seed}: {difference}");
                _failed = true;
            }
        }
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    /// <param name="command">The arguments that repeat this run.</param>
    private bool Report(SeedReport report, string command)
    {
        (_printsLog ? report.Log : []).ToList().ForEach(Out.WriteLine);
        Out.WriteLine($"{command}: {report.Summary}, trace {report.Trace:x16}");
        if (report.Violations.Count > 0)
        {
            Fail(report.Violations, $"{command} --log");
        }

        return report.Violations.Count == 0;
    }

    private void Fail(IEnumerable<string> violations, string command)
    {
        Out.WriteLine($"{string.Join('\n', violations.Take(5))}\nreplay: dotnet run -c Release --project tests/Simulation -- {command}");
        _failed = true;
    }

    private void RunSeeds(string name, List<int> seeds)
    {
        var scenario = Scenarios.ByName[name];
        var required = scenario.Required?.Invoke(seeds.Count) ?? [];

        // Any range of seeds can miss an event by chance, so as many more may follow.
        var further = Enumerable.Range(seeds.LastOrDefault() + 1, seeds.Count).TakeWhile(_ => Happened.Shared.Missing(required).Count > 0);
        if (!seeds.Concat(further).All(seed => Report(scenario.Run(seed), $"{name} {seed} 1")))
        {
            return;
        }

        Out.WriteLine(name == "range" ? $"{FaultTable.Shared}\n{Happened.Shared}" : Happened.Shared);
        if (Happened.Shared.Missing(required) is { Count: > 0 } missing)
        {
            Out.WriteLine($"never happened: {ListOrNone(missing)}");
            _failed = true;
        }
    }

    private void RunLiveness(int first, int count, string names)
    {
        var results = (from seed in Enumerable.Range(first, count)
                       from run in Selection.All()
                       where Regex.IsMatch($"{run}", names)
                       select Report(ClusterWorld.Play(run, seed), $"liveness {seed} 1 '^{run}$'")).ToList();
        Out.WriteLine($"{results.Count(passed => passed)} of {results.Count} passed");
        _failed |= results.Count == 0;
    }

    /// <summary>Nothing is required to have happened in them: that would be left to chance.</summary>
    private void Fresh(int first, int seconds)
    {
        var watch = Stopwatch.StartNew();
        var runs = 0;
        while (watch.Elapsed.TotalSeconds < seconds && RunFresh(first + runs))
        {
            runs++;
        }

        Out.WriteLine($"{runs} fresh seeds from {first} in {watch.Elapsed.TotalSeconds:0} s");

        bool RunFresh(int seed)
        {
            var name = Scenarios.Fresh[seed / 4 % Scenarios.Fresh.Length]; // Four consecutive seeds cover the deployments.
            return Report(Scenarios.ByName[name].Run(seed), $"{name} {seed} 1");
        }
    }

    /// <summary>The story once for each step of the disk that changes something, with the fault at that step.</summary>
    private void EveryStep(string verb, string kind, int first, int stride)
    {
        Func<IFaultPlan, SeedReport> run = verb == "steps" ? plan => StoryRun.Run(plan) : ForkRun.RunStory;
        var (count, runs) = (new CountChanges(), 0);
        Report(run(count), $"{verb} '{kind}' {first} {stride}");
        var steps = Enumerable.Range(1, count.Changes).Where(s => FaultKinds.Applicable(count.Stations[s - 1]).Contains(kind)).ToList();
        for (var number = first; number <= steps.Count; number += stride)
        {
            var plan = new FaultAtStep(steps[number - 1], kind);
            var report = run(plan);
            runs += plan.HasStruck ? 1 : 0;
            if (report.Violations.Count > 0)
            {
                Out.WriteLine($"{kind} at {count.Stations[steps[number - 1] - 1]}:");
                Report(report, $"{verb} '{kind}' {number} {steps.Count}");
            }
        }

        Out.WriteLine($"{kind}: {runs} runs over {steps.Count} steps, from step {first} every {stride}");
        _failed |= runs == 0 && (first <= steps.Count || steps.Count == 0);
    }

    /// <summary>Every fault at every station where it applies, at least once.</summary>
    private void EveryStation()
    {
        var stations = new SortedSet<string>(StringComparer.Ordinal);
        Report(StoryRun.Run(new Watching(stations)), "stations");
        foreach (var station in stations)
        {
            foreach (var kind in FaultKinds.Applicable(station))
            {
                for (var skip = 2; FaultTable.Shared.Count(station, kind) == 0 && skip >= 0; skip--)
                {
                    var report = StoryRun.Run(new FaultAtStation(station, kind, skip));
                    if (report.Violations.Count > 0)
                    {
                        Out.WriteLine($"{kind} at {station} after {skip}:");
                        Report(report, "stations");
                    }
                }
            }
        }

        // What the short story does not come to, deletions and recoveries above all, a few longer ones do.
        for (var seed = 1; FaultTable.Shared.Missing(Stations.All).Count > 0 && seed <= LongerStories; seed++)
        {
            var report = SeedRun.Run(
                seed, Longer, w => w.Faults = new MissingFaults(FaultTable.Shared, stations, () => w.Scheduler.Now), new SimOptions());
            Report(report, "stations");
        }

        // Those that were never passed are missed with all their faults.
        var missing = FaultTable.Shared.Missing(Stations.All);
        var unknown = stations.Except(Stations.All).Except(Stations.OnlyInRaces).ToList();
        Out.WriteLine($"{FaultTable.Shared}\n{stations.Count} stations; never injected: {ListOrNone(missing)}");
        Out.WriteLine($"not among those that faults are planned for: {ListOrNone(unknown)}");
        _failed |= missing.Count > 0 || unknown.Count > 0;
    }

    /// <summary>A disk whose flush of the log does nothing: some power cut must show it, or the checkers see nothing.</summary>
    private void Mutant()
    {
        // Without a truncation: what was truncated had been confirmed, so that its loss is seen when the log is opened.
        var options = new SimOptions();
        options = options with { StreamingNode = options.StreamingNode with { TruncationInterval = TimeSpan.FromHours(1) } };
        for (var seed = 1; seed <= PowerCuts; seed++)
        {
            var report = StoryRun.Run(NoFaults.Instance, seed, w => w.IgnoresFlush = IsOfTheLog, cutAtEnd: true, options);
            if (report.Violations.FirstOrDefault(v => v.StartsWith("[W1", StringComparison.Ordinal)) is { } found)
            {
                Out.WriteLine($"seed {seed}: {found}");
                return;
            }
        }

        Out.WriteLine($"{PowerCuts} power cuts over a log without flushes, and nothing was missed");
        _failed = true;
    }

    /// <summary>Every order of the small log's steps; what is to happen in it has to have happened.</summary>
    private void Explore(Place place, Plot plot, int faults, int runs)
    {
        var watch = Stopwatch.StartNew();
        var explorer = new Explorer(place, plot, faults);
        _failed |= !explorer.Explore(runs);
        Out.WriteLine(explorer);
        Out.WriteLine($"{watch.Elapsed.TotalSeconds:0.0} s; never happened: {ListOrNone(explorer.Missing)}");
        Out.WriteLine(string.Join('\n', explorer.Wrong));
        _failed |= explorer.Missing.Count > 0;
    }

    /// <summary>
    /// So many lives of a log, by seed. Every fault has to strike every kind of call where it applies, every event has to have happened:
    /// where one has not, up to five times as many seeds are run.
    /// </summary>
    private void Walk(Place place, int first, int count)
    {
        var watch = Stopwatch.StartNew();
        var (faults, events) = (new WalkFaults(), Happened.Shared.Counts);
        var seed = first;
        for (; (seed < first + count || (seed < first + (5 * count) && Missing().Count > 0)) && !_failed; seed++)
        {
            var walk = new LogWalk(place, seed, faults, events);
            walk.Run();
            Out.Write(walk.Wrong.Count > 0 || count == 1 ? $"{walk}\n" : "");
            if (walk.Wrong.Count > 0)
            {
                Fail(walk.Wrong, $"walk {place} {seed} 1");
            }
        }

        var missing = Missing();
        Out.WriteLine($"{faults}\n{string.Join('\n', events.Select(e => $"{e.Value,8}  {e.Key}"))}\nnever happened: {ListOrNone(missing)}");
        _failed |= missing.Count > 0;
        Out.WriteLine(count == 1 ? "" : $"{seed - first} seeds from {first} in {watch.Elapsed.TotalSeconds:0} s");

        List<string> Missing() => count == 1 ? [] : [.. faults.Missing, .. LogWalk.Required(place).Where(e => !events.ContainsKey(e))];
    }

    /// <summary>The same of a log at log stores.</summary>
    private void WalkQuorum(int first, int count)
    {
        var watch = Stopwatch.StartNew();
        var events = new SortedDictionary<string, long>(StringComparer.Ordinal);
        for (var seed = first; seed < first + count && !_failed; seed++)
        {
            var walk = new QuorumWalk(seed, events);
            walk.Run();
            Out.Write(walk.Wrong.Count > 0 || count == 1 ? $"{walk}\n" : "");
            if (walk.Wrong.Count > 0)
            {
                Fail(walk.Wrong, $"quorum {seed} 1");
            }
        }

        var missing = count == 1 || _failed ? [] : QuorumWalk.Required.Where(e => events.GetValueOrDefault(e) == 0).ToList();
        Out.WriteLine($"{string.Join('\n', events.Select(e => $"{e.Value,8}  {e.Key}"))}\nnever happened: {ListOrNone(missing)}");
        _failed |= missing.Count > 0;
        Out.WriteLine(count == 1 ? "" : $"{count} seeds from {first} in {watch.Elapsed.TotalSeconds:0} s");
    }

    private static string ListOrNone(IReadOnlyCollection<string> items) => items.Count == 0 ? "none" : string.Join(", ", items);

    private static bool IsOfTheLog(string path) => path.EndsWith(".wal", StringComparison.Ordinal);

    private sealed class Watching(SortedSet<string> stations) : IFaultPlan
    {
        public string? At(Storage.Disk.DiskStep step, string station)
        {
            stations.Add(station);
            return null;
        }
    }
}
