using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Core;
using MiniMilvus.Core.Events;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;
using MiniMilvus.Transport;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Quorum;

namespace MiniMilvus.Benchmarks.Wal;

/// <summary>
/// The log at three log stores, each a process on this machine, beside a bare sender with three bare receivers in the same run; then what a
/// killed store and a killed writer cost.
/// </summary>
internal static class WalQuorum
{
    private const int LoneAppends = 300;
    private const int WarmUps = 3_000;
    private const int WarmUpRounds = 3;
    private const long Bytes = 64L * 1000 * 1000;
    private static readonly WoodpeckerOptions s_options = new() { Storage = WoodpeckerStorage.Quorum };

    /// <param name="time">Of the part that watches the stores' disks.</param>
    public static async Task RunAsync(Report report, string folder, TimeSpan time)
    {
        await using var coordinator = await ServerProcess.StartAsync(Path.Combine(folder, "coordinator"), "--roles", "coordinator");
        var stores = new List<ServerProcess>();
        try
        {
            for (var i = 0; i < 3; i++)
            {
                stores.Add(await ServerProcess.StartAsync(
                    Path.Combine(folder, $"store-{i}"), "--roles", "logstore", "--coordinator", coordinator.Grpc));
            }

            using var connections = new Connections(shown: null);
            var meta = new RemoteMetaStore(connections.Connect(coordinator.Grpc));
            var directory = new StoreDirectory(
                meta.RangeAsync, new LogStoreConnections(connections.Connect, TimeProvider.System).Connect, TimeProvider.System);
            while ((await directory.ListAsync(CancellationToken.None)).Count(s => s.IsUp) < 3)
            {
                await Task.Delay(50);
            }

            var disk = new RealDisk(Path.Combine(folder, "objects"));
            var objects = await LocalObjectStore.OpenAsync(disk, "objects", CancellationToken.None);
            QuorumWoodpecker Open(string name, IStationSink? stations = null, WoodpeckerOptions? options = null) =>
                new(directory, objects, null, meta, options ?? s_options, TimeProvider.System, stations ?? NoStations.Instance, name);

            var log = Open("first");
            await log.CreateAsync("wal", CancellationToken.None);
            var writer = await log.OpenWriterAsync("wal", new Term(1), CancellationToken.None);
            await using (var bare = await BareReplicas.StartAsync(folder))
            {
                await LatencyAsync(report, writer, bare);
                await ThroughputAsync(report, (name, stations) => Open(name, stations), bare);
            }

            await WalQuorumDisk.RunAsync(report, time, options => Open("kept", options: options), stores, s_options);
            await KillStoreAsync(report, writer, stores);
            await using var second = Open("second");
            var began = Stopwatch.GetTimestamp();
            var next = await second.OpenWriterAsync("wal", new Term(2), CancellationToken.None);
            await (await next.EnqueueAsync(new byte[1024], CancellationToken.None)).Durable;
            report.Add(Measurement.AtMost(
                "quorum, the writer is gone and one store is dead: from the open to the first ack",
                Stopwatch.GetElapsedTime(began).TotalMilliseconds, "ms", 1000, null, ""));
            await log.DisposeAsync();
        }
        finally
        {
            foreach (var store in stores)
            {
                await store.DisposeAsync();
            }
        }
    }

    private static async Task LatencyAsync(Report report, ILogWriter writer, BareReplicas bare)
    {
        await AppendAsync(writer, WarmUps);
        await bare.LoneAsync(1024, LoneAppends);
        var (ours, reference, slowest, bareSlowest) = (new List<double>(), new List<double>(), new List<double>(), new List<double>());
        for (var round = 0; round < WalBenchmark.Rounds; round++)
        {
            var times = await AppendAsync(writer, LoneAppends);
            ours.Add(Bench.Median(times));
            slowest.Add(Bench.Percentile(times, 0.99) / 1000);
            var bareTimes = await bare.LoneAsync(1024, LoneAppends);
            reference.Add(Bench.Median(bareTimes));
            bareSlowest.Add(Bench.Percentile(bareTimes, 0.99) / 1000);
        }

        report.Add(Measurement.RatioAtMost(
            "quorum, lone append of 1 KiB, p50", Bench.Median(ours), "us",
            2, Bench.Median(reference), "bare sender, two of three bare receivers, p50"));
        report.Add(Measurement.AtMost(
            "quorum, lone append of 1 KiB, p99", Bench.Median(slowest), "ms", 5, Bench.Median(bareSlowest), "bare sender, p99"));
    }

    private static async Task ThroughputAsync(Report report, Func<string, IStationSink?, QuorumWoodpecker> open, BareReplicas bare)
    {
        foreach (var record in new[] { 1024, 64 * 1024 })
        {
            var (ours, reference) = (new List<double>(), new List<double>());
            for (var round = -WarmUpRounds; round < WalBenchmark.Rounds; round++)
            {
                var groups = new GroupSizes(record);
                var name = $"{record}-{round}";
                await using var log = open(name, groups);
                await log.CreateAsync(name, CancellationToken.None);
                var writer = await log.OpenWriterAsync(name, new Term(1), CancellationToken.None);
                var began = Stopwatch.GetTimestamp();
                var last = default(PendingAppend);
                var entry = new byte[record];
                for (var i = 0; i < Bytes / record; i++)
                {
                    last = await writer.EnqueueAsync(entry, CancellationToken.None);
                }

                await last.Durable;
                var rate = Bytes / 1e6 / Stopwatch.GetElapsedTime(began).TotalSeconds;
                var same = await bare.ThroughputAsync(groups.Sizes);
                await writer.DisposeAsync();
                await log.DeleteAsync(name, CancellationToken.None);
                if (round >= 0)
                {
                    ours.Add(rate); // the first are those in which everything became warm
                    reference.Add(same);
                }
            }

            report.Add(Measurement.RatioAtLeast(
                $"quorum, {record / 1024} KiB records: acked", Bench.Median(ours), "MB/s",
                0.7, Bench.Median(reference), "bare sender, the same groups"));
        }
    }

    private static async Task KillStoreAsync(Report report, ILogWriter writer, List<ServerProcess> stores)
    {
        var (longest, last) = (TimeSpan.Zero, Stopwatch.GetTimestamp());
        for (var i = 0; i < 4000; i++)
        {
            if (i == 1000)
            {
                await stores[0].KillAsync();
                last = Stopwatch.GetTimestamp(); // its end is not a pause of the log's
            }

            await (await writer.EnqueueAsync(new byte[1024], CancellationToken.None)).Durable;
            var pause = Stopwatch.GetElapsedTime(last);
            (longest, last) = (pause > longest ? pause : longest, Stopwatch.GetTimestamp());
        }

        report.Add(Measurement.AtMost(
            "quorum, a store is killed under load: longest pause of acks", longest.TotalMilliseconds, "ms", 500, null, ""));
    }

    private static Task<List<double>> AppendAsync(ILogWriter writer, int count) => WalLatency.AppendAsync(writer, count, bytes: 1024);
}
