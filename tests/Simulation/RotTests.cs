namespace MiniMilvus.Simulation;

/// <summary>Flipped bits and lost files (D9).</summary>
[Collection(nameof(Simulation))]
public sealed class RotTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Commands_agree_with_a_server_on_damage_of_many_kinds() =>
        WorldProcess.Run(output, ["rot", .. WorldProcess.Seeds(12, whenLong: 400)]);

    /// <summary>Seed 1 lost a whole segment to one flipped bit outside its rows.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public void Damage_to_derived_files_loses_no_row() => WorldProcess.Run(output, "rot-files", "1", "1");

    [Fact(Explicit = true)]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Commands_agree_with_a_server_on_damage_to_each_kind_of_file() =>
        WorldProcess.Run(output, ["rot-files", .. WorldProcess.Seeds(4, whenLong: 100)]);

    /// <summary>A damaged index or block header once cost the rows behind it.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public void Damaged_index_or_header_in_a_bucket_costs_no_row() => WorldProcess.Run(output, "log-rot", "2", "1");

    [Fact(Explicit = true)]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Damage_to_a_derived_part_of_a_log_costs_no_row() =>
        WorldProcess.Run(output, ["log-rot", .. WorldProcess.Seeds(2, whenLong: 200)]);
}
