using System.Diagnostics;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>The clients and checks of the chaos and upgrade tests: rows at every consistency level, aliases and users.</summary>
internal sealed class ClusterWorkload(Target target, int seed, Stopwatch clock) : IAsyncDisposable
{
    public static readonly TimeSpan ProgressTimeMax = TimeSpan.FromSeconds(90);
    public static readonly Credentials Root = new("root", "only-the-tests-know");

    /// <summary>Users have no effect without logins.</summary>
    public static readonly string[] LoginSettings =
        ["--common.security.authorizationEnabled", "true", "--common.security.defaultRootPassword", Root.Password];

    /// <summary>Logins require it.</summary>
    public static readonly string[] RoleSecret = ["--roleSecret", "only-the-nodes-know"];

    private readonly Workload _rows = new(target, seed, clock);
    private readonly CatalogWorkload _catalog = new(target, clock);
    private readonly ChaosClient[] _admins = [.. target.Proxies.Select(proxy => new ChaosClient("admin", proxy, usesRest: false, target))];

    public IEnumerable<string> History => _rows.History.Select(o => (o.Begin, Text: o.ToString()))
        .Concat(_catalog.History.Select(o => (o.Begin, Text: o.ToString()))).OrderBy(o => o.Begin).Select(o => o.Text);

    public IEnumerable<string> Summary => _rows.History.Select(o => (Kind: o.IsWrite ? "write" : $"{o.Level} read", o.Outcome))
        .Concat(_catalog.History.Select(o => (Kind: $"{o.Name.Split('_')[0]} {o.Verb}", o.Outcome)))
        .GroupBy(o => o.Kind, o => o.Outcome).OrderBy(g => g.Key, StringComparer.Ordinal)
        .Select(g => $"{g.Key}: {string.Join(", ", g.CountBy(o => o).OrderBy(c => c.Key).Select(c => $"{c.Value} {c.Key}"))}");

    public async Task StartAsync()
    {
        await Task.WhenAll(_admins[0].CreateCollectionAsync(), _catalog.CreateCollectionsAsync());
        _rows.Start();
        _catalog.Start();
    }

    /// <summary>The clients of healthy proxies that have completed nothing that began after the given time.</summary>
    /// <param name="includesUsers">Whether to wait for a change of a user, which takes seconds.</param>
    public List<string> Stalled(TimeSpan since, bool includesUsers, Uri? faultyProxy = null) =>
        [.. _rows.Stalled(since, faultyProxy), .. _catalog.Stalled(since, faultyProxy, includesUsers)];

    /// <summary>No other request of the workload waits for a data node.</summary>
    public async Task FlushAsync(Uri? faultyProxy = null)
    {
        var (admin, deadline) = (_admins.First(client => client.Proxy != faultyProxy), clock.Elapsed + ProgressTimeMax);
        while (await admin.TryAsync(admin.FlushAsync) is (not Outcome.Succeeded and var outcome, var error))
        {
            Assert.True(outcome != Outcome.Unexpected && clock.Elapsed < deadline, $"no flush succeeded within {ProgressTimeMax}: {error}");
            await Task.Delay(200);
        }
    }

    public Task FinishAsync() => Task.WhenAll(_rows.FinishAsync(ProgressTimeMax), _catalog.FinishAsync());

    /// <summary>The clients must have stopped.</summary>
    public List<string> Violations() => [.. HistoryChecker.Check(_rows.History), .. CatalogChecker.Check(_catalog.History)];

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_rows.DisposeAsync().AsTask(), _catalog.DisposeAsync().AsTask());
        Array.ForEach(_admins, admin => admin.Dispose());
    }
}
