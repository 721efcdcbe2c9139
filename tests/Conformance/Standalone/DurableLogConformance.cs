using System.Diagnostics;
using MiniMilvus.Conformance.S3;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Launcher;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Conformance.Standalone;

/// <summary>The behavior of a <see cref="DurableLog"/> in every kind of location.</summary>
public abstract partial class DurableLogConformance
{
    protected const string Name = "orders";
    protected static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    protected static readonly WoodpeckerOptions Options = new()
    {
        DiskFreeBytesMin = 0, DiskUsedFractionMax = 1, DiskSlowBytes = 0, SyncIntervalMax = TimeSpan.Zero,
    };

    protected static readonly WoodpeckerOptions ReaderOptions = new()
    {
        ForeignPollInterval = TimeSpan.FromMilliseconds(2), ForeignPollIntervalMax = TimeSpan.FromMilliseconds(20),
    };

    protected abstract string Location { get; }

    [Fact]
    public async Task Appends_keep_their_call_order_through_disposal_reopening_and_truncation()
    {
        var buffer = new byte[1];
        var appends = new List<Task<LogPosition>>();
        await using (var first = await OpenAsync())
        {
            Assert.Empty(await ReplayAsync(first));
            for (; buffer[0] < 50; buffer[0]++)
            {
                appends.Add(first.AppendAsync(buffer));
            }
        }

        var positions = await Task.WhenAll(appends);
        await using (var second = await OpenAsync())
        {
            Assert.Equal(new Term(2), second.Term);
            Assert.Equal(Enumerable.Range(0, 50), await ReplayAsync(second));
            await second.TruncateAsync(positions[48]);
            await second.AppendAsync(buffer);
        }

        await using var third = await OpenAsync();
        Assert.Equal([48, 49, 50], await ReplayAsync(third));
        Assert.Equal([50], await ReplayAsync(third, positions[49].Next));
        await Expect.KindAsync(ErrorKind.NotFound, () => ReplayAsync(third, positions[47]));
        await Expect.KindAsync(ErrorKind.Invalid, () => third.TruncateAsync(LogPosition.Max));
    }

    [Fact]
    public async Task Tail_follows_appends_until_cancellation_or_disposal()
    {
        await using var log = await OpenAsync();
        using var stop = new CancellationTokenSource();
        var first = await log.AppendAsync(Entry(1));
        var two = log.TailAsync().Take(2).Select(e => e.Position).ToListAsync().AsTask();
        var cancelled = log.TailAsync(ct: stop.Token).CountAsync().AsTask();
        var endless = log.TailAsync().CountAsync().AsTask();
        var second = await log.AppendAsync(Entry(2));
        Assert.Equal([first, second], await two.WaitAsync(Patience));

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled.WaitAsync(Patience));
        await log.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(() => endless.WaitAsync(Patience));
        await Assert.ThrowsAsync<ObjectDisposedException>(() => log.AppendAsync(Entry(3)));
    }

    [Fact]
    public async Task Log_that_lost_its_metadata_is_not_opened_as_empty()
    {
        await using (var log = await OpenAsync())
        {
            await log.AppendAsync(Entry(1));
        }

        await DeleteMetadataAsync();
        await Expect.KindAsync(ErrorKind.Corrupted, OpenAsync);
        await Expect.KindAsync(ErrorKind.Corrupted, OpenAsync); // The failed attempt left no lock and no record.
        await Expect.KindAsync(ErrorKind.Corrupted, OpenReaderAsync);
    }

    [Fact]
    public async Task Older_metadata_is_rejected_unchanged_and_the_current_metadata_opens_again()
    {
        var backups = new List<Func<Task>>();
        for (var i = 0; i < 2; i++)
        {
            await using (var log = await OpenAsync(Options with { CompactsSegments = false }))
            {
                await log.AppendAsync(Entry(i));
            }

            backups.Add(await BackUpMetadataAsync());
        }

        await backups[0]();
        var before = await ListStoredAsync();
        await Expect.KindAsync(ErrorKind.Corrupted, OpenAsync);
        await Expect.KindAsync(ErrorKind.Corrupted, OpenReaderAsync);
        Assert.Equal(before, await ListStoredAsync());

        await backups[1]();
        await using var restored = await OpenAsync();
        Assert.Equal([0, 1], await ReplayAsync(restored));
    }

    /// <summary>Tidy checks that the package's README quotes this program.</summary>
    [Fact]
    public async Task Sample_and_its_readers_get_every_acknowledged_entry_after_the_writer_is_killed()
    {
        await using var killed = StartSample("Log", Location, "1000000");
        await killed.WaitUntilReadyAsync(line => line == "acked  0/2", Patience);
        await using var tail = StartSample("Log", Location, "tail");
        await tail.WaitUntilReadyAsync(line => line == "read   0/2  one coffee", Patience);
        await killed.KillAsync();
        var expected = killed.Lines.Select(line => $"read {line["acked".Length..]}  one coffee").ToList();

        Assert.Equal(expected, (await RunSampleAsync("Log", Location, "replay")).Take(expected.Count));
        var lines = await RunSampleAsync("Log", Location, "1");
        Assert.Equal(expected, lines.Take(expected.Count));
        Assert.Matches(@"^acked  [1-9]\d*/0$", lines[^1]); // A new writer starts a new segment.
        await tail.WaitUntilReadyAsync(line => line == $"read {lines[^1]["acked".Length..]}  one coffee", Patience);
        Assert.Equal(lines.SkipLast(1), tail.Lines.SkipLast(1));
    }

    protected static byte[] Entry(int number) => [(byte)number];

    protected static async Task<List<int>> ReplayAsync(DurableLog log, LogPosition from = default) =>
        await log.ReplayAsync(from).Select(e => (int)e.Bytes.Span[0]).ToListAsync();

    protected static async Task<List<string>> RunSampleAsync(string name, params string[] arguments)
    {
        await using var sample = StartSample(name, arguments);
        Assert.True(await sample.WaitForExitAsync(Patience) == 0, sample.Log);
        return [.. sample.Lines];
    }

    protected Task<DurableLog> OpenAsync() => OpenAsync(Options);

    protected abstract Task<DurableLog> OpenAsync(WoodpeckerOptions options);

    protected abstract Task<DurableLogReader> OpenReaderAsync();

    /// <summary>The name and version of every stored file.</summary>
    protected abstract Task<List<string>> ListStoredAsync();

    /// <summary>Returns a function that restores the metadata as it is now.</summary>
    protected abstract Task<Func<Task>> BackUpMetadataAsync();

    protected abstract Task DeleteMetadataAsync();

    protected static BackgroundProcess StartSample(string name, params string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", [Path.Combine(AppContext.BaseDirectory, $"MiniMilvus.{name}.dll"), .. arguments]);
        foreach (var inherited in start.Environment.Keys.Where(k => k.StartsWith("AWS_", StringComparison.Ordinal)).ToList())
        {
            start.Environment.Remove(inherited);
        }

        start.Environment["AWS_ACCESS_KEY_ID"] = MinioServer.User;
        start.Environment["AWS_SECRET_ACCESS_KEY"] = MinioServer.Secret;
        start.Environment["AWS_EC2_METADATA_DISABLED"] = "true";
        return new BackgroundProcess(name, start);
    }
}
