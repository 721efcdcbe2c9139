using System.Text.RegularExpressions;
using MiniMilvus.Course.Hunts;

namespace MiniMilvus.Course.Tests;

public sealed class HuntTests : IDisposable
{
    private static readonly string s_root = HuntCommand.FindCheckout();
    private readonly TemporaryFolder _temporary = new(isUnderTest: false);

    public static TheoryData<int> Numbers => [.. Enumerable.Range(1, Hunt.All.Count)];

    /// <summary>Checking a fix takes minutes, so only long runs have cases that build the copy and the checker.</summary>
    public static TheoryData<int, bool> Runs
    {
        get
        {
            var runs = new TheoryData<int, bool> { { 1, false } };
            foreach (var number in Enumerable.Range(1, Environment.GetEnvironmentVariable("MINIMILVUS_LONG") == "1" ? Hunt.All.Count : 0))
            {
                runs.Add(number, true);
            }

            return runs;
        }
    }

    private string Folder => Path.Combine(_temporary.Path, "my copy");

    public void Dispose() => _temporary.Delete();

    [Theory]
    [MemberData(nameof(Numbers))]
    public void Copy_has_the_bug_but_not_the_answer(int number)
    {
        var hunt = Hunt.All[number - 1];
        var files = ScratchCopy.Plant(s_root, hunt);
        var patch = ScratchCopy.Patch(s_root, hunt);
        var patched = Regex.Match(patch, @"\+\+\+ b/(.*)").Groups[1].Value;
        var removed = Regex.Match(patch, @"\n-( .*)").Groups[1].Value;

        Assert.Contains(removed, File.ReadAllText(Path.Combine(s_root, patched)), StringComparison.Ordinal);
        Assert.DoesNotContain(removed, files[patched], StringComparison.Ordinal);
        Assert.Equal(hunt.Cleanups.Select(c => c.File).Append(patched).Distinct().Order(StringComparer.Ordinal), Changed(files));
        Assert.All(files.Keys, file => Assert.DoesNotMatch(@"^(\.git|tests/Mutations|course/Hunts|docs)|\.Tests/|/(bin|obj)/", file));
        Assert.DoesNotContain(files.Values, text => text.Contains(hunt.Mutation, StringComparison.Ordinal));
        Assert.All(hunt.Cleanups, c => Assert.DoesNotMatch(c.Pattern, files[c.File]));
    }

    [Fact]
    public void Checkout_with_CRLF_gives_the_same_copy_and_is_not_modified()
    {
        var hunt = Hunt.All[4];
        var expected = ScratchCopy.Plant(s_root, hunt);
        var checkout = CopyCheckout(hunt, "\r\n");
        var before = Snapshot(checkout);

        ScratchCopy.Create(checkout, Folder, 5);
        ScratchCopy.CreateChecker(checkout, Folder);

        Assert.All(expected, file => Assert.Equal(file.Value, File.ReadAllText(Path.Combine(Folder, file.Key))));
        Assert.Equal(before, Snapshot(checkout));
    }

    [Fact]
    public void Patch_that_does_not_apply_is_reported_and_nothing_is_written()
    {
        var checkout = CopyCheckout(Hunt.All[0], "\n");
        File.WriteAllText(Path.Combine(checkout, "src/QueryNode/Segments/Segment.cs"), "");

        Assert.Throws<InvalidDataException>(() => ScratchCopy.Create(checkout, Folder, 1));
        Assert.False(Directory.Exists(Folder));
    }

    [Theory]
    [InlineData("0")]
    [InlineData("7")]
    [InlineData("one")]
    [InlineData("1", "--chek")]
    [InlineData("1", "--folder")]
    [InlineData("1", "--folder", "")]
    [InlineData("1", "--folder", "--check")]
    [InlineData("1", "--hint", "4")]
    [InlineData("1", "--check", "--solution")]
    public void Bad_arguments_are_a_usage_error(params string[] args) =>
        Assert.Contains("expected", Run(2, args), StringComparison.Ordinal);

    [Fact]
    public void Folder_in_the_checkout_or_with_other_files_is_rejected()
    {
        var inside = Path.Combine(s_root, "out", "hunt-test");
        Assert.Contains("outside the checkout", Run(2, "1", "--folder", inside), StringComparison.Ordinal);
        Assert.False(Directory.Exists(inside));
        Assert.Contains("found none", Run(2, "1", "--check", "--folder", Folder), StringComparison.Ordinal);

        ScratchCopy.Create(s_root, Folder, 1);
        var before = Snapshot(Folder);
        Assert.Contains("found other files", Run(2, "2", "--folder", Folder), StringComparison.Ordinal);
        Assert.Equal(before, Snapshot(Folder));
    }

    [Theory]
    [MemberData(nameof(Numbers))]
    public void Only_the_last_hint_and_the_solution_name_the_file(int number)
    {
        var hunt = Hunt.All[number - 1];
        var file = Regex.Match(Run(0, $"{number}", "--solution"), @"\+\+\+ b/(\S*)").Groups[1].Value;
        var earlier = Run(0) + hunt.Script + Run(0, $"{number}", "--hint") + Run(0, $"{number}", "--hint", "2");

        Assert.Contains(file, Run(0, $"{number}", "--hint", "3"), StringComparison.Ordinal);
        Assert.DoesNotContain(Path.GetFileNameWithoutExtension(file), earlier, StringComparison.Ordinal);
        Assert.Contains(
            $"| {number} | {hunt.Title} | {hunt.Chapter} |", File.ReadAllText(Path.Combine(s_root, "course/bug-hunts.md")),
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("> search\n  sees a b (after t4)\n> search\n  sees a=2 c (after t5)\n  log 0/4 t5 insert d\n", "a=2 c")]
    [InlineData("> stores 3\n> read\n  reads a b\n", "a b")]
    [InlineData("> create\n> search\n  sees nothing (after t2)\n", "")]
    [InlineData("", "")]
    public void Rows_come_from_the_last_step(string transcript, string rows) => Assert.Equal(rows, HuntRun.LastRows(transcript));

    [Theory]
    [MemberData(nameof(Runs))]
    public void Check_passes_only_a_fixed_engine_and_edits_are_kept(int number, bool builds)
    {
        var hunt = Hunt.All[number - 1];
        string[] show = [$"{number}", "--folder", Folder];
        string[] check = [.. show, "--check"];
        if (builds)
        {
            AssertSymptom(number);
        }
        else
        {
            ScratchCopy.Create(s_root, Folder, number);
            File.WriteAllText(Path.Combine(Folder, "Directory.Build.props"), "<Project />"); // The build now fails at once.
            Assert.Contains("NETSDK1241", Run(1, show), StringComparison.Ordinal);
        }

        string[] edited = [Path.Combine(Folder, ScratchCopy.ScriptFile), Path.Combine(Folder, "tests/Simulation/Console/Program.cs")];
        Array.ForEach(edited, file => File.WriteAllText(file, "edited"));
        Assert.Contains(builds ? "Expected rows" : "NETSDK1241", Run(1, check), StringComparison.Ordinal);
        Run(1, show);
        if (builds)
        {
            foreach (var file in Changed(ScratchCopy.Plant(s_root, hunt)))
            {
                File.WriteAllText(Path.Combine(Folder, file), File.ReadAllText(Path.Combine(s_root, file)));
            }

            Run(0, check);
        }

        Assert.All(edited, file => Assert.Equal("edited", File.ReadAllText(file)));
    }

    private static string Run(int expectedCode, params string[] args)
    {
        using var output = new StringWriter();
        var code = HuntCommand.Run(args, output);
        Assert.True(code == expectedCode, $"Expected exit code {expectedCode}, found {code}:\n{output}");
        return output.ToString();
    }

    private static List<string> Changed(SortedDictionary<string, string> files) =>
    [
        .. files.Keys.Where(f => f.EndsWith(".cs", StringComparison.Ordinal)
            && files[f] != File.ReadAllText(Path.Combine(s_root, f)).Replace("\r\n", "\n", StringComparison.Ordinal)),
    ];

    private static List<(string, DateTime)> Snapshot(string folder) =>
        [.. Directory.GetFileSystemEntries(folder, "*", SearchOption.AllDirectories).Order().Select(f => (f, File.GetLastWriteTimeUtc(f)))];

    private void AssertSymptom(int number)
    {
        var hunt = Hunt.All[number - 1];
        var shown = Run(0, $"{number}", "--folder", Folder);
        Assert.Contains($"> {hunt.Steps.Split("; ")[^1]}\n", shown, StringComparison.Ordinal);
        Assert.NotEqual(hunt.Rows, HuntRun.LastRows(shown));
    }

    private string CopyCheckout(Hunt hunt, string newLine)
    {
        var checkout = Path.Combine(_temporary.Path, "checkout");
        var files = ScratchCopy.Plant(s_root, hunt).Keys.Where(f => f != ScratchCopy.ScriptFile);
        foreach (var file in files.Append($"tests/Mutations/{hunt.Mutation}.patch"))
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(checkout, file))!);
            File.WriteAllText(Path.Combine(checkout, file), Regex.Replace(File.ReadAllText(Path.Combine(s_root, file)), "\r?\n", newLine));
        }

        return checkout;
    }
}
