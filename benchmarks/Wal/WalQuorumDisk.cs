using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Benchmarks.Wal;

/// <summary>
/// What log stores keep on their disks while a log grows at a steady rate: finished segments go to the object store and are trimmed. A run
/// shorter than ten minutes has smaller segments, in proportion. And what a lone append takes while a segment is on its way there.
/// </summary>
internal static class WalQuorumDisk
{
    private const int EntryBytes = 64 * 1024;
    private static readonly TimeSpan s_whole = TimeSpan.FromMinutes(10);
    private const double BytesPerSecond = 4e6;

    /// <param name="open">A log with these options.</param>
    public static async Task RunAsync(
        Report report, TimeSpan time, Func<WoodpeckerOptions, QuorumWoodpecker> open, IReadOnlyList<ServerProcess> stores,
        WoodpeckerOptions options)
    {
        var part = time / s_whole;
        var segment = (long)(options.SegmentBytesMax * part);
        await using var log = open(options with { SegmentBytesMax = segment });
        await log.CreateAsync("kept", CancellationToken.None);
        var writer = await log.OpenWriterAsync("kept", new Term(1), CancellationToken.None);
        var (began, most, entry, lone) = (Stopwatch.GetTimestamp(), 0L, new byte[EntryBytes], new List<double>());
        for (var written = 0L; Stopwatch.GetElapsedTime(began) < time; written += EntryBytes)
        {
            await (await writer.EnqueueAsync(entry, CancellationToken.None)).Durable;
            most = Math.Max(most, stores.Max(Kept));
            var next = TimeSpan.FromSeconds(written / BytesPerSecond);
            while (Stopwatch.GetElapsedTime(began) < next && writer.Confirmed.Segment > log.Compaction!.Sealed)
            {
                var start = Stopwatch.GetTimestamp();
                await (await writer.EnqueueAsync(entry.AsMemory(0, 1024), CancellationToken.None)).Durable;
                lone.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            }

            await Bench.WaitUntilAsync(began, next.TotalSeconds);
        }

        var name = $"quorum, {time.TotalMinutes:0.#} minutes at {BytesPerSecond / 1e6:0} MB/s: the most that a store kept";
        report.Add(Measurement.RatioAtMost(name, most / 1e6, "MB", 2, segment / 1e6, "one log segment"));
        report.Add(Measurement.AtMost(
            $"quorum, lone append of 1 KiB while a segment is uploaded, p99 of {lone.Count:N0}",
            Bench.Percentile(lone, 0.99), "ms", 5, null, ""));
    }

    private static long Kept(ServerProcess store)
    {
        var folder = new DirectoryInfo(Path.Combine(store.Folder, "logstore", "logs", "kept"));
        return folder.Exists ? folder.EnumerateFiles().Sum(f => f.Exists ? f.Length : 0) : 0;
    }
}
