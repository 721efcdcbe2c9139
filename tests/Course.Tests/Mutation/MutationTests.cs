using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

/// <summary>
/// Every mutant of a chapter's solution fails the chapter, or is listed in survivors-N.txt. In that file, a line that starts with # gives
/// the reason why the mutants below it are correct. For one chapter, filter by <c>DisplayName~Mutants&amp;DisplayName~chapter: 5</c>.
/// </summary>
public sealed class MutationTests(ITestOutputHelper output)
{
    /// <summary>Stops a mutant that loops or recurses forever, since a thread cannot be aborted.</summary>
    private const string Fuel = """
        public static class Fuel
        {
            public static long Left;

            public static void Burn()
            {
                System.Runtime.CompilerServices.RuntimeHelpers.EnsureSufficientExecutionStack();
                if (--Left < 0) throw new TimeoutException();
            }
        }
        """;

    public static TheoryData<int> Chapters => [.. Chapter.All.Select(chapter => chapter.Number)];

    [Theory(Explicit = true)]
    [MemberData(nameof(Chapters))]
    public void Mutants_fail_or_are_explained(int chapter)
    {
        var source = Learner.Edit(chapter);
        var fuel = 100_000 + (20 * Assert.NotNull(FuelToPass(chapter, Compile(source)!, long.MaxValue)));
        var (compiled, survivors) = (0, new List<string>());
        foreach (var (name, mutant) in Mutator.Mutants(source))
        {
            if (Compile(mutant) is { } types)
            {
                compiled++;
                survivors.AddRange(FuelToPass(chapter, types, fuel) is null ? [] : [name]);
            }
        }

        var (listed, summary) = (Listed(chapter), $"{survivors.Count} of {compiled} mutants survive.");
        output.WriteLine(summary);
        Assert.True(listed.ToHashSet().SetEquals(survivors),
            string.Join('\n', [summary, "Not listed:", .. survivors.Except(listed), "Listed, but killed:", .. listed.Except(survivors)]));
    }

    [Theory]
    [MemberData(nameof(Chapters))]
    public void Listed_survivors_exist(int chapter) =>
        Assert.Empty(Listed(chapter).Except(Mutator.Mutants(Learner.Edit(chapter)).Select(mutant => mutant.Name)));

    private static List<string> Listed(int chapter)
    {
        var path = Path.Combine(Runs.TestFolder, "Mutation", $"survivors-{chapter}.txt");
        var groups = File.Exists(path) ? File.ReadAllText(path).Split("\n\n") : [];
        Assert.All(groups, group => Assert.StartsWith("# ", group));
        return [.. groups.SelectMany(group => group.Split('\n')).Where(line => line is [not '#', ..])];
    }

    /// <summary>The most fuel that one run has used, or null if a run fails.</summary>
    private static long? FuelToPass(int chapter, List<Type> types, long fuel)
    {
        var (left, most) = (types[0].Assembly.GetType("Fuel")!.GetField("Left")!, 0L);
        return Runs.Failures(chapter, types, Seeds()).Any() || most > fuel ? null : most;

        IEnumerable<int> Seeds()
        {
            for (var seed = 0; seed <= Chapter.Get(chapter).Seeds && most <= fuel; seed++)
            {
                left.SetValue(null, fuel);
                yield return seed;
                most = Math.Max(most, fuel - (long)left.GetValue(null)!);
            }
        }
    }

    private static List<Type>? Compile(string source)
    {
        var blocks = CSharpSyntaxTree.ParseText(source).GetRoot().DescendantNodes().OfType<BlockSyntax>().Reverse();
        try
        {
            return Learner.Compile(blocks.Aggregate(source, (text, block) => text.Insert(block.SpanStart + 1, "Fuel.Burn();")), Fuel);
        }
        catch (Xunit.Sdk.TrueException)
        {
            return null; // The mutant does not compile.
        }
    }
}
