using System.Reflection;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using MiniMilvus.Course.Checking;

namespace MiniMilvus.Course.Tests;

/// <summary>Compiles what a learner might have written, and checks it.</summary>
internal static class Learner
{
    private const string Usings = "global using System; global using System.Collections.Generic; global using System.IO; "
        + "global using System.Linq; global using System.Numerics; global using System.Threading; global using System.Threading.Tasks;";

    private static readonly MetadataReference[] s_references =
    [
        .. ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator)
            .Where(path => Path.GetFileName(path).StartsWith("System.", StringComparison.Ordinal)).Append(typeof(Message).Assembly.Location)
            .Select(path => MetadataReference.CreateFromFile(path)),
    ];

    public static string CourseFolder { get; } = Path.GetFullPath(Path.Combine(AppContext.BaseDirectory, "../../../../../course"));

    /// <summary>The solution of a chapter with pairs of (old, new) text replaced. Each old text must occur exactly once.</summary>
    public static string Edit(int chapter, params string[] replacements)
    {
        var source = File.ReadAllText(Directory.GetFiles(Path.Combine(CourseFolder, "Solution"), $"{chapter}-*.cs").Single());
        foreach (var pair in replacements.Chunk(2))
        {
            Assert.True(source.Split(pair[0]).Length == 2, $"expected once in the solution of chapter {chapter}: {pair[0]}");
            source = source.Replace(pair[0], pair[1]);
        }

        return source;
    }

    public static List<Type> Compile(params string[] sources) =>
        [.. CompileAssembly("Learner", sources).GetTypes().Where(t => !t.IsNested && t.Namespace == "MiniMilvus.Course.Solution")];

    public static Assembly CompileAssembly(string name, params string[] sources)
    {
        var compilation = CSharpCompilation.Create(
            name,
            sources.Append(Usings).Select((source, i) => CSharpSyntaxTree.ParseText(source, path: $"{i}.cs")),
            s_references,
            new(OutputKind.DynamicallyLinkedLibrary, nullableContextOptions: NullableContextOptions.Enable));
        using var image = new MemoryStream();
        var result = compilation.Emit(image);
        Assert.True(result.Success, string.Join('\n', result.Diagnostics.Where(d => d.Severity == DiagnosticSeverity.Error)));
        return Assembly.Load(image.ToArray());
    }

    /// <param name="runSecondsMax">Also limits shrinking, which must finish on any machine.</param>
    public static ChapterResult Check(int chapter, IReadOnlyList<Type> types, int? seed = null, double runSecondsMax = 300) =>
        new ChapterCheck(Chapter.Get(chapter), new Parts(types, n => n == chapter))
        {
            RunTimeMax = TimeSpan.FromSeconds(runSecondsMax),
        }.Run(seed);

    public static string Describe(ChapterResult result) => $"seed {result.Seed}: {result.Failure}\n"
        + string.Join('\n', result.Replay?.Steps.Select(step => $"{step.Node}: {step.Text}") ?? []);
}
