using System.Collections.Concurrent;
using System.Diagnostics;
using MiniMilvus.Client;

namespace MiniMilvus.EndToEnd.Chaos;

/// <summary>
/// Creates, changes and drops an alias and a user, through one proxy after another. As soon as a change is acknowledged, it uses the name
/// on every proxy: it reads and inserts through the alias, and logs in with the new and the old password.
/// </summary>
internal sealed class CatalogWorkload(Target target, Stopwatch clock) : IAsyncDisposable
{
    private const string Alias = "alias", User = "user";

    /// <summary>This row's version is the index of its collection, so a read shows where an alias points.</summary>
    private const long MarkerKey = 0;
    private static readonly string[] s_collections = ["left", "right"];
    private static readonly ConsistencyLevel[] s_levels =
        [ConsistencyLevel.Strong, ConsistencyLevel.Session, ConsistencyLevel.BoundedStaleness, ConsistencyLevel.Eventually];

    private readonly ConcurrentQueue<CatalogOperation> _history = new();
    private readonly ConcurrentDictionary<long, CatalogOperation> _insertsToLocate = new();
    private readonly ConcurrentQueue<Task> _tasks = new();
    private readonly ConcurrentDictionary<string, TimeSpan> _awaitedSince = new();
    private readonly Progress _progress = new();
    private readonly ChaosClient[][] _clients =
        [.. target.Proxies.Select((_, proxy) => ChaosClient.ForBothProtocols(target, proxy, "admin"))];
    private volatile bool _isStopping;
    private volatile Uri? _faultyProxy;
    private long _lastKey = MarkerKey;

    public IReadOnlyCollection<CatalogOperation> History => _history;

    public Task CreateCollectionsAsync() => Task.WhenAll(s_collections.Select(async (collection, index) =>
    {
        await _clients[0][0].CreateCollectionAsync(collection, shards: 1);
        await SendUntilSucceededAsync(new("admin", Verb.Upsert, [MarkerKey], index, clock.Elapsed), collection);
    }));

    public void Start()
    {
        foreach (var kind in (string[])[Alias, User])
        {
            _progress.Expect(kind);
            _tasks.Enqueue(ChangeRepeatedlyAsync(kind));
        }
    }

    /// <summary>Requests changes that begin after the given time, and lists those that a healthy proxy does not show yet.</summary>
    public List<string> Stalled(TimeSpan since, Uri? faultyProxy, bool includesUsers)
    {
        _tasks.FirstOrDefault(task => task.IsFaulted)?.GetAwaiter().GetResult();
        _faultyProxy = faultyProxy;
        string[] kinds = includesUsers ? [Alias, User] : [Alias];
        Array.ForEach(kinds, kind => _awaitedSince[kind] = since);
        return [.. kinds.Where(kind => !_progress.HasSucceeded(kind, since)).Select(_progress.Describe)];
    }

    /// <summary>Stops the clients, then finds the collection that each insert through an alias has reached.</summary>
    public async Task FinishAsync()
    {
        await StopAsync();
        var rows = new List<(long Key, string Collection)>();
        foreach (var collection in s_collections)
        {
            var query = await SendUntilSucceededAsync(new("admin", Verb.Query, [MarkerKey, _lastKey], 0, clock.Elapsed), collection);
            rows.AddRange(query.Rows.Select(row => (row.Key, collection)));
        }

        var places = rows.ToLookup(row => row.Key, row => row.Collection);
        foreach (var (key, insert) in _insertsToLocate)
        {
            _history.Enqueue(insert with { Value = string.Join(" and ", places[key].DefaultIfEmpty("a lost row")) });
        }
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAny(StopAsync());
        foreach (var client in _clients.SelectMany(clients => clients))
        {
            client.Dispose();
        }
    }

    private static bool Confirms(CatalogOperation use, CatalogOperation change) =>
        use.Outcome == Outcome.Succeeded && (use.Verb == CatalogVerb.Found ? use.Value == change.Value : use.Value != change.Value);

    private static Task ChangeAliasAsync(ChaosClient client, string aliasName, string? old, string? collectionName) =>
        collectionName is null ? client.PostAsync("aliases/drop", new { aliasName })
        : client.PostAsync(old is null ? "aliases/create" : "aliases/alter", new { aliasName, collectionName });

    private static Task ChangeUserAsync(ChaosClient client, string userName, string? old, string? password) =>
        password is null ? client.PostAsync("users/drop", new { userName })
        : old is null ? client.PostAsync("users/create", new { userName, password })
        : client.PostAsync("users/update_password", new { userName, password = old, newPassword = password });

    private async Task StopAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_tasks);
        await Task.WhenAll(_tasks); // The last uses began during the first wait.
    }

    private async Task<Operation> SendUntilSucceededAsync(Operation request, string collection)
    {
        Operation result;
        while ((result = await _clients[0][0].SendAsync(request, collection)).Outcome != Outcome.Succeeded)
        {
            Assert.True(clock.Elapsed - request.Begin < ClusterWorkload.ProgressTimeMax, $"no attempt succeeded: {result}");
            await Task.Delay(200);
        }

        return result;
    }

    private async Task ChangeRepeatedlyAsync(string kind)
    {
        var (generation, step) = (0, 0);
        for (var round = 0; !_isStopping; round++)
        {
            var client = _clients.Skip(round % _clients.Length).Concat(_clients).First(clients => clients[1].Proxy != _faultyProxy)[1];
            var (name, old, next) = ($"{kind}_{generation}", ValueAt(step), ValueAt(step + 1));
            var change = new CatalogOperation(client.Name, CatalogVerb.Set, name, next, clock.Elapsed);
            var (outcome, error) = await client.TryAsync(
                () => kind == Alias ? ChangeAliasAsync(client, name, old, next) : ChangeUserAsync(client, name, old, next));
            _history.Enqueue(change = change with { End = clock.Elapsed, Outcome = outcome, Error = error });
            _progress.Record(kind, change.Begin, hasSucceeded: false, change);
            if (outcome != Outcome.Succeeded)
            {
                // A change with an unknown outcome may take effect at any later time, so its name is abandoned.
                (generation, step) = outcome == Outcome.Rejected ? (generation, step) : (generation + 1, 0);
                await Task.Delay(500);
                continue;
            }

            var (current, isReplaced) = (step++, false);
            var uses = _clients.Select((clients, proxy) => ConfirmAsync(clients[(proxy + (current / 4)) % 2])).ToList();
            uses.ForEach(_tasks.Enqueue);
            await WhileAsync(() => uses.Where((use, proxy) => !use.IsCompleted && target.Proxies[proxy] != _faultyProxy).Any());
            _progress.Record(kind, change.Begin, hasSucceeded: true, change);

            // A user's round computes up to five password hashes, which takes seconds of CPU, so it is rare unless the test waits for one.
            var pauseEnd = clock.Elapsed + TimeSpan.FromSeconds(kind == Alias ? 1 : 30);
            await WhileAsync(() => clock.Elapsed < pauseEnd && _awaitedSince.GetValueOrDefault(kind) < change.Begin);
            isReplaced = true;

            async Task ConfirmAsync(ChaosClient user)
            {
                for (var level = current; !_isStopping && !isReplaced; await Task.Delay(200))
                {
                    var results = await Task.WhenAll(kind == Alias
                        ? [UseAliasAsync(user, change, Verb.Query, s_levels[level++ % 4]), UseAliasAsync(user, change, Verb.Insert)]
                        : new[] { old, next }.OfType<string>().Select(password => LogInAsync(user, name, password)));
                    if (results.FirstOrDefault(use => !Confirms(use, change)) is not { } pending)
                    {
                        return;
                    }

                    _progress.Record(kind, change.Begin, hasSucceeded: false, pending);
                }
            }
        }

        // Absent, created, changed, absent again, and so on.
        string? ValueAt(int step) =>
            step % (kind == Alias ? 5 : 3) == 0 ? null : kind == Alias ? s_collections[step % 2] : $"password-{step % 3}";
    }

    private async Task WhileAsync(Func<bool> condition)
    {
        while (!_isStopping && condition())
        {
            await Task.Delay(100);
        }
    }

    private async Task<CatalogOperation> UseAliasAsync(
        ChaosClient client, CatalogOperation change, Verb verb, ConsistencyLevel level = ConsistencyLevel.Strong)
    {
        var alias = change.Name;
        var key = verb == Verb.Insert ? Interlocked.Increment(ref _lastKey) : MarkerKey;
        var sent = await client.SendAsync(new(client.Name, verb, [key], 0, clock.Elapsed) { Level = level }, alias);
        var use = new CatalogOperation($"{client.Name} ({(sent.IsWrite ? verb : level)})", CatalogVerb.Found, alias, null, sent.Begin)
        {
            End = clock.Elapsed,
            Outcome = sent.Outcome,
            Error = sent.Error,
        };
        if (sent is { IsWrite: true, Outcome: Outcome.Succeeded })
        {
            _insertsToLocate[key] = use;
            return use with { Value = change.Value }; // Assumed until the row is located.
        }

        _history.Enqueue(use = sent switch
        {
            { Outcome: Outcome.Unexpected } when ChaosClient.IsCollectionNotFound(sent.Error) => use with { Outcome = Outcome.Succeeded },
            { Outcome: not Outcome.Succeeded } => use,
            { Rows: [var marker] } => use with { Value = s_collections[marker.Version] },
            _ => use with { Outcome = level == ConsistencyLevel.Strong ? Outcome.Unexpected : Outcome.Unknown, Error = "no marker row" },
        });
        return use;
    }

    private async Task<CatalogOperation> LogInAsync(ChaosClient client, string user, string password)
    {
        var (begin, isAccepted) = (clock.Elapsed, false);
        var (outcome, error) = await client.TryAsync(async () => isAccepted = await client.LogInAsync(new(user, password)));
        var verb = isAccepted ? CatalogVerb.Found : CatalogVerb.Denied;
        var use = new CatalogOperation(client.Name, verb, user, password, begin) { End = clock.Elapsed, Outcome = outcome, Error = error };
        _history.Enqueue(use);
        return use;
    }
}
