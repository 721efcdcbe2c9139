using System.Diagnostics;
using System.Text.RegularExpressions;
using MiniMilvus.Course.Hunts;

namespace MiniMilvus.Course.Tests;

/// <summary>Checks course/first-change.md, which holds the only copy of its diff, its script and their output.</summary>
public sealed class FirstChangeTests : IDisposable
{
    private const string Check = "transcript out/seal.script --check";
    private static readonly string s_root = HuntCommand.FindCheckout();
    private static readonly string s_page = File.ReadAllText(Path.Combine(s_root, "course/first-change.md")).ReplaceLineEndings("\n");
    private readonly TemporaryFolder _copy = new(isUnderTest: false);

    public void Dispose() => _copy.Delete();

    [Fact]
    public void Answer_applies_to_the_engine()
    {
        CopyEngine();
        ApplyAnswer();

        Assert.Contains("CountDeletes", File.ReadAllText(InCopy("src/StreamingNode/Append/SegmentStage.cs")), StringComparison.Ordinal);
    }

    [Theory(Explicit = true)]
    [InlineData("*/ChannelRecovery.cs")]
    public void Script_passes_only_with_the_whole_answer(string recovery)
    {
        var (script, failed, passed) = (Blocks("text").Single(), Blocks("console")[0], Blocks("console")[1]);
        CopyEngine();
        Write("out/seal.script", script);
        Write("out/no-crash.script", script.Replace("> crash\n", "", StringComparison.Ordinal));
        Assert.Equal(failed, $"$ sim {Check}\n{Simulate(1, Check)}");

        ApplyAnswer($"--exclude={recovery}");
        Assert.Equal(failed, $"$ sim {Check}\n{Simulate(1, Check)}");
        Simulate(0, "transcript out/no-crash.script --check");
        Simulate(0, "range 1 3");

        ApplyAnswer($"--include={recovery}");
        Assert.Equal(passed, $"$ sim {Check}\n{Simulate(0, Check)}");
        Write("out/seal.golden", Simulate(0, "transcript out/seal.script"));
        Assert.Empty(Simulate(0, "golden out/seal.golden 20"));
        Simulate(0, "range 1 3");
    }

    private static List<string> Blocks(string language) =>
        [.. Regex.Matches(s_page, $"```{language}\n(.*?)```", RegexOptions.Singleline).Select(block => block.Groups[1].Value)];

    /// <summary>Copies the files of a bug hunt from the checkout, so the copy has no planted bug.</summary>
    private void CopyEngine()
    {
        foreach (var file in ScratchCopy.Plant(s_root, Hunt.All[0]).Keys.Where(f => f != ScratchCopy.ScriptFile))
        {
            Write(file, File.ReadAllText(Path.Combine(s_root, file)).Replace("\r\n", "\n", StringComparison.Ordinal));
        }
    }

    private void ApplyAnswer(params string[] options)
    {
        Write("answer.diff", Blocks("diff").Single());
        Run(0, "git", ["apply", .. options, "answer.diff"]);
    }

    private string Simulate(int expectedCode, string arguments) => Run(
        expectedCode, Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet",
        $"run -c Release --project {ScratchCopy.Simulation} -- {arguments}".Split(' '));

    private string Run(int expectedCode, string program, string[] arguments)
    {
        using var process = Process.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = _copy.Path, RedirectStandardOutput = true, RedirectStandardError = true,
            Environment = { ["MSBUILDDISABLENODEREUSE"] = "1" }, // An idle build node would keep the output pipes open.
        })!;
        var (output, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        if (!process.WaitForExit(TimeSpan.FromMinutes(20)))
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"{program} {string.Join(' ', arguments)}: no result within 20 minutes");
        }

        Assert.True(
            process.ExitCode == expectedCode,
            $"{program} {string.Join(' ', arguments)}: expected exit code {expectedCode}, found {process.ExitCode}\n"
                + output.Result + errors.Result);
        return output.Result.ReplaceLineEndings("\n");
    }

    private string InCopy(string file) => Path.Combine(_copy.Path, file);

    private void Write(string file, string text)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(InCopy(file))!);
        File.WriteAllText(InCopy(file), text);
    }
}
