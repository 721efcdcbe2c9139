using System.Diagnostics;
using MiniMilvus.Benchmarks.Measuring;
using MiniMilvus.Experiments;

namespace MiniMilvus.Benchmarks.VectorServers;

/// <summary>Measures the recall and speed of loaded servers over a range of ef. One server works at a time.</summary>
internal sealed class EffortSweep(Dataset data)
{
    public const int Clients = 8;
    private const double RecallMax = 0.99;
    private const double RecallGainMin = 0.002;

    /// <summary>The limit of pgvector.</summary>
    private const int EfMax = 1_000;

    private static readonly TimeSpan s_window = TimeSpan.FromSeconds(1), s_leadIn = TimeSpan.FromSeconds(0.25);

    private int _nextQuery;

    public async Task<List<RecallCurve>> RunAsync(IReadOnlyList<Target> servers)
    {
        var settings = new List<Setting>();
        foreach (var server in servers)
        {
            settings.AddRange(await ChooseEffortsAsync(server));

            // The recall measurements have warmed the caches, but MiniMilvus and the client also compile their code while they run.
            await SearchForAsync(SearchOf(server, Dataset.K, ""), Clients, TimeSpan.FromSeconds(server is Server ? 10 : 1));
            await server.SettleAsync(default);
        }

        // Up the range of ef and down again, so that a drift in speed affects all points equally.
        var ascending = settings.OrderBy(setting => setting.Ef).ToList();
        var samples = new List<Sample>();
        foreach (var setting in ascending.Concat(Enumerable.Reverse(ascending)))
        {
            foreach (var mode in setting.Server.Modes)
            {
                samples.Add(await MeasureAsync(setting, mode));
            }
        }

        return [.. settings.GroupBy(s => s.Server.Name).Select(group => new RecallCurve(group.Key, [.. group.Select(PointOf)]))];

        CurvePoint PointOf(Setting setting)
        {
            var modes = samples.Where(s => s.Setting == setting).GroupBy(s => s.Mode).ToList();
            return new CurvePoint(
                setting.Ef, setting.Recall, modes.Max(mode => mode.Average(s => s.PerCpuSecond)),
                modes.Max(mode => mode.Average(s => s.PerSecond)));
        }
    }

    /// <summary>Doubles ef, starting at k, until the recall is high enough or has reached the limit of the server's precision.</summary>
    private async Task<List<Setting>> ChooseEffortsAsync(Target server)
    {
        var settings = new List<Setting>();
        for (var ef = Dataset.K; ef <= EfMax; ef *= 2)
        {
            var search = SearchOf(server, ef, "");
            var recalls = new double[Dataset.Queries];
            await Task.WhenAll(Enumerable.Range(0, Clients).Select(async client =>
            {
                for (var query = client; query < Dataset.Queries; query += Clients)
                {
                    recalls[query] = data.Recall(query, await search(query));
                }
            }));
            settings.Add(new Setting(server, ef, recalls.Average()));
            if (settings is [.., var before, var last] && (last.Recall >= RecallMax || last.Recall - before.Recall < RecallGainMin))
            {
                break;
            }
        }

        return settings;
    }

    private async Task<Sample> MeasureAsync(Setting setting, string mode)
    {
        var search = SearchOf(setting.Server, setting.Ef, mode);
        await SearchForAsync(search, Clients, s_leadIn); // The previous server has displaced this one from the processor's caches.
        var began = Stopwatch.GetTimestamp();
        var perSecond = await SearchForAsync(search, Clients, s_window) / Stopwatch.GetElapsedTime(began).TotalSeconds;

        var processes = setting.Server.Usage!;
        var cpu = processes.CpuSeconds;
        var searches = await SearchForAsync(search, clients: 1, s_window);
        return new Sample(setting, mode, searches / (processes.CpuSeconds - cpu), perSecond);
    }

    private Func<int, Task<IReadOnlyList<long>>> SearchOf(Target server, int ef, string mode)
    {
        var options = new SearchOptions(ef, Dataset.K, Client.ConsistencyLevel.BoundedStaleness, Mode: mode);
        return query => server.SearchAsync(data.Table, data.Query(query).ToArray(), options, default);
    }

    /// <returns>The number of searches.</returns>
    private async Task<int> SearchForAsync(Func<int, Task> search, int clients, TimeSpan duration)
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

    private sealed record Setting(Target Server, int Ef, double Recall);

    private sealed record Sample(Setting Setting, string Mode, double PerCpuSecond, double PerSecond);
}
