using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Experiments;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Measures the recall and speed of loaded servers over a range of ef. One server works at a time.</summary>
/// <param name="window">The duration of one measurement.</param>
internal sealed class EffortSweep(Dataset data, int rounds, TimeSpan window)
{
    public const int Clients = 8;
    private const double RecallMax = 0.99;
    private const double RecallGainMin = 0.002;

    /// <summary>The limit of pgvector.</summary>
    private const int EfMax = 1_000;

    private int _nextQuery;

    public async Task<List<RecallCurve>> RunAsync(IReadOnlyList<Target> servers, IReadOnlyList<int> ks)
    {
        var settings = new List<Setting>();
        foreach (var server in servers)
        {
            foreach (var k in ks)
            {
                settings.AddRange(await ChooseEffortsAsync(server, k));

                // The recall measurements have warmed the caches, but MiniMilvus also compiles its code while it runs.
                var warmUp = TimeSpan.FromSeconds(server is Server ? 10 : 0.25);
                await SearchForAsync(SearchOf(server, k, k, ""), Clients, warmUp);
            }
        }

        var samples = new List<Sample>();
        for (var round = 0; round < rounds; round++)
        {
            foreach (var setting in settings.OrderBy(s => (s.K, s.Ef)))
            {
                foreach (var mode in setting.Server.Modes)
                {
                    samples.Add(await MeasureAsync(setting, mode));
                }
            }
        }

        return [.. settings.GroupBy(s => (s.Server.Name, s.K)).Select(g => new RecallCurve(g.Key.Name, g.Key.K, [.. g.Select(PointOf)]))];

        CurvePoint PointOf(Setting setting)
        {
            var modes = samples.Where(s => s.Setting == setting).GroupBy(s => s.Mode).ToList();
            return new CurvePoint(
                setting.Ef, setting.Recall, modes.Max(mode => Bench.Median(mode.Select(s => s.PerCpuSecond))),
                modes.Max(mode => Bench.Median(mode.Select(s => s.PerSecond))));
        }
    }

    /// <summary>Doubles ef, starting at k, until the recall is high enough or has reached the limit of the server's precision.</summary>
    private async Task<List<Setting>> ChooseEffortsAsync(Target server, int k)
    {
        var settings = new List<Setting>();
        for (var ef = k; ef <= EfMax; ef *= 2)
        {
            var search = SearchOf(server, k, ef, "");
            var recalls = new double[Dataset.Queries];
            await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
            {
                for (var query = client; query < Dataset.Queries; query += Clients)
                {
                    var hits = await search(query);
                    recalls[query] = hits.Length <= k
                        ? data.Recall(query, k, hits)
                        : throw new InvalidOperationException($"{server.Name}: expected at most {k} hits, found {hits.Length}");
                }
            }));
            settings.Add(new Setting(server, k, ef, recalls.Average()));
            if (settings is [.., var before, var last] && (last.Recall >= RecallMax || last.Recall - before.Recall < RecallGainMin))
            {
                break;
            }
        }

        return settings;
    }

    private async Task<Sample> MeasureAsync(Setting setting, string mode)
    {
        var search = SearchOf(setting.Server, setting.K, setting.Ef, mode);
        var began = Stopwatch.GetTimestamp();
        var perSecond = await SearchForAsync(search, Clients, window) / Stopwatch.GetElapsedTime(began).TotalSeconds;

        var processes = setting.Server.Usage!;
        var cpu = processes.CpuSeconds;
        var searches = await SearchForAsync(search, clients: 1, window);
        return new Sample(setting, mode, searches / (processes.CpuSeconds - cpu), perSecond);
    }

    private Func<int, Task<int[]>> SearchOf(Target server, int k, int ef, string mode) => async query =>
    {
        var options = new SearchOptions(ef, k, Client.ConsistencyLevel.BoundedStaleness, Mode: mode);
        return [.. (await server.SearchAsync(data.Table, data.Query(query).ToArray(), options, default)).Select(key => (int)key)];
    };

    /// <returns>The number of searches.</returns>
    private async Task<int> SearchForAsync(Func<int, Task<int[]>> search, int clients, TimeSpan duration)
    {
        var (began, first) = (Stopwatch.GetTimestamp(), _nextQuery);
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            while (Stopwatch.GetElapsedTime(began) < duration)
            {
                await search(Interlocked.Increment(ref _nextQuery) % Dataset.Queries);
            }
        }));
        return _nextQuery - first;
    }

    private sealed record Setting(Target Server, int K, int Ef, double Recall);

    private sealed record Sample(Setting Setting, string Mode, double PerCpuSecond, double PerSecond);
}
