using MiniMilvus.Simulation.Network;

namespace MiniMilvus.Simulation.Liveness;

internal sealed record Run(bool HasLogStores, Scenario Scenario)
{
    public override string ToString() => $"{(HasLogStores ? "quorum" : "bucket")} {Scenario.Name}";
}

/// <summary>The scenarios, each with the log in the bucket or on log stores.</summary>
internal static class Selection
{
    private static readonly Cut[] s_cuts = Enum.GetValues<Cut>();

    public static IEnumerable<Run> All() =>
        from hasLogStores in new[] { false, true }
        from scenario in (Scenario[])
        [
            .. s_cuts.SelectMany(cut => CutLinks.Matrix(hasLogStores, cut)), .. s_cuts.SelectMany(SharedFault.Matrix),
            .. PlannedStop.Matrix(), new RandomFaults(),
        ]
        select new Run(hasLogStores, scenario);
}
