namespace MiniMilvus.Tests;

/// <summary>A requirement that a machine or a checkout may not meet.</summary>
public interface ITestCondition
{
    /// <summary>
    /// Null if the test can run. <c>test.sh --require-all</c> accepts only reasons that start with "not applicable" or "long test".
    /// </summary>
    static abstract string? SkipReason { get; }
}

/// <summary>A fact that is skipped unless the condition is met.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ConditionalFactAttribute<TCondition> : FactAttribute
    where TCondition : ITestCondition
{
    public ConditionalFactAttribute() => Skip = TCondition.SkipReason;
}

/// <summary>A theory that is skipped unless the condition is met.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ConditionalTheoryAttribute<TCondition> : TheoryAttribute
    where TCondition : ITestCondition
{
    public ConditionalTheoryAttribute() => Skip = TCondition.SkipReason;
}
