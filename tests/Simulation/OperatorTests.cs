namespace MiniMilvus.Simulation;

/// <summary>Backups (D8), moves (D10), and nodes that outlive a repair or a move (D11).</summary>
[Collection(nameof(Simulation))]
public sealed class OperatorTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Backup_that_succeeds_is_complete_in_every_deployment() =>
        WorldProcess.Run(output, ["backups", .. WorldProcess.Seeds(8, whenLong: 400)]);

    [Fact]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Move_that_is_interrupted_and_repeated_keeps_every_row() =>
        WorldProcess.Run(output, ["moves", .. WorldProcess.Seeds(3, whenLong: 400)]);

    /// <summary>In seeds 1 and 3, a streaming node once acknowledged rows beyond the end that <c>repair log</c> had recorded.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public void Node_that_outlives_a_log_repair_loses_no_row() => WorldProcess.Run(output, "survivors", "1", "3");

    [Fact(Explicit = true)]
    [Trait("Speed", "Slow"), Trait("Slices", "All")]
    public void Node_that_outlives_any_repair_or_move_is_harmless() =>
        WorldProcess.Run(output, ["survivors", .. WorldProcess.Seeds(20, whenLong: 400)]);
}
