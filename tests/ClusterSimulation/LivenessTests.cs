using MiniMilvus.ClusterSimulation.Scenarios;
using MiniMilvus.Simulation;
using Xunit.Abstractions;

namespace MiniMilvus.ClusterSimulation;

public sealed class LivenessTests(LivenessTests.Worker worker, ITestOutputHelper output) : IClassFixture<LivenessTests.Worker>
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
        "bucket every streamingnode>bucket Refused", "quorum stop coordinator", "quorum random",
    ];

    public static TheoryData<string> Scenarios => [.. WorldProcess.IsLong ? Selection.All().Select(run => $"{run}") : s_short];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void Cluster_makes_progress_while_faults_last(string scenario)
    {
        var seeds = WorldProcess.IsLong && scenario.EndsWith("random", StringComparison.Ordinal) ? 200 : 1;
        Run(scenario, seeds);
    }

    [Fact]
    public void Seed_replays_its_schedule() =>
        Assert.Equal(Run("bucket proxy>coordinators Silent"), Run("bucket proxy>coordinators Silent"));

    private string Run(string scenario, int seeds = 1)
    {
        var (printed, exitCode) = worker.Process.Ask(WorldProcess.Patience, "1", $"{seeds}", $"^{scenario}$");
        output.WriteLine(printed);
        Assert.True(exitCode == 0, $"exit code {exitCode}\n{printed}\n{worker.Process.Errors}");
        return printed;
    }

    public sealed class Worker : IDisposable
    {
        internal WorldWorker Process { get; } = new(typeof(Program));

        public void Dispose() => Process.Dispose();
    }
}
