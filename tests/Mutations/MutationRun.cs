using System.Diagnostics;

namespace MiniMilvus.Mutations;

/// <summary>Selects the mutations, compiles them once, and reports whether their tests detect them.</summary>
internal sealed class MutationRun(TimeSpan timeout, CancellationToken ct)
{
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly Dictionary<string, Outcome> _baselines = [];
    private int _passed;
    private int _failed;

    private string Elapsed => $"{_clock.Elapsed.TotalSeconds:0} s";

    public bool Execute(string[] arguments)
    {
        Try("setup", () => Check(Select([.. arguments.Except(["--prebuilt"])]), arguments.Contains("--prebuilt")));
        Console.WriteLine($"Took {Elapsed}\n{_passed} passed, {_failed} failed, 0 skipped");
        return _failed == 0 && _passed > 0;
    }

    private List<Mutation> Select(string[] arguments)
    {
        var named = arguments.Except(["--ci"]).Select(Path.GetFileNameWithoutExtension).ToList();
        var all = Directory.GetFiles(Mutation.Folder, "*.patch").Select(Path.GetFileNameWithoutExtension);
        var mutations = new List<Mutation>();
        foreach (var name in named.Union(arguments is [] || arguments.Contains("--ci") ? all : []))
        {
            Try(name!, () => mutations.Add(Mutation.Read(name!)));
        }

        var slice = Environment.GetEnvironmentVariable("MINIMILVUS_SLICE") is { Length: > 0 } value ? value : "1/1";
        if (slice.Split('/') is not [var a, var b] || !int.TryParse(a, out var i) || !int.TryParse(b, out var n) || i < 1 || i > n)
        {
            throw new InvalidDataException($"MINIMILVUS_SLICE: expected i/n with 1 <= i <= n, found '{slice}'");
        }

        // Round-robin within each project, so that the slices share the slow suites evenly.
        return [.. mutations.Where(m => arguments is [] || m.IsInCi || named.Contains(m.Name))
            .OrderBy(m => $"{m.Project} {m.Name}", StringComparer.Ordinal).Where((_, index) => index % n == i - 1)];
    }

    private void Check(List<Mutation> mutations, bool isPrebuilt)
    {
        string[] projects = [.. mutations.Select(m => m.Project).Distinct()];
        using var tree = new ScratchTree(3 * timeout, ct);
        tree.Copy(projects, isPrebuilt || projects is []);
        mutations.RemoveAll(m => !Try(m.Name, () => tree.Add(m)));
        if (mutations is [])
        {
            return;
        }

        tree.Compile(projects);
        Console.WriteLine($"compiled: {mutations.Count} mutations (at {Elapsed})");
        foreach (var project in mutations.GroupBy(m => m.Project))
        {
            using var process = new TestProcess(tree.AssemblyOf(project.Key), timeout, ct);
            foreach (var mutation in project)
            {
                Try(mutation.Name, () =>
                {
                    var failures = string.Concat(mutation.Tests.Select(t => $"\n  {t.Split('.')[^1]} {Detect(process, mutation, t).Text}"));
                    Console.WriteLine($"passed: {mutation.Name} (at {Elapsed}){failures}");
                    _passed++;
                });
            }
        }
    }

    private Outcome Detect(TestProcess process, Mutation mutation, string test)
    {
        // Sharing a process saves the JIT's time. The second run shows that no earlier mutation caused the failure.
        // A simulation cannot share one: it reuses its child processes, which keep the mutation that they started with.
        if (!mutation.Project.EndsWith("Simulation", StringComparison.Ordinal)
            && process.Run(test, mutation.Name) is { HasFailed: true } failure && process.Run(test) == Outcome.Passed)
        {
            return failure;
        }

        // New processes decide all other cases, such as a mutated static initializer.
        process.Stop();
        if ((_baselines[test] = _baselines.GetValueOrDefault(test) ?? process.Run(test)) != Outcome.Passed)
        {
            throw new InvalidDataException($"does not pass without the patch: {test} ({_baselines[test].Text})");
        }

        process.Stop();
        var outcome = process.Run(test, mutation.Name);
        process.Stop();
        return outcome.HasFailed ? outcome : throw new InvalidDataException($"survived {test} ({outcome.Text})");
    }

    private bool Try(string subject, Action step)
    {
        try
        {
            step();
            return true;
        }
        catch (Exception e) when (e is InvalidDataException or IOException)
        {
            Console.WriteLine($"FAILED: {subject}: {e.Message}");
            _failed++;
            return false;
        }
    }
}
