using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.LogStore;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Woodpecker.Tests.Quorum;

/// <content>A failover waits neither for a long segment nor for stores that are frozen or not registered.</content>
public sealed partial class QuorumLogTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Read_from_the_middle_of_a_segment_skips_earlier_blocks(bool isRestarted)
    {
        const int Entries = 200, Bytes = 20_000;
        var writer = await OpenAsync(1, s_options with { StoreTimeMax = TimeSpan.FromMinutes(1) });
        for (var i = 0; i < Entries; i++)
        {
            await TestLog.AppendAsync(writer, i, Bytes);
        }

        foreach (var store in new[] { 0, 1, 2 })
        {
            await UntilAsync(async () => (await Stores[store].FenceAsync(new ReplicaId(TestLog.Name, 0), 1, default)).Entries == Entries);
            if (isRestarted)
            {
                Stores.Kill(store);
                Stores.Start(store);
            }
        }

        var reads = 0;
        Stores.Network = (_, store) => new Held(store) { Reads = _ => Task.FromResult(Interlocked.Increment(ref reads)) };
        var reader = Start(s_options with { StoreTimeMax = TimeSpan.FromMinutes(1) });
        Assert.Equal([197, 198, 199], await TestLog.ReadAsync(reader, new LogPosition(0, 197), writer.Confirmed));
        Assert.InRange(reads, 1, 40);
        Assert.Equal(Enumerable.Range(90, 110), await TestLog.ReadAsync(reader, new LogPosition(0, 90), writer.Confirmed));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Reader_does_not_wait_for_a_frozen_store(int frozen)
    {
        var options = s_options with { StoreTimeMax = TimeSpan.FromMinutes(1) }; // Longer than the read may take.
        Stores.Network = (id, store) => id != $"store-{frozen}" ? store
            : new Held(store) { Appends = Held.ForEver, Reads = Held.ForEver, Locates = Held.ForEver };
        var writer = await OpenAsync(1, options);
        await TestLog.AppendAsync(writer, 7);
        Assert.Equal([7], await TestLog.ReadAsync(Start(options), LogPosition.Beginning, writer.Confirmed));
    }

    [Fact]
    public async Task Log_opens_on_stores_that_answer_but_have_no_session()
    {
        var options = s_options with { StoreTimeMax = TimeSpan.FromMinutes(1) };
        await TestLog.AppendAsync(await OpenAsync(1, options), 0);
        Stores.AreSessionsLost = true;
        var next = await OpenAsync(2, options);
        await TestLog.AppendAsync(next, 1);
        Assert.Equal([0, 1], await TestLog.ReadAsync(Start(options), LogPosition.Beginning, next.Confirmed));
    }

    [Fact]
    public async Task Suspected_stores_are_chosen_as_soon_as_they_answer()
    {
        var time = new ManualTime();
        var health = new StoreHealth(Stores, s_options, time);
        Stores.HasSessions = false;
        foreach (var store in new[] { 0, 1 })
        {
            Stores.Kill(store);
            health.MarkSuspected($"store-{store}");
        }

        var listing = health.ListForNewSegmentAsync(new ReplicaId(TestLog.Name, 0), needed: 2, default).AsTask();
        Assert.False(listing.IsCompleted);
        Stores.Start(1);
        time.Advance(s_options.StoreRetryDelay);
        Assert.Equal([false, true, true], (await listing.WaitAsync(TimeSpan.FromMinutes(1))).Select(s => s.IsUp));
    }

    [Fact]
    public async Task Last_attempt_to_call_a_store_ends_with_the_timeout()
    {
        var time = new ManualTime();
        var (options, started) = (s_options with { StoreRetryDelay = TimeSpan.Zero }, time.GetTimestamp());
        var health = new StoreHealth(Stores, options, time);
        await Assert.ThrowsAsync<MiniMilvusException>(() => health.CallAsync("store-0", bytes: 0, FailSlowly, default).AsTask());
        Assert.Equal((options.StoreTimeMax, true), (time.GetElapsedTime(started), health.IsSuspected("store-0")));

        ValueTask<int> FailSlowly(ILogStore store, CancellationToken ct)
        {
            for (var i = 0; i < 4; i++)
            {
                time.Advance(options.StoreTimeMax / 10);
                ct.ThrowIfCancellationRequested();
            }

            throw MiniMilvusException.Unavailable("cannot connect");
        }
    }

    [Fact]
    public async Task Replica_that_opens_after_its_empty_segment_ended_gets_the_footer() // W13
    {
        var id = new ReplicaId(TestLog.Name, 0);
        var health = new StoreHealth(Stores, s_options, new ManualTime());
        var sender = new ReplicaSender("store-0", id, epoch: 1, health, s_options, () => 0, _ => { }, _ => { });
        var footer = new byte[BlockHeader.Bytes];
        EncodedBlock.Footer(segment: 0, endEntry: 0, epoch: 1, confirmed: default).WriteTo(footer, id.Log, SegmentHeader.Bytes);

        var finishing = sender.FinishAsync(SegmentHeader.Bytes, footer);
        await sender.OpenAsync();
        await finishing.WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(footer, (await Stores[0].ReadAsync(id, SegmentHeader.Bytes, footer.Length, default)).Bytes.ToArray());
    }

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        while (!await condition())
        {
            await Task.Delay(5, deadline.Token);
        }
    }
}
