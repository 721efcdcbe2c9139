namespace MiniMilvus.Benchmarks.Features;

/// <summary>How the work that a feature has to do depends on the rows in the collection.</summary>
internal enum Work
{
    /// <summary>An index or a limit bounds it.</summary>
    Constant,

    Linear,

    /// <summary>The feature uses no existing rows, and is measured at one size.</summary>
    Unsized,
}

/// <summary>One row of <see cref="FeatureTable"/>.</summary>
/// <param name="Reference">The name of the nearest tuned feature, or null if this one is only a reference for others.</param>
/// <param name="Operation">Returns the request of a given number, which can also check its answer.</param>
internal sealed record Feature(string Name, string? Reference, Func<Workload, int, Operation> Operation, Work Work = Work.Constant)
{
    /// <summary>How many operations of the reference do the work of one of this feature.</summary>
    public Func<Workload, double> Multiple { get; init; } = _ => 1;
}
