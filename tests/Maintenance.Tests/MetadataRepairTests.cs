using MiniMilvus.Maintenance.Repair;

namespace MiniMilvus.Maintenance.Tests;

public sealed class MetadataRepairTests
{
    [Fact]
    public async Task Time_to_live_that_may_have_been_removed_needs_consent_to_data_loss()
    {
        Assert.All([.. await PlanAsync(null), .. await PlanAsync("-1")], step => Assert.Equal(Consent.Change, step.Needs));

        var steps = await PlanAsync("5");

        Assert.StartsWith("LOST rows of 'logged' older than 5 s", Assert.Single(steps, step => step.Needs == Consent.DataLoss).Text);
    }

    /// <summary>The metadata is older than the log because it has not issued the segment's id.</summary>
    private static async Task<List<RepairStep>> PlanAsync(string? secondsToLive)
    {
        await using var world = await LoggedWorld.StartAsync(secondsToLive: secondsToLive);
        await world.InsertAsync(await world.BeginSegmentAsync(), 1, 2, 3);
        var steps = await world.PlanMetadataRepairAsync();
        Assert.StartsWith("OLDER", steps[^1].Text);
        return steps;
    }
}
