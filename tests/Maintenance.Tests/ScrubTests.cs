using Microsoft.Extensions.Logging.Abstractions;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Engine.Deployment;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Maintenance.Tests;

/// <summary>The scrub reads everything each round, no faster than told, and says what is damaged.</summary>
public sealed class ScrubTests : IDisposable
{
    private const int Entries = 400;
    private const int EntryBytes = 16 * 1024;
    private static readonly CancellationToken Never = CancellationToken.None;
    private readonly TemporaryFolder _folder = new();
    private readonly ManualTime _time = new();
    private readonly List<string> _reported = [];
    private readonly MemoryMetaStore _meta = new(TimeProvider.System);

    public void Dispose()
    {
        _meta.Dispose();
        _folder.Delete();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task A_flipped_bit_is_found_in_the_next_round_and_no_round_is_faster_than_the_pace()
    {
        var options = new ScrubOptions { Interval = TimeSpan.FromHours(1), BytesPerSecond = 1024 * 1024 };
        await WriteAsync();
        using var scrub = new Scrub(Begin, (key, _) => { _reported.Add(key); return default; }, options, _time, NullLogger.Instance);
        using var stop = new CancellationTokenSource();
        var running = scrub.RunAsync(stop.Token);
        Assert.InRange(await RoundAsync(scrub, 1), 60 + 5, 60 + 10); // 6.25 MiB at 1 MiB/s
        Assert.Equal(0, scrub.Damaged);

        Flip(Directory.EnumerateFiles(_folder.Path, "*.wal", SearchOption.AllDirectories).First());
        await RoundAsync(scrub, 2);
        Assert.Equal(1, scrub.Damaged);
        await RoundAsync(scrub, 3);
        Assert.Equal(1, scrub.Damaged);
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Fact]
    public async Task Months_between_two_rounds_are_slept_through()
    {
        await WriteAsync();
        var options = new ScrubOptions { Interval = TimeSpan.FromDays(90) };
        using var scrub = new Scrub(Begin, (_, _) => default, options, _time, NullLogger.Instance);
        using var stop = new CancellationTokenSource();
        var running = scrub.RunAsync(stop.Token);
        await RoundAsync(scrub, 1);
        Assert.False(running.IsCompleted, running.Exception?.Message);
        stop.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);
    }

    [Fact]
    public async Task A_flipped_bit_that_the_log_was_truncated_above_is_named_and_is_no_damage()
    {
        await WriteAsync();
        Flip(Directory.EnumerateFiles(_folder.Path, "*.wal", SearchOption.AllDirectories).First());
        var problem = Assert.Single(await ReadAsync(v => v.Problem));
        await using (var log = new LocalWoodpecker(new RealDisk(_folder.Path), _meta,
            new WoodpeckerOptions { DiskFreeBytesMin = 0, DiskUsedFractionMax = 1 }, TimeProvider.System, NoStations.Instance, "owner"))
        {
            await log.TruncateAsync("by-dev_0", new LogPosition(0, Entries / 2), Never);
        }

        Assert.Empty(await ReadAsync(v => v.Problem));
        var note = Assert.Single(await ReadAsync(v => v.Note));
        Assert.StartsWith(problem, note, StringComparison.Ordinal);
        Assert.EndsWith($"truncated until 0/{Entries / 2}: these bytes are no longer needed", note, StringComparison.Ordinal);

        async Task<List<string>> ReadAsync(Func<Verified, string?> pick)
        {
            var found = new List<string>();
            await foreach (var verified in Begin().RunAsync(Never))
            {
                found.AddRange(pick(verified) is { } text ? [text] : []);
            }

            return found;
        }
    }

    [Fact]
    public async Task An_interval_of_zero_is_no_scrub()
    {
        using var scrub = new Scrub(Begin, (key, _) => { _reported.Add(key); return default; },
            new ScrubOptions { Interval = TimeSpan.Zero }, _time, NullLogger.Instance);
        await scrub.RunAsync(Never);
        Assert.Equal(0, scrub.Rounds);
    }

    /// <summary>Moves the clock until a round has ended; the virtual seconds that took.</summary>
    private async Task<int> RoundAsync(Scrub scrub, long round)
    {
        for (var seconds = 0; ; seconds++)
        {
            // The clock moves only while the scrub sleeps, so reading takes no virtual time on any machine.
            await _time.DueWithinAsync(TimeSpan.MaxValue);
            if (scrub.Rounds >= round)
            {
                return seconds;
            }

            Assert.True(seconds < 4000, "the round does not end");
            _time.Advance(TimeSpan.FromSeconds(1));
        }
    }

    private async Task WriteAsync()
    {
        await using var log = new LocalWoodpecker(new RealDisk(_folder.Path), _meta,
            new WoodpeckerOptions { DiskFreeBytesMin = 0, DiskUsedFractionMax = 1 }, TimeProvider.System, NoStations.Instance, "writer");
        await log.CreateAsync("by-dev_0", Never);
        var writer = await log.OpenWriterAsync("by-dev_0", new Term(1), Never);
        for (var i = 0; i < Entries; i++)
        {
            await (await writer.EnqueueAsync(new byte[EntryBytes], Never)).Durable;
        }
    }

    private Verification Begin()
    {
        var disk = new ReadOnlyDisk(new RealDisk(_folder.Path));
        return new Verification(
            new LogInspector(disk, MetadataAsync), new ObjectCheck(LocalObjectStore.View(disk, "objects"), MetadataAsync));
    }

    private async ValueTask<MetaRange?> MetadataAsync(CancellationToken ct) => await _meta.RangeAsync("", ct);

    private static void Flip(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var one = new byte[1];
        RandomAccess.Read(file, one, 100_000);
        one[0] ^= 1;
        RandomAccess.Write(file, one, 100_000);
    }
}
