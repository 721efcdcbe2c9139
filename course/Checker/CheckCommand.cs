using System.Text.Json;

namespace MiniMilvus.Course.Checking;

/// <summary><c>check N</c> and <c>check all</c>.</summary>
internal static class CheckCommand
{
    private const int RowsMax = 30;
    private static readonly JsonSerializerOptions s_json = new(JsonSerializerDefaults.Web) { WriteIndented = true };

    public static string[] Options => ["--solution", "--json", "--start", "--seed", "--seeds", "--out"];

    public static int Run(Arguments arguments, IReadOnlyList<Type> learner, TextWriter output)
    {
        var isAll = arguments.Operand == "all";
        var last = isAll ? Parts.Chapters : Arguments.Number("chapter", arguments.Operand, 1, Parts.Chapters);
        var seed = arguments["--seed"] is { } text ? Arguments.Number("--seed", text, 0, int.MaxValue) : (int?)null;
        var extraSeeds = arguments.ExtraSeeds;
        var isSolution = arguments["--solution"] is not null;
        var start = isSolution ? 1 : arguments.Start;
        if (start > last)
        {
            throw new UsageException($"--start: expected a chapter up to {last}, found {start}");
        }

        var folder = CreateFolder(arguments["--out"] ?? Path.Combine(AppContext.BaseDirectory, "..", "..", "..", "out"));
        var console = arguments["--json"] is null ? output : TextWriter.Null;
        var results = new List<(ChapterResult Result, string? Replay)>();
        var chapters = Chapter.All.Where(c => c.Number >= (seed is null || isAll ? start : last) && c.Number <= last).ToList();
        var grader = new Grader((chapter, isLearners) =>
            new ChapterCheck(chapter, new(learner, n => !isSolution && n >= start && isLearners(n))) { ExtraSeeds = extraSeeds }.Run(seed));
        foreach (var result in isAll ? grader.GradeAll(chapters) : grader.CheckInOrder(chapters))
        {
            var chapter = result.Chapter;
            var replay = result.Failure is not null || chapter.Number == last || seed is not null ? Save(result, folder) : null;
            results.Add((result, replay));
            Print(result, seed is null ? $"{chapter.Seeds + 1L + extraSeeds.Count()} runs" : $"seed {seed}", replay, console);
            if (result.Failure is not null && !isAll)
            {
                console.Write(chapter.Number < last ? $"To use the solution for the earlier chapters: check {last} --start {last}\n" : "");
                break;
            }
        }

        var passed = results.Count(r => r.Result.Failure is null);
        console.Write(isAll ? $"{passed} of {results.Count} chapters passed.\n" : "");
        if (arguments["--json"] is not null)
        {
            var grades = results.Select(r => new
            {
                Chapter = r.Result.Chapter.Number,
                r.Result.Chapter.Title,
                Passed = r.Result.Failure is null,
                Seed = r.Result.Failure is null ? seed : r.Result.Seed,
                r.Result.Failure?.Rule,
                r.Result.Failure?.Explanation,
                r.Replay,
            });
            var report = new { Solution = isSolution, Passed = passed, Total = results.Count, Chapters = grades };
            output.WriteLine(JsonSerializer.Serialize(report, s_json));
        }

        return passed == results.Count ? 0 : 1;
    }

    private static void Print(ChapterResult result, string runs, string? replay, TextWriter output)
    {
        if (result.Failure is not { } failure)
        {
            output.WriteLine($"Chapter {result.Chapter.Number} passed ({runs}): {result.Chapter.Title}");
            output.Write(result.Figures is null ? "" : $"\n{result.Figures}\n");
            output.Write(replay is null ? "" : $"Replay: {replay}\n");
            return;
        }

        var rule = char.IsUpper(failure.Rule[0]) ? failure.Rule : $"\"{failure.Rule}\"";
        output.WriteLine(
            $"Chapter {result.Chapter.Number}, seed {result.Seed}: rule {rule} broken. Expected: {Rules.Texts[failure.Rule]}.\n");
        if (result.Replay?.Steps is { Count: > 0 } steps)
        {
            output.WriteLine($"  step  {"who",-11} what");
            output.Write(steps.Count > RowsMax ? $"   ...  {"",-11} ({steps.Count - RowsMax} earlier steps are in the replay)\n" : "");
            foreach (var (i, step) in steps.Index().TakeLast(RowsMax))
            {
                var text = string.Concat(step.Text.Select(c => char.IsControl(c) ? '?' : c));
                output.WriteLine($"  {i + 1,4}{(step.IsFault ? '!' : ' ')} {step.Node,-11} {text}");
            }

            output.WriteLine();
        }

        output.WriteLine(string.Concat(failure.Explanation.Select(c => char.IsControl(c) ? '?' : c)));
        output.WriteLine(replay is null ? "" : $"Replay: {replay}\n");
    }

    private static string CreateFolder(string folder)
    {
        try
        {
            return Directory.CreateDirectory(folder).FullName;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new UsageException($"--out: expected a writable folder, found: {e.Message}");
        }
    }

    private static string? Save(ChapterResult result, string folder)
    {
        if (result.Replay is null)
        {
            return null;
        }

        var path = Path.Combine(folder, $"{result.Chapter.Number}-{result.Seed}.html");
        try
        {
            File.WriteAllText(path, result.Replay.ToHtml());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"--out: cannot save the replay: {e.Message}");
        }

        var relative = Path.GetRelativePath(Environment.CurrentDirectory, path);
        return relative.StartsWith("..", StringComparison.Ordinal) ? path : relative;
    }
}
