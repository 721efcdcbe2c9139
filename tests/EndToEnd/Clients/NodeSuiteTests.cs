using System.Text.RegularExpressions;

namespace MiniMilvus.EndToEnd;

/// <summary>The official Node SDK against the real executable.</summary>
public sealed partial class NodeSuiteTests
{
    /// <summary>RPCs that a suite calls on purpose although they are not built.</summary>
    private static readonly Dictionary<string, string[]> AskedFor = new()
    {
        ["quickstart.mjs"] = [],
        ["compaction.mjs"] = [],
        ["fields.mjs"] = [],
        ["http.mjs"] = [],
        ["retries.mjs"] = [],
        ["versions.mjs"] = [],
        ["structs.mjs"] = ["AddCollectionStructField is UNIMPLEMENTED"],
        ["badinput.mjs"] = ["GetReplicateConfiguration is UNIMPLEMENTED"],
        ["answers.mjs"] = ["GetReplicateConfiguration is UNIMPLEMENTED"],
    };

    private static readonly string[] s_acrossRoles = ["answers.mjs", "compaction.mjs"];

    /// <summary>Each suite runs once, in five processes if several roles make its answers. Long runs use both topologies.</summary>
    public static TheoryData<Topology, string[]> Suites => new()
    {
        { Topology.OneProcess, [.. AskedFor.Keys.Except(Tools.IsLong ? [] : s_acrossRoles)] },
        { Topology.FiveProcesses, Tools.IsLong ? [.. AskedFor.Keys] : s_acrossRoles },
    };

    /// <summary>One after the other on one deployment: each drops what it has made.</summary>
    [Theory]
    [MemberData(nameof(Suites))]
    public async Task The_Node_SDK_gets_right_answers_and_nothing_goes_wrong_behind_them(Topology topology, string[] suites)
    {
        Tools.RequireNodeSdk();
        using var folder = new DataFolder();
        await using var deployment = await Deployment.StartAsync(topology, folder.Data, "--common.retentionDuration", "00:00:04");
        var askedFor = new List<string>();
        foreach (var suite in suites)
        {
            var (code, output) = await Tools.RunAsync(
                TimeSpan.FromMinutes(3), "node", ["--test-reporter=tap", suite], Path.Combine(Tools.Root, "tests/EndToEnd/node"),
                ("MINIMILVUS_ADDRESS", deployment.Address), ("MINIMILVUS_DATA", folder.Data));
            Assert.True(code == 0, $"{suite}: {Failures(output)}\n-- server --\n{deployment.Log()}");
            Assert.True(Count("pass", output) > 0, $"{suite} ran nothing:\n{output}");
            Assert.Equal((0, 0, 0), (Count("fail", output), Count("cancelled", output), Count("skipped", output)));
            askedFor.AddRange(AskedFor[suite]);
            deployment.AssertQuiet([.. askedFor]);
        }

        await deployment.StopAsync();
    }

    private static int Count(string what, string output) =>
        int.Parse(Regex.Match(output, $"^# {what} (\\d+)", RegexOptions.Multiline).Groups[1].Value);

    private static string Failures(string output)
    {
        var lines = output.Split('\n');
        var failed = Enumerable.Range(0, lines.Length).Where(i => NotOk().IsMatch(lines[i])).SelectMany(i => lines.Skip(i).Take(16));
        var text = string.Join('\n', failed);
        return text.Length > 0 ? text : string.Join('\n', lines.TakeLast(60));
    }

    [GeneratedRegex(@"^\s*not ok ")]
    private static partial Regex NotOk();
}
