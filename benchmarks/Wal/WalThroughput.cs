using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Core;
using MiniMilvus.Woodpecker;

namespace MiniMilvus.Benchmarks.Wal;

/// <summary>The rate at which one producer's records are acknowledged after fdatasync, beside the fastest plain write loops.</summary>
internal static class WalThroughput
{
    private const long Bytes = 256L * 1000 * 1000;

    public static async Task RunAsync(Report report, string folder)
    {
        var (log, raw) = (Path.Combine(folder, "log"), Path.Combine(folder, "raw"));
        for (var warmUp = 0; warmUp < 3; warmUp++)
        {
            await AppendAsync(log, 1024); // Until the JIT compiler has finished.
        }

        var (small, loop) = await CompareAsync(log, 1024, () => BestLoop(raw));
        report.Add(Measurement.RatioAtLeast(
            "local, 1 KiB records, 1 producer: against the best", small, "MB/s", 0.8, loop, "best loop over groups of 64 KiB to 8 MiB"));
        var (large, limit) = await CompareAsync(log, 64 * 1024, () => Limit(raw, BestLoop(raw)));
        report.Add(Measurement.Info(
            "local, 64 KiB records, 1 producer: against the limit", large, "MB/s", limit, "appending, preallocated or two writers"));
    }

    private static async Task<(double Ours, double Baseline)> CompareAsync(string folder, int recordBytes, Func<double> baseline)
    {
        List<double> ours = [], theirs = [];
        for (var round = 0; round < WalBenchmark.Rounds; round++)
        {
            for (var turn = 0; turn < WalBenchmark.Turns; turn++)
            {
                ours.Add(await AppendAsync(folder, recordBytes));
            }

            theirs.Add(baseline());
        }

        return (Bench.Median(ours), Bench.Median(theirs));
    }

    private static double BestLoop(string path) =>
        new[] { 64, 256, 1024, 4096, 8192 }.Max(k => RawLog.Throughput(path, [.. Enumerable.Repeat(k * 1024, (int)(Bytes / (k * 1024)))]));

    /// <summary>
    /// The most that any bare loop gets out of the disk, synced group by group: appended, into blocks that are there, or by two writers at
    /// once.
    /// </summary>
    private static double Limit(string path, double appended) => new[] { 1024, 4096, 8192 }
        .Select(k => (Bytes: k * 1024, Groups: (int)(Bytes / (k * 1024))))
        .Max(g => Math.Max(appended, Math.Max(RawLog.Preallocated(path, g.Bytes, g.Groups), RawLog.Overlapping(path, g.Bytes, g.Groups))));

    private static async Task<double> AppendAsync(string folder, int recordBytes)
    {
        await using var log = WalBenchmark.Open(folder);
        var writer = await WalBenchmark.CreateAsync(log, "wal");
        var records = (int)(Bytes / recordBytes);
        var began = Stopwatch.GetTimestamp();
        await ProduceAsync(writer, recordBytes, records);
        var seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        var read = 0L;
        await foreach (var entry in log.ReadAsync("wal", LogPosition.Beginning, writer.Confirmed, CancellationToken.None))
        {
            read += entry.Bytes.Length;
        }

        if (read != (long)records * recordBytes)
        {
            throw new InvalidOperationException($"expected {(long)records * recordBytes} bytes in the log, found {read}");
        }

        await log.DisposeAsync();
        Directory.Delete(folder, recursive: true);
        return read / 1e6 / seconds;
    }

    private static async Task ProduceAsync(ILogWriter writer, int recordBytes, int records)
    {
        var entry = new byte[recordBytes];
        new Random(0).NextBytes(entry);
        var last = default(PendingAppend);
        for (var i = 0; i < records; i++)
        {
            last = await writer.EnqueueAsync(entry, CancellationToken.None);
        }

        await last.Durable; // and with it all before it: acks keep the order of the log
    }
}
