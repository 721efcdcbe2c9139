using System.Globalization;
using System.Text.RegularExpressions;
using MiniMilvus.Benchmarks.Features;
using MiniMilvus.Benchmarks.Freshness;
using MiniMilvus.Benchmarks.Headline;
using MiniMilvus.Benchmarks.InProcess;
using MiniMilvus.Benchmarks.LiveFolder;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Benchmarks.Passages;
using MiniMilvus.Benchmarks.Ticks;
using MiniMilvus.Benchmarks.VectorServers;
using MiniMilvus.Benchmarks.Wal;
using MiniMilvus.Storage.Objects;

// dotnet run -c Release --project benchmarks -- NAME [--json] [--server FILE], with one of these names:
//   headline [--tables]
//   features [--seed N] [--sizes SMALL,LARGE] [--only PATTERN] [--text FILE] [--rounds N]
//   documents [rows] | vectors [rows] | embedded [rows] | passages [rows]
//   strong | ticks
//   dialogs FOLDER [--before OTHER/MiniMilvus.Rag.dll]
//   wal [throughput|callers|latency|reading|logs|s3|quorum] [--peer kafka=HOST:PORT] [--peer pulsar=HOST:PORT]
//   --minutes 10: how long the part quorum watches what log stores keep
//   --per1000Puts 0.005 --per1000Gets 0.0004: the tariff of the part s3
var report = new Report(args.Contains("--json"));
ServerProcess.OwnProgram = Values(args, "--server").FirstOrDefault(ServerProcess.OwnProgram);
try
{
    switch (args.FirstOrDefault())
    {
        case "headline" when args is [_] or [_, "--tables"]:
            return await HeadlineRun.RunAsync(report, measures: args.Length == 1) ? 0 : 1;
        case "headline":
            throw new ArgumentException($"headline: expected --tables or no argument, found '{string.Join(' ', args[1..])}'");
        case "features":
            var sizes = Values(args, "--sizes").FirstOrDefault("5000,25000").Split(',');
            await FeatureBenchmark.RunAsync(report, new FeatureOptions(
                Seed: Integer(args, "--seed") ?? 1,
                Sizes: Array.ConvertAll(sizes, rows => int.Parse(rows, CultureInfo.InvariantCulture)),
                Rounds: Integer(args, "--rounds") ?? 3,
                Only: new Regex(Values(args, "--only").FirstOrDefault("")),
                TextFile: Values(args, "--text").FirstOrDefault()));
            break;
        case "documents": await VectorServersBenchmark.RunDocumentsAsync(report, Rows(args, SentenceData.Rows)); break;
        case "vectors": await VectorServersBenchmark.RunAsync(report, Rows(args, SentenceData.Rows)); break;
        case "passages": await PassageBenchmark.RunAsync(report, Rows(args, 1_000_000)); break;
        case "strong": await StrongBenchmark.RunAsync(report); break;
        case "ticks": await TicksBenchmark.RunAsync(report); break;
        case "embedded": await EmbeddedBenchmark.RunAsync(report, Rows(args, SentenceData.Rows)); break;
        case EmbeddedBenchmark.ReopenVerb: await EmbeddedBenchmark.ReopenAsync(args[1], args[2], args[3]); return 0;
        case "dialogs":
            await DialogBenchmark.RunAsync(report, Plain(args).FirstOrDefault(""), Values(args, "--before").FirstOrDefault());
            break;
        case "wal-receiver": BareReplicas.Receive(args[1]); return 0;
        case "wal":
            MiniMilvus.Storage.Disk.OwnProcess.ReservePoolThreadsForDisks(); // As the server does.
            await WalBenchmark.RunAsync(report, WalPart(args), Values(args, "--peer"), Tariff(args), Minutes(args));
            break;
        default:
            Console.Error.WriteLine(
                "expected one of headline, features, documents, vectors, embedded, passages, strong, ticks, dialogs, wal; "
                + $"found '{args.FirstOrDefault()}'");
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
        && (!args[i - 1].StartsWith('-') || args[i - 1] is "--json"))];

static string? WalPart(string[] args) => Plain(args).FirstOrDefault();

static TimeSpan Minutes(string[] args) =>
    TimeSpan.FromMinutes(Values(args, "--minutes") is [var given, ..] ? double.Parse(given, CultureInfo.InvariantCulture) : 0.5);

static int Rows(string[] args, int usual) =>
    Plain(args).FirstOrDefault() is { } given ? int.Parse(given, CultureInfo.InvariantCulture) : usual;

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
