using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Benchmarks.Bucket;
using MiniMilvus.Benchmarks.Features;
using MiniMilvus.Benchmarks.Freshness;
using MiniMilvus.Benchmarks.Headline;
using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Benchmarks.Ingest;
using MiniMilvus.Benchmarks.InProcess;
using MiniMilvus.Benchmarks.LiveFolder;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Passages;
using MiniMilvus.Benchmarks.Recover;
using MiniMilvus.Benchmarks.Search;
using MiniMilvus.Benchmarks.Subscribe;
using MiniMilvus.Benchmarks.Ticks;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Benchmarks.Wal;
using MiniMilvus.Storage.Objects;

// dotnet run -c Release --project benchmarks -- NAME [--json] [--server FILE], with one of these names:
//   headline [servers|passages|pgvector] [--tables]
//   features [--seed N] [--sizes SMALL,LARGE] [--only PATTERN] [--text FILE] [--rounds N]
//   passages [rows] [--phases load,rest,replace,pause,restart,uncached] [--pause SECONDS] | passages [rows] --peers [--rounds N]
//   ingest [--before OTHER/minimilvus.dll]
//   strong [--before OTHER/minimilvus.dll]
//   freshness | ticks
//   index [rows] [--dimension N] [--data real]
//   vectors [rows] [--data real] [--rounds N] [--plot FILE.svg] | vectors [rows] --data documents [--rounds N]
//   embedded [rows] [--dimension N] [--data real]
//   startup [SERVER …]
//   search [rows] --before OTHER/minimilvus.dll [--dimension N]
//   bucket [cold|first|warm|restart|segments|limit|idle|writer …] [--rows N] [--memory MiB] [--limit-rows N] [--collections N] [--ef N]
//          [--vectors FILE.fbin --queries FILE.fbin]
//   dialogs FOLDER [--before OTHER/MiniMilvus.Rag.dll]
//   subscribe [latency|catch-up|writers]
//   wal [throughput|callers|latency|reading|logs|s3|quorum] [--peer kafka=HOST:PORT] [--peer pulsar=HOST:PORT]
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
        case "features":
            var sizes = Values(args, "--sizes").FirstOrDefault("5000,25000").Split(',');
            await FeatureBenchmark.RunAsync(report, new FeatureOptions(
                Seed: Integer(args, "--seed") ?? 1,
                Sizes: Array.ConvertAll(sizes, rows => int.Parse(rows, CultureInfo.InvariantCulture)),
                Rounds: Integer(args, "--rounds") ?? 3,
                Only: new Regex(Values(args, "--only").FirstOrDefault("")),
                TextFile: Values(args, "--text").FirstOrDefault()));
            break;
        case "passages" when args.Contains("--peers"):
            await PassageBenchmark.CompareAsync(report, Rows(args, 200_000), Integer(args, "--rounds") ?? 3);
            break;
        case "passages":
            await PassageBenchmark.RunAsync(
                report, Rows(args, 1_000_000), Values(args, "--phases").FirstOrDefault()?.Split(','), Integer(args, "--pause") ?? 330);
            break;
        case "ingest" when Values(args, "--before") is [var before, ..]: await IngestBenchmark.CompareAsync(report, before); break;
        case "ingest": await IngestBenchmark.RunAsync(report); break;
        case "search":
            var other = Values(args, "--before").FirstOrDefault() ?? throw new ArgumentException("search: expected --before FILE");
            await TwoBuildsBenchmark.RunAsync(report, IndexData.Open(Rows(args), Dimension(args)), other);
            break;
        case "freshness": await FreshnessBenchmark.RunAsync(report); break;
        case "strong": await StrongBenchmark.RunAsync(report, Values(args, "--before").FirstOrDefault()); break;
        case "ticks": await TicksBenchmark.RunAsync(report); break;
        case "index": await IndexBenchmark.RunAsync(report, await DataAsync(report, args)); break;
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
        case "dialogs":
            await DialogBenchmark.RunAsync(report, Plain(args).FirstOrDefault(""), Values(args, "--before").FirstOrDefault());
            break;
        case "startup": await StartupBenchmark.RunAsync(report, [ServerProcess.OwnProgram, .. Plain(args)]); break;
        case "subscribe": await SubscribeBenchmark.RunAsync(report, Plain(args).FirstOrDefault()); break;
        case "bucket":
            await BucketBenchmark.RunAsync(
                report, Plain(args), option => Integer(args, option), [.. Values(args, "--vectors"), .. Values(args, "--queries")]);
            break;
        case "wal-receiver": BareReplicas.Receive(args[1]); return 0;
        case "wal":
            MiniMilvus.Storage.Disk.OwnProcess.ReservePoolThreadsForDisks(); // As the server does.
            await WalBenchmark.RunAsync(report, WalPart(args), Values(args, "--peer"), Tariff(args), Minutes(args));
            break;
        default:
            Console.Error.WriteLine(
                "expected one of headline, features, ingest, search, freshness, strong, ticks, index, vectors, embedded, startup, "
                + $"subscribe, bucket, passages, dialogs, wal; found '{args.FirstOrDefault()}'");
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

static TimeSpan Minutes(string[] args) =>
    TimeSpan.FromMinutes(Values(args, "--minutes") is [var given, ..] ? double.Parse(given, CultureInfo.InvariantCulture) : 0.5);

static int Rows(string[] args, int usual = 100_000) =>
    Plain(args).FirstOrDefault() is { } given ? int.Parse(given, CultureInfo.InvariantCulture) : usual;

static int Dimension(string[] args) => Integer(args, "--dimension") ?? IndexData.Dimension;

static int? Integer(string[] args, string option) =>
    Values(args, option) is [var given, ..] ? int.Parse(given, CultureInfo.InvariantCulture) : null;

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
