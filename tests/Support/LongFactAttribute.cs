namespace MiniMilvus.Tests;

/// <summary>A fact that is skipped without MINIMILVUS_LONG=1. test.sh counts these by the start of the reason.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class LongFactAttribute : ToolFactAttribute
{
    public LongFactAttribute(params string[] programs) : base(programs) =>
        Skip = Tools.IsLong ? Skip : "long test (./test.sh --long runs it)";
}
