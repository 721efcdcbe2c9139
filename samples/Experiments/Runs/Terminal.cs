using Spectre.Console;

namespace MiniMilvus.Experiments;

/// <summary>What a run prints: a progress bar at a terminal, or a line per trial in a pipe, and then the findings.</summary>
internal static class Terminal
{
    public static Task<T> ShowProgressAsync<T>(Func<Action<double, string>, Task<T>> work) => Console.IsOutputRedirected
        ? work(PrintProgress)
        : AnsiConsole.Progress().AutoClear(true)
            .Columns(new ProgressBarColumn { Width = 20 }, new PercentageColumn(), new ElapsedTimeColumn(), new TaskDescriptionColumn())
            .StartAsync(context =>
            {
                var bar = context.AddTask("starting", maxValue: 1);
                return work((share, trial) => (bar.Value, bar.Description) = (share, Markup.Escape(trial)));
            });

    /// <summary>Omits most steps of a runbook, which can have thousands.</summary>
    private static void PrintProgress(double share, string trial)
    {
        if (trial.Split(", step ") is not [_, var step] || step.EndsWith('0'))
        {
            Console.WriteLine($"[{share * 100,3:F0} %] {trial}");
        }
    }

    /// <summary>Prints above the progress bar.</summary>
    public static void WriteLine(string line) =>
        (Console.IsOutputRedirected ? Console.WriteLine : (Action<string>)AnsiConsole.WriteLine)(line);

    public static void Summarize(RunRecord record, IEnumerable<Figure> figures)
    {
        foreach (var violation in record.Violations)
        {
            Console.Error.WriteLine($"VIOLATION: {violation}");
        }

        foreach (var failure in record.Failures)
        {
            Console.Error.WriteLine($"FAILED: {failure}");
        }

        foreach (var figure in figures.OrderBy(figure => figure.Name != Report.ErrorName))
        {
            if (Console.IsOutputRedirected)
            {
                Console.WriteLine($"\n{figure.Title}\n{figure.Finding}");
            }
            else
            {
                AnsiConsole.MarkupLineInterpolated($"\n[bold]{figure.Title}[/]\n{figure.Finding}");
            }

            foreach (var table in figure.Summaries)
            {
                Console.WriteLine();
                table.ForEach(row => Console.WriteLine(
                    string.Join("   ", row.Select((cell, column) => cell.PadRight(table.Max(r => r[column].Length)))).TrimEnd()));
            }
        }

        Console.WriteLine();
        foreach (var note in record.Targets.Select(target => $"{target.Key}: {target.Value}").Concat(record.Notes))
        {
            Console.Error.WriteLine(note);
        }
    }
}
