using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Measures the server CPU time of filtered searches that return text, at rest and while files are replaced.</summary>
internal sealed class DocumentSweep(Report report, Documents documents, DocumentStore ours, DocumentStore peer)
{
    private const int Rounds = 3, RecallQueries = 100, SearchesPerReplacement = 50;

    private static readonly TimeSpan s_window = TimeSpan.FromSeconds(1);

    private readonly Dictionary<DocumentStore, int> _searches = new() { [ours] = 0, [peer] = 0 };

    public async Task RunAsync()
    {
        var pairs = new List<(Setting Ours, Setting Peer)>();
        foreach (var filter in documents.Filters)
        {
            pairs.Add((await ChoosePlanAsync(ours, filter), await ChoosePlanAsync(peer, filter)));
            await MeasureAsync(pairs[^1].Ours, replaces: false, TimeSpan.FromSeconds(5)); // Until the JIT compiler has finished.
        }

        foreach (var pair in pairs)
        {
            await CompareAsync(pair.Ours, pair.Peer, replaces: false);
        }

        await CompareAsync(pairs[0].Ours, pairs[0].Peer, replaces: true);
        foreach (var (setting, _) in pairs)
        {
            var recall = await RecallAsync(setting);
            report.Check($"{setting.Filter.Name}: recall after the replacements", recall >= Dataset.RecallMin, $"{recall:0.000}");
        }
    }

    /// <summary>Returns the cheapest plan that reaches the recall.</summary>
    private async Task<Setting> ChoosePlanAsync(DocumentStore server, DocumentFilter filter)
    {
        var isInOrderOfCost = !server.Plans.Contains("scan");
        var plans = new List<(Setting Setting, double Cost)>();
        foreach (var setting in server.Plans.Select(plan => new Setting(server, filter, plan)))
        {
            plans.Add((setting, isInOrderOfCost ? 0 : await MeasureAsync(setting, replaces: false, s_window / 3)));
        }

        foreach (var (setting, _) in plans.OrderBy(plan => plan.Cost))
        {
            var recall = await RecallAsync(setting);
            if (recall >= Dataset.RecallMin)
            {
                report.Note($"{server.Server.Name}, {filter.Name}: plan {setting.Plan}, recall {recall:0.000}");
                return setting;
            }
        }

        throw new InvalidOperationException($"{server.Server.Name}, {filter.Name}: no plan reaches a recall of {Dataset.RecallMin}");
    }

    private async Task CompareAsync(Setting ourSetting, Setting peerSetting, bool replaces)
    {
        List<double> ourCosts = [], peerCosts = [];
        for (var round = 0; round < Rounds; round++)
        {
            ourCosts.Add(await MeasureAsync(ourSetting, replaces, s_window));
            peerCosts.Add(await MeasureAsync(peerSetting, replaces, s_window));
        }

        var name = $"{ourSetting.Filter.Name}, {(replaces ? "replacing" : "at rest")}";
        report.Add(Measurement.Info(name, Bench.Median(ourCosts), "ms CPU", Bench.Median(peerCosts), peer.Server.Name));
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
