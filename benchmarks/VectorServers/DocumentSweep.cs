using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Measures the server CPU time of filtered searches that return text, at rest and while files are replaced.</summary>
/// <param name="servers">MiniMilvus comes first.</param>
internal sealed class DocumentSweep(Report report, Documents documents, DocumentStore[] servers, int rounds)
{
    private const double RecallMin = 0.98, CostRatioMax = 0.5;
    private const int RecallQueries = 100, SearchesPerReplacement = 50;

    private static readonly TimeSpan s_window = TimeSpan.FromSeconds(0.75);

    private readonly Dictionary<DocumentStore, int> _searches = servers.ToDictionary(server => server, _ => 0);

    /// <param name="startsUnindexed">Whether to measure the peers before their metadata is indexed, too.</param>
    public async Task RunAsync(bool startsUnindexed)
    {
        var plain = await ChoosePlansAsync(startsUnindexed ? servers : servers[..1]);
        var ours = plain.FindAll(setting => setting.Server == servers[0]);
        foreach (var setting in ours)
        {
            await MeasureAsync(setting, replaces: false, TimeSpan.FromSeconds(5)); // Until the JIT compiler has finished.
        }

        await CompareAsync("at rest", startsUnindexed ? plain : [], replaces: false);
        var hasIndex = await Task.WhenAll(servers.Select(server => server.IndexMetadataAsync()));
        var indexed = servers.Where((_, i) => hasIndex[i]).ToArray();
        var tuned = await ChoosePlansAsync(indexed);
        await CompareAsync("at rest, metadata index", [.. ours, .. tuned], replaces: false);
        await CompareAsync("replacing, metadata index", [.. plain.Where(s => !indexed.Contains(s.Server)), .. tuned], replaces: true);
        foreach (var setting in ours)
        {
            var recall = await RecallAsync(setting);
            report.Check($"{setting.Filter.Name}: recall of MiniMilvus after the replacements", recall >= RecallMin, $"{recall:0.000}");
        }
    }

    private async Task<List<Setting>> ChoosePlansAsync(DocumentStore[] among)
    {
        var chosen = new List<Setting>();
        foreach (var (server, filter) in among.SelectMany(_ => documents.Filters, (server, filter) => (server, filter)))
        {
            var isInOrderOfCost = !server.Plans.Contains("scan");
            var plans = new List<(Setting Setting, double Cost)>();
            foreach (var setting in server.Plans.Select(plan => new Setting(server, filter, plan)))
            {
                plans.Add((setting, isInOrderOfCost ? 0 : await MeasureAsync(setting, replaces: false, s_window / 2)));
            }

            var best = (plans[0].Setting, Recall: 0.0);
            foreach (var (setting, _) in plans.OrderBy(plan => plan.Cost).TakeWhile(_ => best.Recall < RecallMin))
            {
                best = await RecallAsync(setting) is var recall && recall > best.Recall ? (setting, recall) : best;
            }

            report.Note($"{server.Server.Name}, {filter.Name}: plan {best.Setting.Plan}, recall {best.Recall:0.000}");
            chosen.Add(best.Setting);
        }

        return chosen;
    }

    private async Task CompareAsync(string state, List<Setting> settings, bool replaces)
    {
        foreach (var group in settings.GroupBy(setting => setting.Filter.Name))
        {
            var costs = group.ToDictionary(setting => setting.Server, _ => new List<double>());
            foreach (var setting in Enumerable.Repeat(group, rounds).SelectMany(round => round))
            {
                costs[setting.Server].Add(await MeasureAsync(setting, replaces, s_window));
            }

            foreach (var (peer, samples) in costs.Where(pair => pair.Key != servers[0]))
            {
                report.Add(Measurement.RatioAtMost($"{group.Key}, {state}: {peer.Server.Name}",
                    Bench.Median(costs[servers[0]]), "ms CPU", CostRatioMax, Bench.Median(samples), peer.Server.Name));
            }
        }
    }

    private async Task<double> RecallAsync(Setting setting)
    {
        var sum = 0.0;
        for (var query = 0; query < RecallQueries; query++)
        {
            sum += documents.Recall(setting.Filter, query, await setting.Server.SearchAsync(setting.Filter, setting.Plan, query));
        }

        return sum / RecallQueries;
    }

    /// <returns>Milliseconds of CPU time per search, including its share of the replacements.</returns>
    private async Task<double> MeasureAsync(Setting setting, bool replaces, TimeSpan duration)
    {
        var (server, processes) = (setting.Server, setting.Server.Server.Usage!);
        var (began, first, cpu) = (Stopwatch.GetTimestamp(), _searches[server], processes.CpuSeconds);
        while (Stopwatch.GetElapsedTime(began) < duration)
        {
            var file = _searches[server] / SearchesPerReplacement % documents.Files;
            await (replaces ? server.ReplaceAsync(file) : Task.CompletedTask);
            for (var i = 0; i < (replaces ? SearchesPerReplacement : 1); i++)
            {
                await server.SearchAsync(setting.Filter, setting.Plan, _searches[server]++ % Dataset.Queries);
            }
        }

        return 1000 * (processes.CpuSeconds - cpu) / (_searches[server] - first);
    }

    private sealed record Setting(DocumentStore Server, DocumentFilter Filter, string Plan);
}
