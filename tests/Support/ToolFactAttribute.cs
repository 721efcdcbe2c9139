namespace MiniMilvus.Tests;

/// <summary>A fact that is skipped if one of the programs is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public class ToolFactAttribute : FactAttribute
{
    public ToolFactAttribute(params string[] programs)
    {
        Programs = programs;
        if (programs.FirstOrDefault(tool => !Tools.IsOnPath(tool)) is { } missing)
        {
            Skip = $"{missing} is not installed (./test.sh {(Tools.IsLong ? "--long " : "")}--install installs it)";
        }
    }

    public IReadOnlyList<string> Programs { get; }
}
