using MiniMilvus.ClusterSimulation.Network;
using MiniMilvus.Host;

namespace MiniMilvus.ClusterSimulation.Scenarios;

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

    /// <summary>Every link once, with the kinds of cut in rotation, and a few scenarios of each other type.</summary>
    public static IEnumerable<Run> Short() =>
    [
        .. CutLinks.Links(hasLogStores: true).Select((link, i) =>
            new Run(link is ("logstore", _) or (_, "logstore"), new CutLinks(link.Caller, link.Callee, s_cuts[(i + 1) % s_cuts.Length]))),
        new(false, new CutLinks("all", "streamingnode", Cut.Silent)),
        new(false, new CutLinks("all", "coordinator", Cut.OneWay, bothWays: true)),
        new(false, new CutLinks("proxy", "streamingnodes", Cut.Refused)),
        new(true, new CutLinks("streamingnode", "logstores", Cut.Silent)),
        new(false, new SharedFault(Roles.All, Cut.Silent)),
        new(false, new SharedFault(Roles.StreamingNode, Cut.Refused)),
        new(true, new PlannedStop(Roles.Coordinator)),
        new(true, new PlannedStop(Roles.StreamingNode)),
        new(true, new RandomFaults()),
    ];
}
