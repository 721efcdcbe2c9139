namespace MiniMilvus.Tests;

/// <summary>A theory over the Node suites; skipped by name without node or its packages.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NodeTheoryAttribute : TheoryAttribute
{
    public NodeTheoryAttribute() => Skip = Missing();

    public static string? Missing()
        => !Tools.IsOnPath("node") ? "node is not installed (./test.sh --install installs it)"
            : !Directory.Exists(Path.Combine(Tools.Root, "tests/EndToEnd/node/node_modules/@zilliz/milvus2-sdk-node"))
                ? "the Node SDK is not installed (run npm ci in tests/EndToEnd/node; ./test.sh does)"
            : null;
}

/// <summary>A fact over the Node SDK; skipped likewise.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class NodeFactAttribute : FactAttribute
{
    public NodeFactAttribute() => Skip = NodeTheoryAttribute.Missing();
}

/// <summary>A fact that traces a process; skipped by name where nothing may be traced.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class StraceFactAttribute : FactAttribute
{
    public StraceFactAttribute() => Skip = Missing();

    private static string? Missing()
    {
        if (!OperatingSystem.IsLinux() || !Tools.IsOnPath("strace"))
        {
            return "strace is not installed (./test.sh --install installs it)";
        }

        var (code, output) = Tools.RunAsync(TimeSpan.FromSeconds(20), "strace", ["-f", "-o", "/dev/null", "true"]).GetAwaiter().GetResult();
        return code == 0 ? null : $"strace may not trace here: {output.Trim()}";
    }
}
