using MiniMilvus.Core;
using MiniMilvus.Core.Catalog;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Storage.Catalog;
using MiniMilvus.Woodpecker;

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

    [Theory]
    [InlineData(0)] // The old metadata has it as open.
    [InlineData(1)] // The old metadata does not know it.
    public async Task Later_segment_whose_blocks_were_swept_is_not_taken_for_empty(int swept)
    {
        await using var world = await LoggedWorld.StartAsync(isLocal: false);
        var assignment = new ChannelAssignment(LoggedWorld.PChannel, new Term(1), 5, "");
        await world.PutAsync(CatalogKeys.Assignment(assignment.Channel), CatalogCodec.Encode(assignment));
        var segment = await world.BeginSegmentAsync();
        var old = await world.ReadForRepairAsync() with
        {
            Inspect = metadata => new(world.Objects, _ => new(metadata), new WoodpeckerOptions(), TimeProvider.System),
        };
        for (var key = 0; key < 6; key++)
        {
            await world.InsertAsync(segment, key);
            await (key is 1 or 3 ? world.RollAsync() : Task.CompletedTask);
        }

        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        while ((await world.Inspector.InspectAsync(assignment.Channel.Name, default)).Segments.Count(s => s.SealedAs is not null) < 2)
        {
            await Task.Delay(10, deadline.Token);
        }

        Assert.EndsWith("2 more segments; their entries are kept", (await new MetadataRepair(old).PlanAsync(default))[0].Text);

        var objects = await world.Objects.ListAsync($"logs/{assignment.Channel.Name}/{swept:D8}/", default).ToListAsync();
        foreach (var block in objects.Where(o => !o.Key.Contains("sealed", StringComparison.Ordinal)))
        {
            await world.Objects.DeleteAsync(block.Key, default);
        }

        var steps = await new MetadataRepair(old).PlanAsync(default);
        Assert.True(steps is [{ Needs: Consent.Impossible }], string.Join('\n', steps.Select(step => $"{step.Needs}: {step.Text}")));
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
