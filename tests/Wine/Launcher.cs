namespace MiniMilvus.Wine;

/// <summary>Runs a program (<c>ASSEMBLY [ARGUMENT...]</c>) or its quick tests (<c>test ASSEMBLY [EXCLUDED_TEST...]</c>).</summary>
internal static class Launcher
{
    private static int Main(string[] args) => args is ["test", var suite, .. var excluded]
        ? Arm.TestRunner.Run(
            PathOf(suite), test => !test.Traits.ContainsKey("Speed") && !excluded.Contains(test.TestMethod.Method.Name))
        : AppDomain.CurrentDomain.ExecuteAssembly(PathOf(args[0]), args[1..]);

    private static string PathOf(string assembly) => Path.Combine(AppContext.BaseDirectory, assembly + ".dll");
}
