using MiniMilvus.Simulation.Liveness;

namespace MiniMilvus.Simulation;

[Collection(nameof(Simulation))]
[Trait("Speed", "Slow")]
public sealed class LivenessTests(ITestOutputHelper output)
{
    /// <summary>Each link that carries traffic in a healthy cluster, and a few scenarios of the other types.</summary>
    private static readonly string[] s_short =
    [
        "bucket proxy>coordinator Silent", "bucket proxy>streamingnode OneWay", "bucket proxy>querynode Refused",
        "bucket streamingnode>coordinator OneWay", "quorum streamingnode>logstores Silent", "bucket streamingnode>bucket Silent",
        "bucket querynode>coordinator OneWay", "bucket querynode>streamingnode Refused", "quorum querynode>logstore OneWay",
        "bucket querynode>bucket Refused", "bucket datanode>coordinator Silent", "bucket datanode>streamingnode OneWay",
        "quorum datanode>logstore Silent", "bucket datanode>bucket OneWay", "quorum logstore>coordinator Refused",
        "bucket coordinator>etcd Silent", "bucket coordinator>streamingnode Refused", "bucket coordinator>bucket Silent",
        "bucket all>streamingnode Silent", "bucket all<>coordinator OneWay", "bucket every node>bucket Silent",
        "bucket every streamingnode>bucket Refused", "quorum stop coordinator",
    ];

    public static TheoryData<string> Scenarios => [.. WorldProcess.IsLong ? Selection.All().Select(run => $"{run}") : s_short];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void Cluster_makes_progress_while_faults_last(string scenario) =>
        WorldProcess.Run(output, "liveness", "1", "1", $"^{scenario}$");

    [Fact]
    [Trait("Slices", "All")]
    public void Repaired_core_makes_progress_after_random_faults() =>
        WorldProcess.Run(output, ["liveness", .. WorldProcess.Seeds(1, whenLong: 200), WorldProcess.IsLong ? "random" : "quorum random"]);
}
