using System.Globalization;
using MiniMilvus.Benchmarks.Bucket;
using MiniMilvus.Benchmarks.Freshness;
using MiniMilvus.Benchmarks.Headline;
using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Benchmarks.Ingest;
using MiniMilvus.Benchmarks.InProcess;
using MiniMilvus.Benchmarks.LiveFolder;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Memory;
using MiniMilvus.Benchmarks.Passages;
using MiniMilvus.Benchmarks.Recover;
using MiniMilvus.Benchmarks.Search;
using MiniMilvus.Benchmarks.Snapshots;
using MiniMilvus.Benchmarks.Streaming;
using MiniMilvus.Benchmarks.Subscribe;
using MiniMilvus.Benchmarks.Texts;
using MiniMilvus.Benchmarks.Ticks;
using MiniMilvus.Benchmarks.Upserts;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Benchmarks.Wal;
using MiniMilvus.Storage.Objects;

// dotnet run -c Release --project benchmarks -- NAME [--json] [--server FILE], with one of these names:
//   headline [servers|passages|pgvector] [--tables]
//   passages [rows] [--phases load,rest,replace,pause,restart,uncached] [--pause SECONDS] | passages [rows] --peers [--rounds N]
//   ingest [--before OTHER/minimilvus.dll]
//   strong [--before OTHER/minimilvus.dll]
//   keys | watched OTHER/minimilvus.dll [rounds] | search [rows] | segments [rows] | freshness | ticks
//   index [rows] [--dimension N] [--data real] | ivf [rows] | filters
//   vectors [rows] [--data real] [--rounds N] [--plot FILE.svg] | vectors [rows] --data documents [--rounds N]
//   embedded [rows] [--dimension N] [--data real]
//   recover [rows …] | streaming [minutes] [--rate N] [--dimension N] | upserts [rows] | window [rows]
//   startup [SERVER …]
//   snapshots [rows] [--dimension N]
//   search [rows] --before OTHER/minimilvus.dll [--dimension N]
//   memory [load|limit|window [rows]] [--before OTHER/minimilvus.dll]
//   bucket [cold|first|warm|restart|segments|limit|idle|writer …] [--rows N] [--memory MiB] [--limit-rows N] [--collections N] [--ef N]
//          [--vectors FILE.fbin --queries FILE.fbin]
//   folder TEXTS | dialogs FOLDER [--before OTHER/MiniMilvus.Rag.dll]
//   subscribe [latency|catch-up|writers]
//   text [rows] [--before OTHER/minimilvus.dll]
//   bm25 --lucene lucene-core.jar [--before OTHER/minimilvus.dll]
//   wal [throughput|callers|latency|reading|logs|s3|quorum|peers] [--peers] [--peer kafka=HOST:PORT] [--peer pulsar=HOST:PORT]
//   --minutes 10: how long the part quorum watches what log stores keep
//   --per1000Puts 0.005 --per1000Gets 0.0004: the tariff of the part s3
var report = new Report(args.Contains("--json"));
ServerProcess.OwnProgram = Values(args, "--server").FirstOrDefault(ServerProcess.OwnProgram);
try
{
    switch (args.FirstOrDefault())
    {
        case "headline":
            await new HeadlineRun(Plain(args).FirstOrDefault(HeadlineTables.Main)).RunAsync(report, measures: !args.Contains("--tables"));
            return 0;
        case "passages" when args.Contains("--peers"):
            await PassageBenchmark.CompareAsync(report, Rows(args, 200_000), Integer(args, "--rounds") ?? 3);
            break;
        case "passages":
            await PassageBenchmark.RunAsync(
                report, Rows(args, 1_000_000), Values(args, "--phases").FirstOrDefault()?.Split(','), Integer(args, "--pause") ?? 330);
            break;
        case "ingest" when Values(args, "--before") is [var before, ..]: await IngestBenchmark.CompareAsync(report, before); break;
        case "ingest": await IngestBenchmark.RunAsync(report); break;
        case "keys": await KeyedIngestBenchmark.RunAsync(report); break;
        case "watched":
            var rounds = int.Parse(Plain(args).ElementAtOrDefault(1) ?? "9", CultureInfo.InvariantCulture);
            await WatchedIngestBenchmark.RunAsync(report, Plain(args).FirstOrDefault() ?? "", rounds);
            break;
        case "search" when Values(args, "--before") is [var other, ..]:
            await TwoBuildsBenchmark.RunAsync(report, IndexData.Open(Rows(args), Dimension(args)), other);
            break;
        case "search": await SearchBenchmark.RunAsync(report, Rows(args)); break;
        case "segments": await SegmentsBenchmark.RunAsync(report, Rows(args, 5_000_000)); break;
        case "snapshots": await SnapshotBenchmark.RunAsync(report, Rows(args, 1_000_000), Dimension(args)); break;
        case "freshness": await FreshnessBenchmark.RunAsync(report); break;
        case "strong": await StrongBenchmark.RunAsync(report, Values(args, "--before").FirstOrDefault()); break;
        case "ticks": await TicksBenchmark.RunAsync(report); break;
        case "index": await IndexBenchmark.RunAsync(report, await DataAsync(report, args)); break;
        case "ivf": await IvfBenchmark.RunAsync(report, Rows(args)); break;
        case "vectors" when Values(args, "--data") is ["documents"]:
            await VectorServersBenchmark.RunDocumentsAsync(report, Rows(args, 40_000), Integer(args, "--rounds") ?? 3);
            break;
        case "vectors":
            await VectorServersBenchmark.RunAsync(
                report, Values(args, "--data"), Rows(args, 60_000),
                int.Parse(Values(args, "--rounds").FirstOrDefault("3"), CultureInfo.InvariantCulture),
                Values(args, "--plot").FirstOrDefault(Path.Combine(Path.GetTempPath(), "minimilvus-vectors.svg")));
            break;
        case "embedded": await EmbeddedBenchmark.RunAsync(report, await DataAsync(report, args)); break;
        case EmbeddedBenchmark.ReopenVerb: await EmbeddedBenchmark.ReopenAsync(args[1], args[2], args[3]); return 0;
        case "folder": await LiveFolderBenchmark.RunAsync(report, Plain(args).FirstOrDefault()); break;
        case "dialogs":
            await DialogBenchmark.RunAsync(report, Plain(args).FirstOrDefault(""), Values(args, "--before").FirstOrDefault());
            break;
        case "filters": FilterSweep.Run(report); break;
        case "recover": await RecoverBenchmark.RunAsync(report, Sizes(args)); break;
        case "startup": await StartupBenchmark.RunAsync(report, [ServerProcess.OwnProgram, .. Plain(args)]); break;
        case "streaming":
            var streamed = IndexData.Open(StreamingBenchmark.RowsLoaded, Dimension(args));
            await StreamingBenchmark.RunAsync(report, streamed, TimeSpan.FromMinutes(Number(args, 10)), Values(args, "--rate"));
            break;
        case "subscribe": await SubscribeBenchmark.RunAsync(report, Plain(args).FirstOrDefault()); break;
        case "upserts": await UpsertBenchmark.RunAsync(report, Rows(args, 1_000_000)); break;
        case "text":
            await TextBenchmark.RunAsync(report, Rows(args), Values(args, "--before").FirstOrDefault());
            break;
        case "bm25":
            await Bm25Benchmark.RunAsync(report, Values(args, "--lucene").FirstOrDefault(), Values(args, "--before").FirstOrDefault());
            break;
        case "window": await WindowBenchmark.RunAsync(report, Rows(args, 10_000_000)); break;
        case "memory": await MemoryBenchmark.RunAsync(report, Plain(args), Values(args, "--before").FirstOrDefault()); break;
        case "bucket":
            await BucketBenchmark.RunAsync(
                report, Plain(args), option => Integer(args, option), [.. Values(args, "--vectors"), .. Values(args, "--queries")]);
            break;
        case "wal-receiver": BareReplicas.Receive(args[1]); return 0;
        case "wal":
            MiniMilvus.Storage.Disk.OwnProcess.ReservePoolThreadsForDisks(); // As the server does.
            await WalBenchmark.RunAsync(
                report, WalPart(args), args.Contains("--peers"), Values(args, "--peer"), Tariff(args), Minutes(args));
            break;
        default:
            Console.Error.WriteLine(
                "expected one of headline, ingest, keys, watched, search, segments, snapshots, freshness, strong, ticks, index, "
                + "ivf, filters, vectors, embedded, recover, startup, streaming, subscribe, upserts, window, memory, bucket, text, "
                + $"bm25, passages, folder, wal; found '{args.FirstOrDefault()}'");
            return 2;
    }
}
catch (Exception e) when (e is ArgumentException or FormatException or FileNotFoundException
    or MiniMilvus.Core.Errors.MiniMilvusException { Kind: MiniMilvus.Core.Errors.ErrorKind.Invalid })
{
    Console.Error.WriteLine(e.Message);
    return 2;
}

report.Print();
return report.Holds ? 0 : 1;

// What stands by itself: neither an option nor its value.
static List<string> Plain(string[] args) =>
    [.. args.Where((a, i) => i > 0 && !a.StartsWith('-')
        && (!args[i - 1].StartsWith('-') || args[i - 1] is "--json" or "--peers" or "--tables"))];

static Task<IndexData> DataAsync(Report report, string[] args) =>
    SentenceData.OpenAsync(report, Values(args, "--data"), Rows(args), Dimension(args));

static string? WalPart(string[] args) => Plain(args).FirstOrDefault();

static double Number(string[] args, double usual) =>
    Plain(args).FirstOrDefault() is { } given ? double.Parse(given, CultureInfo.InvariantCulture) : usual;

static TimeSpan Minutes(string[] args) =>
    TimeSpan.FromMinutes(Values(args, "--minutes") is [var given, ..] ? double.Parse(given, CultureInfo.InvariantCulture) : 0.5);

static int Rows(string[] args, int usual = 100_000) =>
    Plain(args).FirstOrDefault() is { } given ? int.Parse(given, CultureInfo.InvariantCulture) : usual;

static int Dimension(string[] args) => Integer(args, "--dimension") ?? IndexData.Dimension;

static int? Integer(string[] args, string option) =>
    Values(args, option) is [var given, ..] ? int.Parse(given, CultureInfo.InvariantCulture) : null;

static int[] Sizes(string[] args)
{
    int[] named = [.. Plain(args).Select(a => int.Parse(a, CultureInfo.InvariantCulture))];
    return named.Length > 0 ? named : [10_000, 100_000, 500_000];
}

static List<string> Values(string[] args, string option) => [.. args.Zip(args.Skip(1)).Where(p => p.First == option).Select(p => p.Second)];

static ObjectStoreTariff Tariff(string[] args)
{
    var usual = new ObjectStoreTariff();
    var puts = Price("--per1000Puts") ?? usual.Per1000Puts;
    var gets = Price("--per1000Gets") ?? usual.Per1000Gets;
    return (usual with { Per1000Puts = puts, Per1000Gets = gets }).Validate();

    decimal? Price(string option) => Values(args, option) is [var text, ..]
        ? decimal.TryParse(text, NumberStyles.Number, CultureInfo.InvariantCulture, out var price)
            ? price
            : throw new ArgumentException($"{option}: expected a price such as 0.005, found '{text}'")
        : null;
}
