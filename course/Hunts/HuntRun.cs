using System.Diagnostics;
using System.Text.RegularExpressions;

namespace MiniMilvus.Course.Hunts;

/// <summary>Builds a scratch copy and runs the simulation on it.</summary>
internal sealed class HuntRun(string root, string folder, TextWriter output)
{
    private const string Schedules = "5";
    private static readonly TimeSpan s_buildTimeout = TimeSpan.FromMinutes(20);
    private static readonly TimeSpan s_runTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Prints the transcript of the copy's script. Returns false if it could not be run.</summary>
    public bool Show()
    {
        if (!Build(ScratchCopy.Simulation))
        {
            return false;
        }

        var (code, transcript) = Transcript(ScratchCopy.Simulation, ScratchCopy.ScriptFile);
        output.WriteLine(transcript);
        return code is 0 or 1;
    }

    public bool Check(Hunt hunt)
    {
        var checker = ScratchCopy.CreateChecker(root, folder);
        if (!Build(checker))
        {
            return false;
        }

        var script = $"{checker}/{ScratchCopy.ScriptFile}";
        File.WriteAllText(Path.Combine(folder, script), hunt.Script);
        var (code, transcript) = Transcript(checker, script);
        if (code != 0 || LastRows(transcript) != hunt.Rows)
        {
            output.WriteLine($"{transcript}\nExpected rows '{hunt.Rows}' and no broken rule, found rows '{LastRows(transcript)}'.");
            return false;
        }

        output.WriteLine("The symptom is gone. Checking other schedules, the golden scripts and random faults.");
        File.WriteAllText(Path.Combine(folder, script), transcript);
        var goldens = Directory.GetFiles(Path.Combine(folder, checker, "Golden"), "*.golden")
            .Select(file => Path.GetRelativePath(folder, file)).Order(StringComparer.Ordinal).Prepend(script);
        string[] orders = [.. goldens.Select(file => $"golden\t{file}\t{Schedules}\n"), "range\t1\t2\n"];

        // One process runs them all, because starting it takes longer than a script.
        var answers = Dotnet(s_runTimeout, string.Concat(orders), Assembly(checker), "serve").Text.Split("== exit code 0\n");
        output.Write(answers.Length > orders.Length ? "" : string.Concat(answers));
        return answers.Length > orders.Length;
    }

    /// <summary>The rows, such as "a=2 b", in the outcome of a transcript's last step.</summary>
    internal static string LastRows(string transcript)
    {
        var outcome = transcript.Split("\n> ")[^1].Split('\n').ElementAtOrDefault(1) ?? "";
        return string.Join(' ', outcome.Split('(')[0].Split(' ').Where(word => Regex.IsMatch(word, @"^[a-z](=\d+)?$")));
    }

    private bool Build(string project)
    {
        output.WriteLine("Building. The first build takes a minute or two.");
        var (code, text) = Dotnet(s_buildTimeout, "", "build", project, "-c", "Debug", "--nologo", "-v", "quiet", "-nodeReuse:false");
        output.Write(code == 0 ? "" : text);
        return code == 0;
    }

    private (int Code, string Text) Transcript(string project, string script) =>
        Dotnet(s_runTimeout, "", Assembly(project), "transcript", script);

    private static string Assembly(string project) => $"{project}/bin/Debug/net11.0/MiniMilvus.Simulation.dll";

    private (int Code, string Text) Dotnet(TimeSpan timeout, string input, params string[] arguments)
    {
        var host = Environment.GetEnvironmentVariable("DOTNET_HOST_PATH") ?? "dotnet";
        using var process = Process.Start(new ProcessStartInfo(host, arguments)
        {
            WorkingDirectory = folder, RedirectStandardInput = true, RedirectStandardOutput = true, RedirectStandardError = true,
        })!;
        var (text, errors) = (process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        process.StandardInput.Write(input);
        process.StandardInput.Close();
        if (!process.WaitForExit(timeout))
        {
            process.Kill(entireProcessTree: true);
            return (-1, $"dotnet {string.Join(' ', arguments)}: no result within {timeout}. Look for an endless loop or wait.\n");
        }

        return (process.ExitCode, (text.Result + errors.Result).ReplaceLineEndings("\n"));
    }
}
