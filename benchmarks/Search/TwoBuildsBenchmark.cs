using MiniMilvus.Benchmarks.IndexAlone;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Client;

namespace MiniMilvus.Benchmarks.Search;

/// <summary>
/// Searches of several clients through the gRPC port, in turns with another build of the server that has the same rows in one sealed
/// segment; and where the processor's time goes. What a query costs among many in one request counts as the index's part.
/// </summary>
internal static class TwoBuildsBenchmark
{
    private const double Recall = 0.95;
    private const int WarmRounds = 10;
    private const int Rounds = 15;
    private const int BatchRounds = 4;

    private static readonly string[] s_oneSegment =
    [
        "--streamingNode.segmentRowsMax", "10000000", "--streamingNode.segmentBytesMax", "1073741824",
        "--dataNode.bufferBytesMax", "4294967296", "--dataNode.sealPressureBytes", "4294967296",
    ];

    /// <param name="other">The minimilvus.dll of the other build.</param>
    public static async Task RunAsync(Report report, IndexData data, string other)
    {
        await using var ours = await ServerProcess.StartAsync(Bench.NewFolder("search"), s_oneSegment);
        await using var theirs = await ServerProcess.StartProgramAsync(other, Bench.NewFolder("search-before"), false, s_oneSegment);
        using MilvusClient toOurs = ours.Connect(), toTheirs = theirs.Connect();
        Build now = await FillAsync(ours, toOurs, data), before = await FillAsync(theirs, toTheirs, data);
        var rounds = new List<(Round Now, Round Before)>();
        for (var round = 0; round < WarmRounds + Rounds; round++)
        {
            rounds.Add((await MeasureAsync(now), await MeasureAsync(before)));
        }

        var name = $"{data.Rows:N0} x {data.Floats}, recall {Recall:0.00} (ef {now.Ef}, the other build {before.Ef})";
        var (rate, reference) = Medians(r => r.Rate);
        report.Add(Measurement.RatioAtLeast(
            $"{name}: searches/s, {QuerySet.Clients} clients", rate, "searches/s", 1, reference, "other build"));
        AddTime("index", r => r.Index);
        AddTime("rest of the server", r => r.Server - r.Index);
        AddTime("client", r => r.Client);

        void AddTime(string part, Func<Round, double> figure)
        {
            var (time, theirTime) = Medians(figure);
            report.Add(Measurement.Info($"{name}: processor time of a search, {part}", time, "us", theirTime, "other build"));
        }

        (double Now, double Before) Medians(Func<Round, double> figure) => (
            Bench.Median(rounds.Skip(WarmRounds).Select(r => figure(r.Now))),
            Bench.Median(rounds.Skip(WarmRounds).Select(r => figure(r.Before))));
    }

    private static async Task<Build> FillAsync(ServerProcess server, MilvusClient client, IndexData data)
    {
        var collection = await Bench.CollectionAsync(client, "search", data.Floats);
        await Bench.FillAsync(collection, data.ReadRows(), 1_000, 4, data.Floats);
        await collection.FlushAsync();
        await collection.WaitForIndexBuildAsync("vector");
        await server.WaitForMetricAsync("minimilvus_querynode_growing_rows", atMost: 0);
        await Task.Delay(1_000); // The swap to the index follows its commit.
        var queries = new QuerySet(collection, data.ReadQueries(), data.ReadTruth());
        return new Build(server, queries, await queries.LeastEfAsync(Recall));
    }

    private static async Task<Round> MeasureAsync(Build build)
    {
        var (server, client) = (build.Server.CpuTime, Environment.CpuUsage.TotalTime);
        var rate = await build.Queries.RateAsync(build.Ef);
        var (searched, asked) = (build.Server.CpuTime, Environment.CpuUsage.TotalTime);
        for (var round = 0; round < BatchRounds; round++)
        {
            await build.Queries.RecallAsync(build.Ef);
        }

        return new Round(
            rate,
            (searched - server).TotalMicroseconds / QuerySet.SearchesPerRate,
            (build.Server.CpuTime - searched).TotalMicroseconds / (BatchRounds * IndexData.Queries),
            (asked - client).TotalMicroseconds / QuerySet.SearchesPerRate);
    }

    private sealed record Build(ServerProcess Server, QuerySet Queries, int Ef);

    /// <summary>Searches a second, and microseconds of processor time for one.</summary>
    private readonly record struct Round(double Rate, double Server, double Index, double Client);
}
