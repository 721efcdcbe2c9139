namespace MiniMilvus.Maintenance.Tests;

/// <summary>A log with damage in two places: what was made of it is not called different, wherever they lie.</summary>
public sealed class TwiceDamagedLogTests
{
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Segments_and_deletes_that_were_as_the_log_said_do_not_differ_from_what_is_left_of_it()
    {
        await using var world = await LoggedWorld.StartAsync();
        var (one, two) = (await world.BeginSegmentAsync(), await world.BeginSegmentAsync());
        await world.InsertAsync(one, 1, 2, 3);
        await world.AppendAsync(true, LoggedWorld.Insert(one, 4), LoggedWorld.Insert(two, 11, 12));
        var deletes = await world.AppendAsync(true, LoggedWorld.Delete(2));
        var deleted = world.Tick;
        await world.PutDeletesAsync(deletes, deletes.Next, (2, deleted));
        await world.CompactAsync(deletes.Next, deleted, rows => rows.Where(r => r.Key != 2), await world.FlushAsync(one));
        await world.InsertAsync(two, 13);
        await world.FlushAsync(two); // killed before a checkpoint could tell that this had been confirmed
        var (whole, lines) = await world.CompareAsync();
        Assert.Equal((2L, 1L, 0), (whole.Segments, whole.DeleteFiles, lines.Length));

        var entries = (await world.MessagesAsync()).Select(m => m.Position).ToList();
        for (var first = 0; first < entries.Count; first++)
        {
            await world.HurtAsync(entries[first]);
            for (var second = first + 1; second < entries.Count; second++)
            {
                await world.HurtAsync(entries[second]);
                (var found, lines) = await world.CompareAsync();
                Assert.All(lines, line => Assert.StartsWith("NOT COMPARED", line, StringComparison.Ordinal));
                Assert.True(found.Differences == 0 && found.Obstructed > 0, $"damaged: {entries[first]} and {entries[second]}");
                await world.HurtAsync(entries[second]); // the same bit back
            }

            await world.HurtAsync(entries[first]);
        }
    }
}
