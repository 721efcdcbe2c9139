using System.Globalization;
using Xunit.Abstractions;

namespace MiniMilvus.Simulation;

/// <summary>
/// Worlds by seed: fixed ones and the first one, so that every run is the same. With MINIMILVUS_LONG=1 the first thousand, in slices, and
/// fresh ones until the time is over. MINIMILVUS_SIM_SEED=n runs that seed instead, MINIMILVUS_SIM_SECONDS bounds the fresh ones.
/// </summary>
[Collection(nameof(Simulation))]
public sealed class SeedTests(ITestOutputHelper output)
{
    private const int SecondsWhenLong = 600;
    private const int SeedsOfATest = 50;

    // The first three strike what the others leave out. Each of the others has found something once:
    // 100  a drop of a partition, repeated after a crash, was answered before the log had it
    // 104, 108  a reader from the earliest entry met the rest of a transaction whose Begin was truncated
    // 107  an index build died of files that a drop of its collection had deleted
    // 110  a full disk reached clients of the metadata store as a bare IOException
    // 129, 159  a log whose truncated segment had been collected whole could not be read from its beginning: its channel never opened again
    // 947  the flush of rows that had been let go, and were gone from the log with their dropped collection, ended the data node
    private static readonly string[] Fixed = ["2", "3", "12", "100", "104", "107", "108", "110", "129", "159", "947"];

    [Fact]
    public void World_without_faults_completes_its_work() => WorldProcess.Run(output, "calm", "1");

    [Fact]
    public void Worlds_of_fixed_seeds_keep_every_invariant_under_faults()
    {
        var seeds = WorldProcess.Setting("MINIMILVUS_SIM_SEED") is { } only ? [only.ToString(CultureInfo.InvariantCulture)] : Fixed;
        WorldProcess.Run(output, ["seeds", .. seeds]);
    }

    /// <summary>Seeds from the first on, and fresh ones for so many seconds.</summary>
    public static TheoryData<string, int, int> Orders
    {
        get
        {
            var orders = new TheoryData<string, int, int>();
            foreach (var first in WorldProcess.FirstSeeds(SeedsOfATest))
            {
                orders.Add("range", first, WorldProcess.IsLong ? SeedsOfATest : 1);
            }

            if ((WorldProcess.Setting("MINIMILVUS_SIM_SECONDS") ?? (WorldProcess.IsLong ? SecondsWhenLong : 0)) is > 0 and var seconds)
            {
                orders.Add("fresh", (int)(DateTime.UtcNow.Ticks / TimeSpan.TicksPerSecond % 1_000_000 * 1000), seconds);
            }

            return orders;
        }
    }

    [Theory]
    [MemberData(nameof(Orders))]
    public void Worlds_of_many_seeds_keep_every_invariant_under_faults(string order, int first, int count)
    {
        if (WorldProcess.Setting("MINIMILVUS_SIM_SEED") is null)
        {
            WorldProcess.Run(output, order, first.ToString(CultureInfo.InvariantCulture), count.ToString(CultureInfo.InvariantCulture));
        }
    }

    public static TheoryData<int, int> Replicas => WorldProcess.Slices(SeedsOfATest, 2);

    public static TheoryData<int, int> Updates => WorldProcess.Slices(SeedsOfATest, 3);

    [Theory]
    [MemberData(nameof(Replicas))]
    public void Query_nodes_that_come_end_and_hang_keep_every_invariant(int first, int count) =>
        WorldProcess.Run(output, "replicas", first.ToString(CultureInfo.InvariantCulture), count.ToString(CultureInfo.InvariantCulture));

    [Theory]
    [MemberData(nameof(Replicas))]
    public void Lazy_loading_and_eviction_keep_every_invariant(int first, int count) =>
        WorldProcess.Run(output, "bucket", first.ToString(CultureInfo.InvariantCulture), count.ToString(CultureInfo.InvariantCulture));

    public static TheoryData<int, int> Owners => WorldProcess.IsLong ? Replicas : new() { { 4, 2 } };

    [Theory]
    [MemberData(nameof(Owners))]
    public void Streaming_nodes_that_join_stop_and_end_keep_every_invariant(int first, int count) =>
        WorldProcess.Run(output, "owners", first.ToString(CultureInfo.InvariantCulture), count.ToString(CultureInfo.InvariantCulture));

    public static TheoryData<int, int> Coordinators => WorldProcess.Slices(SeedsOfATest, 1);

    /// <summary>Across coordinators (T6, T7, T8).</summary>
    [Theory]
    [MemberData(nameof(Coordinators))]
    public void Coordinator_failovers_keep_every_invariant(int first, int count) => WorldProcess.Run(
        output, "coordinators", first.ToString(CultureInfo.InvariantCulture), count.ToString(CultureInfo.InvariantCulture));

    public static TheoryData<int, int> Imports => WorldProcess.Slices(SeedsOfATest, 6);

    /// <summary>S12.</summary>
    [Theory]
    [MemberData(nameof(Imports))]
    public void Reads_see_all_rows_of_an_import_or_none_whatever_fails(int first, int count) =>
        WorldProcess.Run(output, "imports", first.ToString(CultureInfo.InvariantCulture), count.ToString(CultureInfo.InvariantCulture));

    /// <summary>S13.</summary>
    [Theory]
    [MemberData(nameof(Updates))]
    public void Partial_upserts_through_several_proxies_lose_no_change(int first, int count) =>
        WorldProcess.Run(output, "updates", first.ToString(CultureInfo.InvariantCulture), count.ToString(CultureInfo.InvariantCulture));

    [Fact]
    public void World_that_does_not_end_is_stopped_with_a_message()
    {
        var patience = TimeSpan.FromSeconds(2);
        var failure = Assert.Throws<Xunit.Sdk.TrueException>(() => WorldProcess.RunApart(output, patience, "fresh", "1", "100000"));
        Assert.Contains($"not ended within {patience}", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>In two processes, so that hash codes that differ from one to the next are found too.</summary>
    [Fact]
    public void One_seed_gives_one_trace()
    {
        var (first, second) = (WorldProcess.Run(output, "seeds", "11"), WorldProcess.RunInAnother(output, "seeds", "11"));
        Assert.Contains("trace", first, StringComparison.Ordinal);
        Assert.Equal(first, second);
    }
}
