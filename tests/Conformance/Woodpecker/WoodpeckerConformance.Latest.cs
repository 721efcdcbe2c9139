using MiniMilvus.Core;

namespace MiniMilvus.Conformance.Woodpecker;

public abstract partial class WoodpeckerConformance
{
    [Fact]
    public async Task Watermarks_are_marked_as_a_lower_bound_until_a_writer_has_recovered_the_log()
    {
        var (_, abandoned) = await OpenAsync();
        await AppendAsync(abandoned, 0, 3);
        var restarted = Start();
        Assert.True((await restarted.GetWatermarksAsync(Log, Never)).IsLowerBound);

        var writer = await restarted.OpenWriterAsync(Log, new Term(2), Never);
        var marks = await restarted.GetWatermarksAsync(Log, Never);
        Assert.False(marks.IsLowerBound);
        Assert.Equal(Enumerable.Range(0, 3), await NumbersAsync(restarted, LogPosition.Beginning, marks.Confirmed));

        await writer.DisposeAsync();
        Assert.False((await Start().GetWatermarksAsync(Log, Never)).IsLowerBound);
    }

    [Fact]
    public async Task Read_from_the_latest_position_misses_nothing_later()
    {
        const int more = 4;
        var (log, writer) = await OpenAsync();
        var appended = 5;
        await AppendAsync(writer, 0, appended);
        Assert.NotEqual(LogPosition.Beginning, (await Start().GetWatermarksAsync(Log, default)).Confirmed);
        foreach (var reader in new[] { log, Start() })
        {
            var before = appended;
            using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            await using var latest = reader.ReadAsync(Log, LogPosition.Max, LogPosition.Max, limit.Token).GetAsyncEnumerator(limit.Token);
            var first = latest.MoveNextAsync().AsTask();
            while (!first.IsCompleted)
            {
                await AppendAsync(writer, appended++, 1);
            }

            Assert.True(await first);
            var began = Number(latest.Current);
            Assert.True(began >= (reader == log ? before : before - 1), $"began at {began}, expected {before}");
            await AppendAsync(writer, appended, more + 1); // elsewhere an entry is known to be confirmed by the next
            appended += more + 1;
            for (var i = 1; i <= more; i++)
            {
                Assert.True(await latest.MoveNextAsync());
                Assert.Equal(began + i, Number(latest.Current));
            }
        }
    }
}
