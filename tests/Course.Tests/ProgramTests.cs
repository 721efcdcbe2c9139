using System.Diagnostics;

namespace MiniMilvus.Course.Tests;

/// <summary>The course as a process: exit codes, and the database on a real disk.</summary>
public sealed class ProgramTests : IDisposable
{
    private static readonly TimeSpan s_timeMax = TimeSpan.FromMinutes(3);
    private static readonly string s_sentences = Path.Combine(
        Learner.CourseFolder, "Sentences", Path.GetRelativePath(Runs.TestFolder, AppContext.BaseDirectory), "MiniMilvus.Sentences.dll");

    private readonly TemporaryFolder _folder = new();
    private readonly List<Process> _processes = [];

    public void Dispose()
    {
        foreach (var process in _processes)
        {
            process.Kill();
            process.WaitForExit();
            process.Dispose();
        }

        _folder.Delete();
    }

    [Theory]
    [InlineData("check 2 --solution", 0)]
    [InlineData("check 1", 1)]
    [InlineData("check 15", 2)]
    [InlineData("check 1 --seed x", 2)]
    [InlineData("check 1 --start 2", 2)]
    [InlineData("check 1 --sloution", 2)]
    [InlineData("check 1 --seeds 9", 2)]
    [InlineData("check 1 --seeds 9-8", 2)]
    [InlineData("check 1 --seeds 8-9 --seed 8", 2)]
    [InlineData("book", 2)]
    [InlineData("verify 1", 2)]
    public async Task Exit_code_tells_passed_failed_and_usage_apart(string arguments, int expected)
    {
        var process = Start([.. arguments.Split(' '), "--out", _folder.Path]);
        await process.StandardOutput.ReadToEndAsync().WaitAsync(s_timeMax);
        await process.WaitForExitAsync();
        Assert.Equal(expected, process.ExitCode);
    }

    [Theory]
    [InlineData("file")]
    [InlineData("disk")]
    [InlineData("bucket")]
    [InlineData("quorum")]
    public async Task Acknowledged_rows_survive_a_real_kill(string log)
    {
        var first = await ServeAsync(log);
        await AskAsync(first, "insert a 1 1\ninsert b 5 5\ndelete a\nsearch 5 2", "b (3.00)");
        await AskAsync(first, "flush\nfill 100000", "100 acknowledged");
        first.Kill();
        var reported = (await first.StandardOutput.ReadToEndAsync()).Split('\n')[..^1].Prepend("100 acknowledged").Last();
        await first.WaitForExitAsync();

        var acknowledged = 1 + int.Parse(reported.Split(' ')[0]);
        var rows = int.Parse((await AskAsync(await ServeAsync(log), "count", " rows")).Split(' ')[0]);
        Assert.InRange(rows, acknowledged, acknowledged + 10);
    }

    [Theory]
    [InlineData("disk")]
    [InlineData("bucket")]
    [InlineData("quorum")]
    public async Task Second_process_fences_the_first(string log)
    {
        var first = await ServeAsync(log);
        await AskAsync(first, "insert a 1 1", "acknowledged");
        var second = await ServeAsync(log);
        await AskAsync(first, "insert b 2 2", "Stopped. FencedException");
        Assert.Equal("1 rows", await AskAsync(second, "count", " rows"));
    }

    [Fact]
    public async Task A_sentence_is_found_by_its_meaning_after_a_real_kill()
    {
        var (data, text) = (Path.Combine(_folder.Path, "data"), Path.Combine(_folder.Path, "notes.md"));
        var rooms = Enumerable.Range(0, 210).Select(i => $"- Room {i} is on **this** [floor](a.md)");
        await File.WriteAllLinesAsync(text, ["# A title that is no sentence", .. rooms]);
        var first = Start([data, "--solution"], s_sentences);
        Assert.Equal("Loaded 210 sentences, 210 of them new.", await AskAsync(first, $"load {text}", "Loaded"));
        while (await AskAsync(first, "status", "checkpoint") is ['0', ..])
        {
            // The seal runs in the background.
        }

        await AskAsync(first, $"load {s_sentences}", "Nothing was loaded");
        await AskAsync(first, "add My cat; a:b \u732B\u001b sleeps all afternoon.", "acknowledged");
        await AskAsync(Start([data, "--solution"], s_sentences), "", "Stopped. IOException");
        first.Kill();
        await first.WaitForExitAsync();

        var second = Start([data, "--solution"], s_sentences);
        Assert.Matches(@"\) Room \d+ is on this floor$", await AskAsync(second, "search which storey has the offices?", "  1. "));

        // The growing graph is too small to be pruned, so this search is exact.
        Assert.EndsWith(") My cat; a:b \u732B sleeps all afternoon.", await AskAsync(second, "search a napping pet", "  1. "));
        Assert.DoesNotContain("My cat", await AskAsync(second, "delete 1\nsearch a napping pet", "  1. "));
        second.Kill();
        await second.WaitForExitAsync();

        var rows = Directory.GetFiles(Path.Combine(data, "services"), "files+rows-*").Single();
        await File.WriteAllTextAsync(rows, (await File.ReadAllTextAsync(rows)).Replace("Room", "Roof"));
        await AskAsync(Start([data, "--solution"], s_sentences), "", "is damaged");
    }

    private static async Task<string> AskAsync(Process process, string commands, string awaited)
    {
        await process.StandardInput.WriteLineAsync(commands);
        var seen = new List<string>();
        while (await process.StandardOutput.ReadLineAsync().WaitAsync(s_timeMax) is { } line)
        {
            if (line.Contains(awaited))
            {
                return line;
            }

            seen.Add(line);
        }

        throw new InvalidOperationException($"expected '{awaited}', found: {string.Join('\n', seen)}");
    }

    private async Task<Process> ServeAsync(string log)
    {
        var process = Start(["run", _folder.Path, "--solution", "--log", log]);
        await AskAsync(process, "", "is ready");
        return process;
    }

    private Process Start(string[] arguments, string? program = null)
    {
        _processes.Add(Process.Start(new ProcessStartInfo("dotnet", [program ?? typeof(Message).Assembly.Location, .. arguments])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!);
        return _processes[^1];
    }
}
