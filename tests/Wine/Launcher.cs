using System.Reflection;

namespace MiniMilvus.Wine;

/// <summary>Runs a program or a test suite on the Windows runtime beside it: <c>ASSEMBLY [ARGUMENT...]</c>.</summary>
internal static class Launcher
{
    private static int Main(string[] args)
    {
        var path = Path.Combine(AppContext.BaseDirectory, args[0] + ".dll");
        Assembly.SetEntryAssembly(Assembly.LoadFrom(path)); // xunit looks for the tests there.
        return AppDomain.CurrentDomain.ExecuteAssembly(path, args[1..]);
    }
}
