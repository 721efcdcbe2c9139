namespace MiniMilvus.Tests;

public sealed class Linux : ITestCondition
{
    public static string? SkipReason => OperatingSystem.IsLinux() ? null : "not applicable: requires Linux";
}
