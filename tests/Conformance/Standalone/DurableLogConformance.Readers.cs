using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Conformance.Standalone;

public abstract partial class DurableLogConformance
{
    private static WoodpeckerOptions ShortLived => Options with
    {
        SegmentBlocksMax = 2, RetentionTime = TimeSpan.Zero, CompactionGrace = TimeSpan.Zero, CollectionPause = TimeSpan.Zero,
    };

    [Fact]
    public async Task Reader_sees_the_last_entry_of_an_idle_writer_and_writes_nothing()
    {
        await Expect.KindAsync(ErrorKind.NotFound, OpenReaderAsync);
        Assert.Empty(await ListStoredAsync());
        await using var log = await OpenAsync();
        var first = await log.AppendAsync(Entry(1));
        await log.AppendAsync(Entry(2));

        var before = await ListStoredAsync();
        await using var reader = await OpenReaderAsync();
        Assert.Equal([1, 2], await NumbersAsync(reader.ReplayAsync()));
        Assert.Equal([2], await NumbersAsync(reader.TailAsync(first.Next).Take(1)));
        Assert.Empty(await NumbersAsync(reader.ReplayAsync(new LogPosition(0, 7))));
        var endless = NumbersAsync(reader.TailAsync());
        await reader.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => endless);
        Assert.Equal(before, await ListStoredAsync());
        Assert.Equal(new LogPosition(0, 2), await log.AppendAsync(Entry(3)));
    }

    [Fact]
    public async Task Reader_follows_rollovers_compaction_and_new_writers()
    {
        await (await OpenAsync()).DisposeAsync();
        await using var reader = await OpenReaderAsync();
        await using var tail = reader.TailAsync().GetAsyncEnumerator();
        for (var term = 0; term < 2; term++)
        {
            await using var log = await OpenAsync(ShortLived);
            for (var i = 0; i < 3; i++)
            {
                var next = NextAsync(tail);
                Assert.Equal(await log.AppendAsync(Entry((3 * term) + i)), await next);
            }
        }

        Assert.Equal(Enumerable.Range(0, 6), await NumbersAsync(reader.ReplayAsync()));
    }

    [Fact]
    public async Task Truncation_fails_the_reader_that_it_overtakes_and_no_other()
    {
        await using var log = await OpenAsync(ShortLived);
        await using var reader = await OpenReaderAsync();
        await using var slow = reader.TailAsync().GetAsyncEnumerator();
        await using var current = reader.TailAsync().GetAsyncEnumerator();
        for (var i = 0; i < 4; i++)
        {
            Assert.Equal(await log.AppendAsync(Entry(i)), await NextAsync(current));
        }

        await NextAsync(slow);
        await NextAsync(slow);
        var last = await log.AppendAsync(Entry(4));
        await log.TruncateAsync(current.Current.Position.Next);
        using var limit = new CancellationTokenSource(Patience);
        while ((await ListStoredAsync()).Exists(f => f.Replace('\\', '/').Contains($"{Name}/00000001", StringComparison.Ordinal)))
        {
            await Task.Delay(10, limit.Token);
        }

        Assert.Equal(ErrorReason.Truncated, (await Expect.KindAsync(ErrorKind.NotFound, () => NextAsync(slow))).Reason);
        Assert.Equal(last, await NextAsync(current));
    }

    [Fact]
    public async Task Truncated_first_position_is_an_error_but_the_default_start_is_not()
    {
        await using var log = await OpenAsync();
        await using var reader = await OpenReaderAsync();
        var first = await log.AppendAsync(Entry(1));
        await log.TruncateAsync(await log.AppendAsync(Entry(2)));
        foreach (var from in new[] { first, LogPosition.Parse("0/0") })
        {
            await Expect.KindAsync(ErrorKind.NotFound, () => ReplayAsync(log, from));
            await Expect.KindAsync(ErrorKind.NotFound, () => NumbersAsync(reader.ReplayAsync(from)));
        }

        Assert.Equal([2], await ReplayAsync(log, LogPosition.Beginning));
        Assert.Equal([2], await NumbersAsync(reader.ReplayAsync()));
    }

    protected static Task<List<int>> NumbersAsync(IAsyncEnumerable<LogEntry> entries) =>
        entries.Select(e => (int)e.Bytes.Span[0]).ToListAsync().AsTask().WaitAsync(Patience);

    protected static async Task<LogPosition> NextAsync(IAsyncEnumerator<LogEntry> tail)
    {
        Assert.True(await tail.MoveNextAsync().AsTask().WaitAsync(Patience));
        return tail.Current.Position;
    }
}
