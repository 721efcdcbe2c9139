using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Core.Messages;
using MiniMilvus.Core.Time;
using MiniMilvus.Maintenance.Repair;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>What lies in the places of lost entries, so that whoever reads the log takes the rest for what it was.</summary>
public sealed class LogRepairTests
{
    private static async Task<List<LogMessage>> RepairAsync(LoggedWorld world, params LogPosition[] hurt)
    {
        await world.ReleaseFilesAsync();
        var before = await world.MessagesAsync();
        foreach (var entry in hurt.Reverse())
        {
            await world.HurtAsync(entry);
        }

        var loss = await world.Repair.FindAsync(null, default).SingleAsync();
        Assert.Equal(hurt.Length, loss.Entries.Where(e => e.IsDamaged).Sum(e => e.Count));
        Assert.NotEmpty(await world.Repair.RepairAsync(loss, default).ToListAsync());
        Assert.Empty(await world.Repair.FindAsync(null, default).ToListAsync());
        var after = await world.MessagesAsync();
        Assert.Equal(before.Select(m => m.Position), after.Select(m => m.Position));
        Assert.All(after.Zip(after.Skip(1)), pair => Assert.True(pair.First.TimeTick < pair.Second.TimeTick));
        Assert.Equal(
            before.Where(m => !loss.Entries.Any(e => e.From <= m.Position && m.Position < e.Until)).Select(m => (m.Type, m.TimeTick)),
            after.Where(m => !loss.Entries.Any(e => e.From <= m.Position && m.Position < e.Until)).Select(m => (m.Type, m.TimeTick)));
        return after;
    }

    private static bool IsLost(LogMessage message) => message.Body is TimeTickBody { ReplacesLostEntry: true };

    [Fact]
    public async Task Where_a_growing_segment_ended_and_the_next_one_began_is_said_again()
    {
        await using var world = await LoggedWorld.StartAsync();
        var one = await world.BeginSegmentAsync();
        await world.RegisterAsync(one);
        await world.InsertAsync(one, 1, 2);
        var lost = await world.InsertAsync(one, 3);
        var flush = await world.AppendAsync(true, new FlushBody(new CollectionId(1003), one));
        var two = await world.BeginSegmentAsync();
        await world.RegisterAsync(two);
        var kept = await world.InsertAsync(two, 4);

        var after = await RepairAsync(world, lost, flush, flush.Next);
        Assert.True(IsLost(after[(int)lost.Entry]));
        Assert.Equal(one, Assert.IsType<FlushBody>(after[(int)flush.Entry].Body).Segment);
        Assert.Equal(two, Assert.IsType<CreateSegmentBody>(after[(int)flush.Next.Entry].Body).Segment);
        Assert.Equal(two, Assert.IsType<InsertBody>(after[(int)kept.Entry].Body).Segment);
    }

    [Fact]
    public async Task Repair_deletes_the_recovery_checkpoint()
    {
        await using var world = await LoggedWorld.StartAsync();
        var segment = await world.BeginSegmentAsync();
        var lost = await world.InsertAsync(segment, 1);
        await world.InsertAsync(segment, 2);
        var key = ObjectPaths.RecoveryCheckpoint(LoggedWorld.PChannel);
        await world.Objects.PutAsync(key, new([1, 2, 3]), PutCondition.Always, default);

        await RepairAsync(world, lost);
        Assert.Null(await world.Objects.HeadAsync(key, default));
    }

    [Fact]
    public async Task No_row_goes_on_into_a_segment_that_is_in_files()
    {
        await using var world = await LoggedWorld.StartAsync();
        var segment = await world.BeginSegmentAsync();
        await world.InsertAsync(segment, 1, 2);
        var lost = await world.InsertAsync(segment, 3);
        var record = await world.FlushAsync(segment);
        await world.AppendAsync(true, LoggedWorld.Delete(99));

        var after = await RepairAsync(world, lost, record.End);
        Assert.Equal(segment, Assert.IsType<FlushBody>(after[(int)record.End.Entry].Body).Segment);
        var (compared, lines) = await world.CompareAsync();
        Assert.Empty(lines);
        Assert.Equal((0L, 1L, 0L), (compared.Segments, compared.Older, compared.Differences));
    }

    [Theory]
    [InlineData(0)] // its Begin
    [InlineData(2)] // rows
    [InlineData(3)] // its Commit
    public async Task A_transaction_that_has_lost_a_part_is_given_up_whole(int part)
    {
        await using var world = await LoggedWorld.StartAsync();
        var segment = await world.BeginSegmentAsync();
        await world.RegisterAsync(segment);
        await world.InsertAsync(segment, 1);
        var first = await world.AppendAsync(true, LoggedWorld.Insert(segment, 2), LoggedWorld.Insert(segment, 3));
        await world.InsertAsync(segment, 4);

        var begin = first.Entry - 1;
        var after = await RepairAsync(world, first with { Entry = begin + part });
        Assert.All(after.Skip((int)begin).Take(4), m => Assert.True(IsLost(m) && m.Transaction == Timestamp.Zero));
        Assert.Equal(2, after.Count(m => m.Body is InsertBody));
    }

    /// <summary>Its Begin and one insert end segment 0, another insert and its Commit begin segment 1.</summary>
    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(2, true)]
    [InlineData(3, true)]
    [Trait("Speed", "Slow")]
    public async Task A_transaction_in_two_files_is_given_up_whole_also_by_a_repair_that_was_killed_between_them(int part, bool isKilled)
    {
        await using var world = await LoggedWorld.StartAsync();
        var segment = await world.BeginSegmentAsync();
        await world.RegisterAsync(segment);
        await world.InsertAsync(segment, 1);
        await world.AppendAsync(true, rollsBehind: 1, LoggedWorld.Insert(segment, 2), LoggedWorld.Insert(segment, 3));
        await world.InsertAsync(segment, 4);
        await world.ReleaseFilesAsync();
        var before = await world.MessagesAsync();
        var transaction = before.Where(m => m.Transaction != Timestamp.Zero).Select(m => m.Position).ToList();
        Assert.Equal([0, 0, 1, 1], transaction.Select(p => p.Segment));
        await world.HurtAsync(transaction[part]);

        if (isKilled)
        {
            var loss = await world.Repair.FindAsync(null, default).SingleAsync();
            Assert.NotNull(await world.Repair.RepairAsync(loss, default).FirstAsync());
            Assert.Single(await world.Repair.FindAsync(null, default).ToListAsync()); // so the next run does not pass the log over
        }

        var rest = await world.Repair.FindAsync(null, default).SingleAsync();
        Assert.Equal(isKilled ? 1 : 2, (await world.Repair.RepairAsync(rest, default).ToListAsync()).Count);
        Assert.Empty(await world.Repair.FindAsync(null, default).ToListAsync());
        var after = await world.MessagesAsync();
        Assert.Equal(before.Select(m => (m.Position, m.TimeTick)), after.Select(m => (m.Position, m.TimeTick)));
        Assert.Equal(transaction, after.Where(IsLost).Select(m => m.Position));
        Assert.Equal(2, after.Count(m => m.Body is InsertBody));
    }

    [Fact]
    public async Task A_log_in_a_bucket_is_refused_with_what_to_do_instead()
    {
        await using var world = await LoggedWorld.StartAsync();
        var lost = await world.InsertAsync(await world.BeginSegmentAsync(), 1);
        await world.AppendAsync(true, LoggedWorld.Delete(99));
        await world.HurtAsync(lost);
        var loss = await world.RepairOfBucket.FindAsync(null, default).SingleAsync();
        Assert.Contains("restore the reported object", loss.Refusal, StringComparison.Ordinal);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(
            () => world.RepairOfBucket.RepairAsync(loss, default).ToListAsync().AsTask());
        Assert.Equal(ErrorKind.Invalid, e.Kind);
    }

    [Fact]
    public async Task Only_collections_that_have_not_all_of_it_in_files_are_said_to_lose_something()
    {
        await using var world = await LoggedWorld.StartAsync();
        var segment = await world.BeginSegmentAsync();
        var lost = await world.InsertAsync(segment, 1);
        await world.FlushAsync(segment);
        await world.HurtAsync(lost);
        Assert.Equal(["logged"], Assert.Single((await world.Repair.FindAsync(null, default).SingleAsync()).Entries).Collections);
        await world.PutCheckpointAsync();
        Assert.Empty(Assert.Single((await world.Repair.FindAsync(null, default).SingleAsync()).Entries).Collections);
    }
}
