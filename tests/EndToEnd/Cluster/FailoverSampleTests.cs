namespace MiniMilvus.EndToEnd;

public sealed class FailoverSampleTests
{
    private static readonly string s_program = Path.Combine(Tools.Root, "samples/Recovery/bin/Release/net11.0/MiniMilvus.Recovery.dll");

    [Fact(Explicit = true)]
    public async Task Recovery_sample_waits_only_for_the_lease_of_a_vanished_machine()
    {
        using var output = new DataFolder();

        var (code, text) = await Tools.RunAsync(
            TimeSpan.FromMinutes(10), "dotnet", [s_program, "--only", "lost-machine", "--quick", "--rows", "500", "--output", output.Path]);

        Assert.True(code == 0, text);
        var samples = await File.ReadAllLinesAsync(Path.Combine(Assert.Single(Directory.GetDirectories(output.Path)), "samples.csv"));
        Assert.Equal(3, samples.Count(line => line.EndsWith(",lease_ms,0", StringComparison.Ordinal)));
        Assert.Matches("vanished.*,lease_ms,[1-9]", string.Join('\n', samples));
    }

    [Fact(Explicit = true)]
    public async Task Recovery_sample_measures_every_fault_of_a_cluster_and_loses_no_row()
    {
        Tools.Require("etcd");
        var output = new TemporaryFolder();

        var (code, text) = await Tools.RunAsync(
            TimeSpan.FromMinutes(20), "dotnet", [s_program, "--cluster", "--quick", "--backends", "quorum", "--output", output.Path]);

        Assert.True(code == 0, text);
        var folder = Assert.Single(Directory.GetDirectories(output.Path));
        Assert.Empty(Directory.GetDirectories(folder));
        Assert.Contains("reassignment", await File.ReadAllTextAsync(Path.Combine(folder, "cluster.svg")), StringComparison.Ordinal);
        var samples = await File.ReadAllLinesAsync(Path.Combine(folder, "samples.csv"));
        Assert.Equal(15, samples.Count(line => line.Contains(",rejoin_gap_ms,", StringComparison.Ordinal)));
        Assert.Equal(18, samples.Count(line => line.Contains(",gap_ms,", StringComparison.Ordinal)));
        output.Delete();
    }
}
