namespace MiniMilvus.Simulation;

/// <summary>
/// Worlds by seed. MINIMILVUS_SIM_SEED replaces the ordinary seeds with one, and MINIMILVUS_SIM_SECONDS is the time for fresh ones.
/// </summary>
[Collection(nameof(Simulation))]
public sealed class SeedTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Speed", "Slow")]
    public void World_without_faults_completes_its_work() => WorldProcess.Run(output, "calm", "1", "1");

    [Fact]
    [Trait("Speed", "Slow")]
    public void Servers_on_a_folder_and_on_a_bucket_survive_their_faults() => WorldProcess.Run(output, "range", "21", "2");

    /// <summary>Every deployment, and more of the cheaper ones.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public void Worlds_of_fixed_seeds_keep_every_invariant_under_faults() => WorldProcess.Run(
        output, WorldProcess.Setting("MINIMILVUS_SIM_SEED") is { } only ? ["seeds", $"{only}"] : "seeds 1 2 3 4 5 6 9 10 13".Split(' '));

    [Fact(Explicit = true)]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Worlds_of_many_seeds_keep_every_invariant_under_faults() => Run("range", 1);

    [Fact(Explicit = true)]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Worlds_of_fresh_seeds_keep_every_invariant_under_faults() => WorldProcess.Run(
        output, "fresh", $"{Random.Shared.Next(1_000, 50_000_000)}", $"{WorldProcess.Setting("MINIMILVUS_SIM_SECONDS") ?? 60}");

    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Query_nodes_that_come_end_and_hang_keep_every_invariant() => Run("replicas", 1);

    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Lazy_loading_and_eviction_keep_every_invariant() => Run("bucket", 2);

    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Streaming_nodes_that_join_stop_and_end_keep_every_invariant() => Run("owners", 1);

    /// <summary>Across coordinators (T6, T7, T8).</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Coordinator_failovers_keep_every_invariant() => Run("coordinators", 2);

    /// <summary>S16.</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Shards_that_open_and_close_keep_every_invariant() => Run("tenants", 3);

    /// <summary>Q13, Q14, Q15.</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Full_memory_is_no_dead_end() => Run("memory", 2);

    /// <summary>D6, D7.</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Lasting_fault_stays_in_its_collection_and_is_reported() => Run("damage", 9);

    /// <summary>S12.</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Reads_see_all_rows_of_an_import_or_none_whatever_fails() => Run("imports", 6);

    /// <summary>S13.</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Partial_upserts_through_several_proxies_lose_no_change() => Run("updates", 3);

    /// <summary>S17, S18, S19.</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Keys_name_one_row_and_documents_keep_one_version() => Run("keys", 2);

    /// <summary>S24.</summary>
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Shuffled_split_and_repeated_events_leave_the_highest_version() => Run("versions", 2);

    [Fact]
    [Trait("Speed", "Slow")]
    public void World_that_does_not_end_is_stopped_with_a_message()
    {
        var patience = TimeSpan.FromSeconds(2);
        var failure = Assert.Throws<Xunit.Sdk.TrueException>(() => WorldProcess.RunApart(output, patience, "fresh", "1", "100000"));
        Assert.Contains($"not ended within {patience}", failure.Message, StringComparison.Ordinal);
    }

    /// <summary>The replay has other hash codes and has run other worlds before, because it is in another process.</summary>
    [Theory]
    [InlineData("undo 7 1", Explicit = true)]
    [InlineData("seeds 10", Explicit = true)]
    [InlineData("seeds 8")]
    [Trait("Speed", "Slow")]
    public void Printed_command_replays_the_same_trace(string command)
    {
        var printed = WorldProcess.Run(output, command.Split(' '));
        Assert.Contains("trace", printed, StringComparison.Ordinal);
        Assert.Equal(printed, WorldProcess.RunInAnother(output, printed.Split(':')[0].Split(' ')));
    }

    private void Run(string scenario, int seeds) => WorldProcess.Run(output, [scenario, .. WorldProcess.Seeds(seeds)]);
}
