namespace MiniMilvus.Tests;

/// <summary>A fact that is skipped if one of the programs is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public class ToolFactAttribute : FactAttribute
{
    public ToolFactAttribute(params string[] programs) => (Programs, Skip) = (programs, Tools.SkipReason(programs));

    public IReadOnlyList<string> Programs { get; }
}
